import * as dagPb from '@ipld/dag-pb'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { addEntries } from '../../../../node/files/content/add.ts'
import type { AddEntry } from '../../../../node/app/start/operations.ts'
import { collectAll, stream } from '../../../helpers/content/content-node.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { chacha20, fileOf, rootOf, store } from '../../../helpers/profile-files.ts'

const MIB = 2 ** 20
const { signal } = new AbortController()

/** Of a UnixFS node, by the second byte of its data. */
const TYPES: Record<number, string> = { 1: 'directory', 5: 'hamt-sharded-directory' }

/** The file names of kubo's directory tests: letters chosen by the first MiB of that stream. */
async function* namedFiles(lastNameLength: number): AsyncGenerator<AddEntry> {
  const letters = 'abcdefghijklmnopqrstuvwxyz01234567890-_'
  const [random] = await collectAll(chacha20(MIB, 'hamt-unixfs-v1-2025'))
  for (let i = 0, at = 0; i < 4766; i++) {
    const length = i === 4765 ? lastNameLength : 11
    const name = Array.from(random!.subarray(at, at + length), (byte) => letters[byte % letters.length]).join('')
    at += length
    yield { path: `root/${name}`, content: stream(Buffer.from('x')) }
  }
}

/** Expected CIDs, here and of a gibibyte in `npm test -- long`: kubo, test/cli/cid_profiles_test.go and add_test.go; js-ipfs-unixfs, ipip-499-profiles.spec.ts. */
describe('CIDs under the profile unixfs-v1-2025 (IPIP-499)', () => {
  inFull.it('small file: one raw block', async () => {
    const entries = stream({ path: '', content: stream(Buffer.from('hello world')) })
    expect(await rootOf(entries)).to.equal('bafkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e')
  })

  it('empty directory', async () => {
    const cid = 'bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354'
    expect(await rootOf(stream({ path: 'empty' }))).to.equal(cid)
  })

  it('file of exactly one chunk, and one byte more', async () => {
    const one = 'bafkreiacndfy443ter6qr2tmbbdhadvxxheowwf75s6zehscklu6ezxmta'
    const two = 'bafybeigmix7t42i6jacydtquhet7srwvgpizfg7gjbq7627d35mjomtu64'
    expect(await rootOf(fileOf(MIB, 'chunk-v1-seed'))).to.equal(one)
    expect(await rootOf(fileOf(MIB + 1, 'chunk-v1-seed'))).to.equal(two)
  })

  inFull.it('directory at 256 KiB stays flat, one byte more is sharded', async () => {
    expect(await rootOf(namedFiles(21))).to.equal('bafybeic3h7rwruealwxkacabdy45jivq2crwz6bufb5ljwupn36gicplx4')
    expect(await rootOf(namedFiles(22))).to.equal('bafybeiegvuterwurhdtkikfhbxcldohmxp566vpjdofhzmnhv6o4freidu')
  })

  inFull.it('a directory of subdirectories is sharded as soon as its one block would be over 256 KiB', async () => {
    const typeOf = async (count: number, last: string): Promise<{ type: string | undefined; flatBytes: number }> => {
      const names = [...Array.from({ length: count - 1 }, (_, i) => `d${String(i).padStart(10, '0')}`), last]
      const blocks = new Map<string, Uint8Array>()
      const keeping = { put: async (cid: CID, bytes: Uint8Array) => (blocks.set(cid.toString(), bytes), cid) }
      const root = await rootOf(stream(...names.map((name) => ({ path: `root/${name}` }))), false, keeping)
      const { Data, Links } = dagPb.decode(blocks.get(root!)!)
      const empty = CID.parse('bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354')
      const flat = { Data: Uint8Array.of(8, 1), Links: names.map((Name) => ({ Name, Hash: empty, Tsize: 4 })) }
      for (const link of Links) expect(blocks.get(link.Hash.toString())?.byteLength).to.be.below(262_145)
      return { type: TYPES[Data![1]!], flatBytes: dagPb.encode(dagPb.prepare(flat)).byteLength }
    }
    // 11 letters make a link of 55 bytes, beside 4 of the directory itself.
    const below = await typeOf(4766, 'd'.repeat(10))
    const above = await typeOf(4766, 'd'.repeat(11 + 262_144 - below.flatBytes))
    expect([below.type, below.flatBytes <= 262_144]).to.deep.equal(['directory', true])
    expect([above.type, above.flatBytes]).to.deep.equal(['hamt-sharded-directory', 262_145])
  })
})

describe('what add makes of its entries', () => {
  const files = (...paths: string[]): AsyncIterable<AddEntry> =>
    stream(...paths.map((path) => ({ path, content: stream(Buffer.from(path)) })))
  const rowsOf = async (entries: AsyncIterable<AddEntry>, wrapWithDirectory: boolean): Promise<string[]> =>
    (await collectAll(addEntries(entries, { wrapWithDirectory }, { store, signal }))).map(({ path }) => path)

  it('yields files as they are stored, then directories from the inside, the root last', async () => {
    expect(await rowsOf(files('d/b', 'd/e/a', 'd/a'), false)).to.deep.equal(['d/b', 'd/e/a', 'd/a', 'd/e', 'd'])
    expect(await rowsOf(files('a'), true)).to.deep.equal(['a', ''])
  })

  it('gives the same directory whatever the order of its entries, and ignores modes', async () => {
    const one = await rootOf(files('d/a', 'd/b', 'd/c'))
    expect(await rootOf(files('d/c', 'd/a', 'd/b'))).to.equal(one)
    const withMode = stream({ path: 'd/a', content: stream(Buffer.from('d/a')), mode: 0o755 })
    expect(await rootOf(withMode)).to.equal(await rootOf(files('d/a')))
  })

  it('reads one entry to its end before it takes the next', async () => {
    const events: string[] = []
    const content = async function* (name: string): AsyncGenerator<Uint8Array> {
      yield Buffer.from(name)
      events.push(`end ${name}`)
    }
    const entries = async function* (): AsyncGenerator<AddEntry> {
      for (const name of ['a', 'b', 'c']) {
        events.push(`take ${name}`)
        yield { path: name, content: content(name) }
      }
    }
    await rootOf(entries(), true)
    expect(events).to.deep.equal(['take a', 'end a', 'take b', 'end b', 'take c', 'end c'])
  })

  inFull.it('holds a few chunks of a large file, not the file', async () => {
    let taken = 0
    let put = 0
    const counting = {
      put: async (cid: CID): Promise<CID> => {
        put++
        expect(taken - put).to.be.at.most(8)
        await new Promise((resolve) => setImmediate(resolve))
        return cid
      },
    }
    const content = async function* (): AsyncGenerator<Uint8Array> {
      for (; taken < 64; taken++) yield Buffer.alloc(MIB, taken)
    }
    const entries = stream({ path: 'large', content: content() })
    const [row] = await collectAll(addEntries(entries, { wrapWithDirectory: false }, { store: counting, signal }))
    expect([row?.size, put]).to.deep.equal([64 * MIB, 65])
  })

  it('refuses names that lead out, and a nameless stream in a directory', async () => {
    const codeOf = (entries: AsyncIterable<AddEntry>, wrap = false): Promise<unknown> =>
      rootOf(entries, wrap).catch((error: { code: string }) => error.code)
    for (const path of ['../x', 'a/../../x', '/etc/x', 'a//b', 'a\\../b']) {
      expect(await codeOf(files(path)), path).to.equal('E_PATH_UNSAFE')
    }
    expect(await codeOf(files(''), true)).to.equal('E_NAME_MISSING')
  })
})
