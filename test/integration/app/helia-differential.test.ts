import { noise } from '@chainsafe/libp2p-noise'
import { withBitswap } from '@helia/bitswap'
import { car } from '@helia/car'
import { dagCbor } from '@helia/dag-cbor'
import { ipns } from '@helia/ipns'
import { json } from '@helia/json'
import { withLibp2pLight } from '@helia/libp2p'
import { unixfs } from '@helia/unixfs'
import { CarReader } from '@ipld/car'
import * as cborCodec from '@ipld/dag-cbor'
import * as dagJsonCodec from '@ipld/dag-json'
import { identify } from '@libp2p/identify'
import { kadDHT, passthroughMapper } from '@libp2p/kad-dht'
import { ping } from '@libp2p/ping'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { expect } from 'chai'
import { createHeliaLight } from 'helia'
import { Key } from 'interface-datastore'
import { CID } from 'multiformats/cid'
import * as jsonCodec from 'multiformats/codecs/json'
import { identity } from 'multiformats/hashes/identity'
import { sha256, sha512 } from 'multiformats/hashes/sha2'
import { catchCode, openEmbedded } from '../../helpers/embedded.ts'
import { until } from '../../helpers/until.ts'

const all = (items) => Array.fromAsync(items)
const read = async (chunks) => Buffer.concat(await all(chunks))
const sorted = async (items) => (await all(items)).map(String).sort()
const utf8 = (text) => new TextEncoder().encode(text)
const [OFFLINE, ABORTED] = [{ offline: true }, { signal: AbortSignal.abort() }]
const makeBlock = async (text, hasher = sha256) => ({
  cid: CID.createV1(0x55, await hasher.digest(utf8(text))),
  bytes: utf8(text),
})

/** It has the codecs and hashers of `createHelia`, but knows no bootstrap peer, gateway or delegated router. */
function startStock() {
  const helia = createHeliaLight({ codecs: [cborCodec, dagJsonCodec, jsonCodec], hashers: [sha512] })
  const dht = kadDHT({ protocol: '/test/kad', clientMode: false, peerInfoMapper: passthroughMapper })
  const connected = withLibp2pLight(helia, {
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    services: { identify: identify(), ping: ping(), dht },
  })
  return withBitswap(connected).start()
}

async function addTree(helia, name) {
  const leaf = await json(helia).add({ name })
  const file = await unixfs(helia).addBytes(Buffer.alloc(1_100_000, name))
  return { leaf, file, root: await dagCbor(helia).add({ file, more: await dagCbor(helia).add({ leaf }) }) }
}

/** `see` notes the result of a call or the name of its error, and `watched` notes progress events. */
const SAME = {
  async blocks({ blockstore }, see, watched) {
    const missing = await makeBlock('missing')
    for (const hasher of [sha256, sha512, identity]) {
      const { cid, bytes } = await makeBlock('one', hasher)
      await see(() => blockstore.has(cid))
      await see(() => blockstore.put(cid, [bytes.subarray(0, 1), bytes.subarray(1)], watched))
      await see(() => blockstore.put(cid, bytes, watched))
      await see(() => read(blockstore.get(cid, { ...OFFLINE, ...watched })))
      await see(() => read(blockstore.get(CID.createV1(0x71, cid.multihash))))
      for (const call of ['has', 'get', 'createSession']) await see(() => blockstore[call](cid, ABORTED))
    }
    await see(() => blockstore.put(missing.cid, missing.bytes, ABORTED))
    await see(() => blockstore.get(missing.cid, OFFLINE))
    await see(() => blockstore.getMany([missing.cid], OFFLINE))
    const [empty, two] = [await makeBlock(''), await makeBlock('two')]
    await see(() => blockstore.putMany([empty, two], watched))
    for await (const { bytes } of blockstore.getMany([two.cid, empty.cid], watched)) await see(() => read(bytes))
    for await (const { cid, bytes } of blockstore.getAll(watched)) if (cid.equals(two.cid)) await see(() => bytes)
    const session = blockstore.createSession(two.cid)
    await see(() => session.get(two.cid))
    session.close()
    await see(() => session.get(two.cid))
  },

  async pins(helia, see, _watched, other) {
    const [{ pins }, { root, file, leaf }, told] = [helia, await addTree(helia, `pins ${!other}`), []]
    async function look() {
      await see(() => pins.get(root).then(({ depth, metadata }) => [String(depth), metadata]))
      await see(async () => (await all(pins.ls({ cid: root }))).map(({ cid, metadata }) => [cid, metadata]))
      for (const cid of [root, file, leaf]) await see(() => pins.isPinned(cid))
    }
    for (const call of [
      () => pins.rm(root),
      () => pins.setMetadata(root, { a: 'b' }),
      () => pins.add(root, ABORTED),
      () => sorted(pins.add(root, { metadata: { a: 'b' }, onProgress: (one) => told.push(one.type + one.detail) })),
      () => told.sort(),
      () => pins.add(root, { depth: 0 }),
      () => pins.rm(root, ABORTED),
      () => pins.setMetadata(root, { c: 'd' }),
      () => pins.setMetadata(root, undefined),
      () => sorted(pins.add(file.toV0())),
      () => sorted(pins.rm(root)),
      () => pins.add(root, { depth: 0 }),
      () => pins.setMetadata(root, { e: 'f' }),
      () => pins.rm(root),
      () => sorted(pins.rm(file)),
    ])
      await see(call).then(look)
    const broken = await dagCbor(helia).add({ link: (await makeBlock('nowhere')).cid })
    await see(() => all(pins.add(broken, { signal: AbortSignal.timeout(200) })).catch(() => 'failed'))
    await see(() => pins.get(broken))
  },

  'pins on a light node': (_full, see, _watched, light) => SAME.pins(light, see),

  async collection(helia, see, _watched, other) {
    const trees = await Promise.all(
      ['kept', 'direct', 'unpinned', 'loose'].map((name) => addTree(helia, `${name} ${!other}`)),
    )
    const [kept, direct, unpinned] = trees
    await all(helia.pins.add(kept.root))
    await see(() => helia.pins.add(kept.root, { depth: 0 }))
    await all(helia.pins.add(direct.root, { depth: 0 }))
    await all(helia.pins.add(unpinned.root))
    await all(helia.pins.rm(unpinned.root))
    const [ofSession, deleted] = [await makeBlock('of a session'), []]
    await helia.blockstore.createSession(ofSession.cid).put(ofSession.cid, ofSession.bytes)
    await Promise.all([helia.gc({ onProgress: ({ detail }) => deleted.push(`${detail.multihash.bytes}`) }), helia.gc()])
    for (const cid of [...trees.flatMap(Object.values), ofSession.cid])
      await see(async () => [await helia.blockstore.has(cid), deleted.includes(`${cid.multihash.bytes}`)])
    await see(async () => (await read(unixfs(helia).cat(kept.file, OFFLINE))).length)
  },

  'collection on a light node': (_full, see, _watched, light) => SAME.collection(light, see),

  async 'codecs, hashers and keys'(helia, see) {
    for (const code of [0x55, 0x70, 0x71, 0x129, 0x200, 0x78]) await see(async () => (await helia.getCodec(code)).name)
    for (const code of [0, 0x12, 0x13, 0x1e]) await see(async () => (await helia.getHasher(code)).name)
    for (const type of ['Ed25519', 'none']) await see(async () => (await helia.getCrypto(type)).type)
    await helia.keychain.generateKey('mine')
    await see(async () => (await helia.keychain.exportKey('mine')).type)
    await helia.keychain.removeKey('mine')
    await see(() => helia.keychain.exportKey('mine'))
    await see(() => [helia.status, helia.hasRouter('libp2p-router'), helia.hasRouter('x'), helia.hasBlockBroker('x')])
  },

  async 'the datastore'({ datastore }, see) {
    const [a, b, c] = ['/app/a', '/app/b', '/app/ü'].map((name) => new Key(name))
    await see(() => datastore.get(a))
    await see(() => datastore.put(a, utf8('a')))
    await see(() => datastore.put(a, utf8('never'), ABORTED))
    await see(() => datastore.putMany([{ key: b, value: utf8('') }]))
    await see(() => datastore.getMany([a, b]))
    const batch = datastore.batch()
    batch.put(c, utf8('c'))
    batch.delete(a)
    await see(() => datastore.has(c))
    await batch.commit()
    await see(() => datastore.query({ prefix: '/app' }))
    await see(() => datastore.queryKeys({ prefix: '/app', offset: 1, limit: 1 }))
    await see(() => datastore.deleteMany([a, b]))
    await see(() => datastore.queryKeys({ prefix: '/app' }))
  },

  async CARs(helia, see) {
    const { root, leaf } = await addTree(helia, 'archive')
    const archive = await read(car(helia).export(root))
    await see(async () => (await sha256.digest(archive)).digest)
    await helia.gc()
    await see(() => json(helia).get(leaf, OFFLINE))
    await car(helia).import(await CarReader.fromBytes(archive))
    await see(() => json(helia).get(leaf, OFFLINE))
  },

  async routing(full, see, _watched, light) {
    const names = new Map([full, light].map((helia) => [helia, ipns(helia)]))
    for (const [one, other] of [
      [full, light],
      [light, full],
    ]) {
      const [id, cid] = [one.libp2p.peerId.toCID(), await json(one).add({ isFull: one === full })]
      await see(() => one.routing.provide(cid))
      await until(async () => (await all(other.routing.findProviders(cid))).some((peer) => peer.id.equals(id)))
      await see(() => one.routing.cancelReprovide(cid))
      await see(async () => (await other.routing.findPeer(id)).id.equals(id))
      for (const path of ['old', 'new']) {
        const { publicKey } = await names.get(one).publish('site', `/ipfs/${cid}/${path}`)
        const [{ value }] = await all(names.get(other).resolve(publicKey, { nocache: true }))
        await see(() => value.endsWith(path))
      }
      await see(() => one.routing.get(Buffer.concat([utf8('/ipns/'), id.multihash.bytes])))
    }
    const closest = await all(light.routing.getClosestPeers(utf8('key')))
    await see(() => closest.map(({ id, router }) => [id.equals(full.libp2p.peerId.toCID()), router]))
  },
}

describe('a stock Helia and that of a node', () => {
  let mesh, ours, stock
  before(async () => {
    mesh = await openEmbedded()
    ours = [await mesh.nodes.full.node.helia(), await mesh.join('light')]
    stock = [await startStock(), await startStock()]
    await stock[1].libp2p.dial(stock[0].libp2p.getMultiaddrs())
  })
  after(async () => {
    for (const helia of stock ?? []) await helia.stop()
    await mesh?.close()
  })

  async function record(calls, [helia, other]) {
    const seen = []
    function show(this: object, key, value) {
      if (this[key] instanceof Uint8Array) return Buffer.from(this[key]).toString('hex')
      return this[key] instanceof Key ? String(this[key]) : value
    }
    async function see(call) {
      const result = await Promise.try(call)
        .then((value) => (value?.next ? all(value) : value))
        .catch((error) => (error instanceof TypeError ? Promise.reject(error) : `throws ${error.name}`))
      // The node keeps the name that release 0.6.0 gave to this error.
      seen.push(`${call}: ${JSON.stringify(result, show)}`.replace('BlockNotFoundWhileOffline', 'NotFound'))
    }
    await calls(helia, see, { onProgress: ({ type, detail }) => seen.push(`${type} ${detail ?? ''}`) }, other)
    return seen
  }

  for (const [name, calls] of Object.entries(SAME))
    it(`give the same results for ${name}`, async () => {
      const expected = await record(calls, stock)
      expect(await record(calls, ours)).to.eql(expected)
    })

  it('differ where the node says what it cannot do', async () => {
    const put = ({ routing }) => catchCode(() => routing.put(utf8('/shop/key'), utf8('value')))
    expect([await put(stock[0]), await put(ours[0])]).to.eql(['InvalidParametersError', 'E_HELIA_UNSUPPORTED'])
    for (const call of [
      ({ blockstore }, cid) => blockstore.delete(cid),
      ({ blockstore }, cid) => all(blockstore.deleteMany([cid])),
      ({ pins }, cid) => all(pins.add(cid, { depth: 1 })),
      ({ pins }, cid) => all(pins.add(cid, { metadata: { count: 2 } })),
      ({ pins }, cid) => all(pins.add(cid, { walker: () => ({ walk: () => [] }) })),
      async ({ routing }) => routing.provide((await makeBlock('not stored')).cid),
      (helia) => helia.addRouter({ name: 'more' }),
      (helia) => helia.addBlockBroker({ name: 'more' }),
      (helia) => helia.addMixin({ name: 'more' }),
      (helia) => helia.stop(),
    ]) {
      const run = (helia) => catchCode(async () => call(helia, await json(helia).add(String(call))))
      expect([await run(stock[0]), await run(ours[0])], String(call)).to.eql(['no error', 'E_HELIA_UNSUPPORTED'])
    }
  })

  it('differ in that the node refuses an outdated or damaged record', async () => {
    const [, light] = ours
    const publish = async (value) => ipns(light).publish('versions', await json(light).add(value))
    const key = Buffer.concat([utf8('/ipns/'), (await publish(1)).publicKey.toMultihash().bytes])
    const old = await light.routing.get(key)
    await publish(2)
    expect(await catchCode(() => light.routing.put(key, old))).to.equal('E_IPNS_OLD')
    expect(await catchCode(() => light.routing.put(key, utf8('x')))).to.equal('E_IPNS_RECORD')
    await mesh.nodes.full.stop()
    await until(() => light.libp2p.getPeers().length === 0)
    expect(await catchCode(() => publish(3))).to.equal('E_PEER_UNREACHABLE')
  })
})
