import * as carWriter from '@ipld/car/buffer-writer'
import { CarReader } from '@ipld/car'
import * as dagPb from '@ipld/dag-pb'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { sha256 } from 'multiformats/hashes/sha2'
import type { AddEntry } from '../../../../node/files/content/types.ts'
import { checkWhole } from '../../../../node/files/content/whole-dag.ts'
import {
  bytesOf,
  codeThrown,
  collectAll,
  startContentNode,
  stream,
  type ContentNode,
} from '../../../helpers/content/content-node.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'

const { signal } = new AbortController()

describe('CAR archives', () => {
  let from: ContentNode
  let to: ContentNode
  let root: string
  let archive: Buffer
  before(async () => {
    ;[from, to] = await Promise.all([startContentNode(), startContentNode()])
    const entries: AddEntry[] = [
      { path: 'docs/a.txt', content: stream(Buffer.from('hello')) },
      { path: 'docs/link', link: '../a.txt' },
    ]
    const rows = await collectAll(from.content.add(stream(...entries), { wrapWithDirectory: false }, ownWork(signal)))
    root = rows.at(-1)!.cid
    archive = await bytesOf(from.content.car(root, ownWork(signal)))
  })
  after(() => Promise.all([from.stop(), to.stop()]))

  const importing = (bytes: Buffer) => {
    const entries = stream({ path: 'x', content: stream(bytes.subarray(0, 50), bytes.subarray(50)) })
    return collectAll(to.content.add(entries, { wrapWithDirectory: false, car: true }, ownWork(signal)))
  }

  it('refuses a DAG that is deeper, or has more links, than one pin may', async () => {
    const held = { has: (cid) => from.content.has(cid), get: (cid) => from.content.stored(cid) }
    const check = (limits) => checkWhole(CID.parse(root), held, signal, limits)
    await check({ depth: 1, links: 2 })
    expect(await codeThrown(() => check({ depth: 0, links: 2 }))).to.equal('E_DAG_TOO_LARGE')
    expect(await codeThrown(() => check({ depth: 1, links: 1 }))).to.equal('E_DAG_TOO_LARGE')
  })

  it('give another node all that one has, links too, under the same CID', async () => {
    expect((await importing(archive)).map(({ cid }) => cid)).to.deep.equal([root])
    const found = await collectAll(to.content.walk(root, ownWork(signal)))
    expect(found.map(({ path, type, link }) => [path, type, link])).to.deep.equal([
      ['', 'directory', undefined],
      ['a.txt', 'file', undefined],
      ['link', 'symlink', '../a.txt'],
    ])
    expect((await bytesOf(to.content.cat(`${root}/a.txt`, {}, ownWork(signal)))).toString()).to.equal('hello')
    expect(await codeThrown(() => bytesOf(to.content.cat(`${root}/link`, {}, ownWork(signal))))).to.equal('E_PATH_KIND')
  })

  const blockOf = async (code: number, content: string | Uint8Array) => {
    const bytes = Buffer.from(content)
    return { cid: CID.createV1(code, await sha256.digest(bytes)), bytes }
  }
  const archiveOf = (roots: CID[], ...blocks) => {
    const writer = carWriter.createWriter(new ArrayBuffer(4096), { roots })
    for (const block of blocks) writer.write(block)
    return Buffer.from(writer.close())
  }
  const exported = async (cid: CID) => {
    const reader = await CarReader.fromBytes(await bytesOf(to.content.car(cid.toString(), ownWork(signal))))
    return (await collectAll(reader.cids())).map(String)
  }

  it('are refused while a root or a block below one is missing, and may complete each other', async () => {
    const leaf = await blockOf(0x55, 'a leaf of its own')
    const top = await blockOf(0x0129, JSON.stringify({ file: { '/': leaf.cid.toString() } }))
    const other = await blockOf(0x55, 'another root')
    for (const bytes of [archiveOf([top.cid]), archiveOf([top.cid], top), archiveOf([other.cid, top.cid], other, top)])
      expect(await codeThrown(() => importing(bytes))).to.equal('E_CAR_INCOMPLETE')
    expect(await importing(archiveOf([top.cid], leaf))).to.have.length(1)
    expect(await exported(top.cid)).to.deep.equal([top.cid, leaf.cid].map(String))
  })

  it('have the blocks behind an inline link, under the CIDs by which they are linked', async () => {
    const { bytes, cid } = await blockOf(dagPb.code, dagPb.encode({ Data: Uint8Array.of(8, 1), Links: [] }))
    const inline = CID.createV1(0x0129, identity.digest(Buffer.from(JSON.stringify({ '/': cid.toV0().toString() }))))
    const top = await blockOf(0x0129, JSON.stringify([{ '/': inline.toString() }]))
    await importing(archiveOf([top.cid], top, { cid: cid.toV0(), bytes }))
    expect(await exported(top.cid)).to.deep.equal([top.cid, cid.toV0()].map(String))
  })

  it('are not passed off as complete when the links of a codec are unknown', async () => {
    const commit = await blockOf(0x78, 'a git object')
    const top = await blockOf(0x0129, JSON.stringify({ '/': commit.cid.toString() }))
    for (const { cid } of [commit, top]) {
      expect(await codeThrown(() => importing(archiveOf([cid], top, commit)))).to.equal('E_CODEC_UNSUPPORTED')
      expect(await codeThrown(() => exported(cid))).to.equal('E_CODEC_UNSUPPORTED')
    }
  })

  it('are refused when they are damaged, cut, none at all, or state a block that is too large', async () => {
    const damaged = Buffer.from(archive)
    damaged[damaged.length - 1]! ^= 1
    expect(await codeThrown(() => importing(damaged))).to.equal('E_BLOCKS_WRONG')
    for (const bytes of [archive.subarray(0, -3), Buffer.from('no archive'), Buffer.alloc(0)])
      expect(await codeThrown(() => importing(bytes))).to.equal('E_CONTENT_MALFORMED')
    expect(await importing(archive.subarray(0, -3)).catch((error) => error.hint)).to.include('ends too early')
    const large = Buffer.concat([archive, Buffer.from([0xff, 0xff, 0xff, 0xff, 0x0f]), CID.parse(root).bytes])
    expect(await codeThrown(() => importing(large))).to.equal('E_BLOCK_TOO_LARGE')
  })
})
