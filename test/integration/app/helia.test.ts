import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { mock } from 'node:test'
import { dagCbor } from '@helia/dag-cbor'
import { unixfs } from '@helia/unixfs'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { kairosHere, runHere } from '../../helpers/here.ts'
import { ROOT } from '../../helpers/kairos.ts'
import { endpointOf } from '../../helpers/keys/etcd-client.ts'
import { eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { ownWork } from '../../../node/base/http/caller.ts'

describe('the Helia of an embedded node', function () {
  this.timeout(2 * LONGEST_START_MS)
  let stage: Stage
  let full, light, helia
  async function kairos(node: string, ...args: string[]) {
    const { code, stdout, stderr } = await kairosHere(['--path', stage.path(node), ...args])
    expect(code, stderr).to.equal(0)
    return stdout.trim()
  }
  const bytesOf = async (chunks) => Buffer.concat(await Array.fromAsync(chunks))
  const codeOf = (work) =>
    Promise.try(work).then(
      () => 'no error',
      (error) => error.code ?? error,
    )

  before(async () => {
    stage = await Stage.open()
    await kairos('full', 'init', '--profile', 'test')
    full = await runHere(stage.path('full'))
    const ticket = await kairos('full', 'invite', '--role', 'light', '--allow', 'all', '-q')
    await kairos('light', 'join', ticket, '--name', 'light', '--profile', 'test')
    light = await runHere(stage.path('light'))
    helia = await full.node.helia()
  })
  after(async () => {
    await light?.stop()
    await full?.stop()
    await stage.close()
  })

  it('lets @helia/dag-cbor read a glyph from another node, and an epoch', async () => {
    await kairos('full', 'glyph', 'add', join(ROOT, 'bootstrap/glyphs'))
    const glyph = CID.parse(await kairos('full', 'glyph', 'ls', '--name', 'seven', '-q'))
    const remote = dagCbor(await light.node.helia())
    expect(await codeOf(() => remote.get(glyph, { offline: true }))).to.equal('E_CONTENT_NOT_FOUND')
    expect(await remote.get(glyph, { offline: true }).catch(({ name }) => name)).to.equal('NotFoundError')
    expect(await remote.get(glyph)).to.include({ name: 'Four seven eight' })
    const show = () => kairos('full', 'epoch', 'show', '1').catch(() => undefined)
    const [epoch] = /bafy\w+/.exec(await eventually('there is an epoch', show))!
    await eventually('the epoch is stored', () => helia.blockstore.has(CID.parse(epoch)))
    expect(await dagCbor(helia).get(CID.parse(epoch))).to.include({ height: 1 })
  })

  it('pins in the cell, and collects only what no pin of the node holds', async () => {
    const [kept, loose] = [randomBytes(3_000_000), randomBytes(1000)]
    const files = unixfs(helia)
    const [root, other] = [await files.addBytes(kept), await files.addBytes(loose)]
    await kairos('full', 'repo', 'gc')
    expect(await helia.pins.isPinned(other)).to.equal(false)
    expect(await helia.blockstore.has(other), 'a new block waits for its pin').to.equal(true)
    await Array.fromAsync(helia.pins.add(root, { metadata: { by: 'a test' } }))
    expect(await kairos('full', 'pin', 'ls', '--metadata', 'by=a test', '-q')).to.equal(root.toString())
    const pins = await Array.fromAsync(helia.pins.ls())
    expect(pins.find(({ cid }) => cid.equals(root))).to.deep.include({ depth: Infinity, metadata: { by: 'a test' } })

    await helia.gc()
    expect(await helia.blockstore.has(other)).to.equal(false)
    for (const { cid } of pins) expect(await helia.blockstore.has(cid)).to.equal(true)
    expect(kept.equals(await bytesOf(unixfs(await light.node.helia()).cat(root)))).to.equal(true)

    await Array.fromAsync(helia.pins.rm(root))
    expect(await Array.fromAsync(helia.pins.ls({ cid: root }))).to.eql([])
    await eventually('its blocks are collected', async () => {
      await helia.gc()
      return !(await helia.blockstore.has(root))
    })
  })

  it('pins in the cell from a light node', async () => {
    const own = await light.node.helia()
    const cid = await dagCbor(own).add({ from: 'the light node' })
    await Array.fromAsync(own.pins.add(cid, { depth: 0 }))
    expect(await dagCbor(helia).get(cid, { offline: true })).to.eql({ from: 'the light node' })
    expect((await helia.pins.get(cid)).depth).to.equal(0)
  })

  it('reads the segments of kept readings as files, and their index as dag-cbor', async () => {
    await writeFile(stage.path('heat.csv'), 'time,value\n2020-01-01T00:00Z,21.5\n')
    await kairos('full', 'signal', 'add', 'heat', '--push', '--level', '--keep', '1d')
    await kairos('full', 'signal', 'import', 'heat', stage.path('heat.csv'))
    // A new signal hands in a root without segments first.
    const pins = await eventually('the cell has pinned their segment', async () => {
      const { pins } = JSON.parse(await kairos('full', 'pin', 'ls', '--name', 'readings/heat/', '--json'))
      return pins.some(({ name }) => name.endsWith('.parquet')) && pins
    })
    const remote = await light.node.helia()
    const { segment, index } = Object.groupBy(pins, ({ name }) => (name.endsWith('.parquet') ? 'segment' : 'index'))
    const file = await bytesOf(unixfs(remote).cat(CID.parse(segment[0].cid)))
    expect([file.subarray(0, 4), file.subarray(-4)].join()).to.equal('PAR1,PAR1')
    const blocks = await Promise.all(index.map(({ cid }) => dagCbor(remote).get(CID.parse(cid))))
    expect(blocks.map(({ signal }) => signal)).to.include('heat')
  })

  it('refuses bytes that do not match their CID', async () => {
    const cid = await dagCbor(helia).add({ a: 1 })
    expect(await codeOf(() => helia.blockstore.put(cid, Uint8Array.of(1)))).to.equal('E_INVALID_INPUT')
    expect(await dagCbor(helia).get(cid)).to.eql({ a: 1 })
  })

  it('lets a second `add` change a pin, but neither weaken it nor leave it to expire', async () => {
    for (const [name, own] of [
      ['full', helia],
      ['light', await light.node.helia()],
    ]) {
      const cid = await dagCbor(own).add({ name })
      const add = (options) => codeOf(() => Array.fromAsync(own.pins.add(cid, options)))
      const codes = await Promise.all([{ depth: 0 }, {}, { depth: 0 }, {}, { metadata: { a: 'b' } }].map(add))
      expect(codes).to.eql(['no error', 'no error', 'E_PIN_EXISTS', 'no error', 'no error'])
      await own.pins.setMetadata(cid, { ...(await own.pins.get(cid)).metadata, c: 'd' })
      expect(await helia.pins.get(cid)).to.deep.include({ depth: Infinity, metadata: { a: 'b', c: 'd' } })
      await full.node.operations.pins.add(`${cid}`, { expiresInSeconds: 3600 }, ownWork(new AbortController().signal))
      expect(await add()).to.equal('E_PIN_EXISTS')
    }
  })

  it('keeps a pin recursive that another node pins directly at the same time', async () => {
    const both = [helia, await light.node.helia()]
    for (const [at, [one, other]] of [both, both.toReversed()].entries()) {
      const [cid] = await Promise.all(both.map((own) => dagCbor(own).add({ race: at })))
      const direct = Array.fromAsync(other.pins.add(cid, { depth: 0 })).then(
        () => 'first',
        ({ name }) => name,
      )
      await Array.fromAsync(one.pins.add(cid))
      expect(await direct).to.be.oneOf(['first', 'AlreadyPinnedError'])
      expect((await helia.pins.get(cid)).depth).to.equal(Infinity)
      const late = () =>
        light.node.operations.pins.add(
          `${cid}`,
          { mode: 'direct', keepRecursive: true },
          ownWork(new AbortController().signal),
        )
      expect(await codeOf(late)).to.equal('E_PIN_EXISTS')
    }
  })

  it('keeps a pin recursive that is made after the Kubo API has checked a direct one', async () => {
    const [cid, { pins }] = [await dagCbor(helia).add({ race: 'kubo' }), full.node.operations]
    const { mock: lookup } = mock.method(pins, 'get', (path, asker) => {
      lookup.restore()
      return pins.get(path, asker).finally(() => light.node.operations.pins.add(`${cid}`, {}, asker))
    })
    const { url, token } = await endpointOf(stage.path('full'))
    const request = { method: 'POST', headers: { authorization: `Bearer ${token}` } }
    const answer = await fetch(`${url}/api/v0/pin/add?arg=${cid}&recursive=false`, request)
    expect(await answer.text()).to.include('already pinned recursively')
    expect((await helia.pins.get(cid)).depth).to.equal(Infinity)
  })

  it('neither removes nor changes a pin that only a name claims', async () => {
    const cid = await dagCbor(helia).add({ followed: true })
    await kairos('full', 'name', 'set', 'site', `${cid}`)
    await full.node.operations.pins.add(`${cid}`, { follows: 'site' }, ownWork(new AbortController().signal))
    for (const work of [() => Array.fromAsync(helia.pins.rm(cid)), () => helia.pins.setMetadata(cid, {})])
      expect(await codeOf(work)).to.equal('E_HELIA_UNSUPPORTED')
  })

  it('fetches from a named provider, and reports its progress', async () => {
    for (const provider of [helia.libp2p.peerId.toCID(), helia.libp2p.getMultiaddrs()]) {
      const [cid, events] = [await dagCbor(helia).add(`${provider}`), []]
      const options = { providers: [provider], onProgress: ({ type }) => events.push(type) }
      expect(await dagCbor(await light.node.helia()).get(cid, options)).to.equal(`${provider}`)
      expect(events).to.include('blocks:get:blockstore:put')
    }
  })

  it('collects on a light node what the cell has unpinned, and spares its pins while the cell is away', async () => {
    const own = await light.node.helia()
    const leaves = await Promise.all(['kept', 'ended'].map((name) => dagCbor(own).add(name)))
    const roots = await Promise.all(leaves.map((leaf) => dagCbor(own).add({ leaf })))
    for (const root of roots) await Array.fromAsync(own.pins.add(root))
    await Array.fromAsync(helia.pins.rm(roots[1]))
    expect(await Promise.all(leaves.map((leaf) => own.pins.isPinned(leaf)))).to.eql([true, false])
    await own.gc()
    await full.stop()
    await own.gc()
    expect(await Promise.all(leaves.map((leaf) => own.blockstore.has(leaf)))).to.eql([true, false])
  })

  it('stops with its node', async () => {
    const own = await light.node.helia()
    await light.stop()
    expect(own.status).to.equal('stopped')
    expect(await codeOf(() => dagCbor(own).add({ b: 2 }))).to.equal('E_STOPPING')
  })
})
