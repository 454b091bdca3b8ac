import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Peer, PeerData, PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { MemoryDatastore } from 'datastore-core'
import * as fc from 'fast-check'
import { createLibp2p } from 'libp2p'
import { cacheAddressBook, MAX_CACHED_PEERS } from '../../../../node/mesh/network/patches/address-book.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { rounds, SEED } from '../../../helpers/seeds.ts'

const newPeer = async (): Promise<PeerId> => peerIdFromPrivateKey(await generateKeyPair('Ed25519'))
const at = (port: number) => multiaddr(`/ip4/127.0.0.1/tcp/${port}`)

/** libp2p's own peer store, and the updates that it tells of. */
async function plainStore(datastore = new MemoryDatastore()) {
  const libp2p = await createLibp2p({ start: false, datastore })
  const updates: unknown[] = []
  libp2p.addEventListener('peer:update', ({ detail }) => updates.push(shown(detail.peer)))
  return { store: libp2p.peerStore, updates }
}

/** The same with the cache; `disk` reads what a crash would leave. */
async function cachedStore() {
  const datastore = new MemoryDatastore()
  const { store, updates } = await plainStore(datastore)
  return { store, updates, book: cacheAddressBook(store), disk: (await plainStore(datastore)).store }
}

function shown(peer: Peer) {
  return {
    addresses: peer.addresses.map(({ multiaddr, isCertified }) => `${multiaddr} ${isCertified}`),
    protocols: peer.protocols.toSorted(),
    metadata: Object.fromEntries([...peer.metadata].map(([key, bytes]) => [key, [...bytes]])),
    tags: Object.fromEntries([...peer.tags].map(([key, { value }]) => [key, value])),
    record: peer.peerRecordEnvelope?.[0],
  }
}

const name = fc.constantFrom('a', 'b', 'c')
const byte = fc.nat(2).map((value) => Uint8Array.of(value))
const address = fc.integer({ min: 1, max: 4 }).map(at)
const changes = <T>(value: fc.Arbitrary<T>) => fc.dictionary(name, fc.option(value, { nil: undefined }), { maxKeys: 2 })
const peerData: fc.Arbitrary<PeerData> = fc.record(
  {
    multiaddrs: fc.array(address, { maxLength: 2 }),
    addresses: fc.array(fc.record({ multiaddr: address, isCertified: fc.constant(true) }), { maxLength: 1 }),
    protocols: fc.array(name, { maxLength: 2 }),
    metadata: changes(byte),
    tags: changes(fc.record({ value: fc.nat(2) }, { requiredKeys: [] })),
    peerRecordEnvelope: byte,
  },
  { requiredKeys: [] },
)

describe('the cached address book', () => {
  it('holds and stores what libp2p’s own does, and tells of all its updates', async () => {
    const [ours, theirs] = [await cachedStore(), await plainStore()]
    const steps = fc.array(fc.tuple(fc.constantFrom('merge', 'merge', 'patch', 'save', 'delete'), peerData))
    const property = fc.property(steps, async (steps) => {
      const id = await newPeer()
      for (const { store } of [ours, theirs])
        await Promise.all(steps.map(([verb, data]) => (verb === 'delete' ? store.delete(id) : store[verb](id, data))))
      const read = (store: typeof ours.store) => store.get(id).then(shown, (error: Error) => error.name)
      expect(await read(ours.store)).to.deep.equal(await read(theirs.store))
      expect(ours.updates.splice(0)).to.include.deep.members(theirs.updates.splice(0))
      await ours.book.flush()
      expect(await read(ours.disk)).to.deep.equal(await read(theirs.store))
    })
    await fc.assert(property, { seed: SEED, numRuns: rounds(100) })
  })

  it('writes a new address at once, and the protocol of a stream when all peers are listed', async () => {
    const [{ store, disk }, id] = [await cachedStore(), await newPeer()]
    await store.merge(id, { multiaddrs: [at(1)] })
    await store.merge(id, { multiaddrs: [at(1).encapsulate(`/p2p/${id}`)], protocols: ['/a'] })
    expect(shown(await disk.get(id))).to.deep.include({ addresses: [`${at(1)} false`], protocols: [] })
    expect((await store.all()).map(({ protocols }) => protocols)).to.deep.equal([['/a']])
  })

  it('takes a protocol off a peer without a write, which a full disk would refuse', async () => {
    const [{ store, disk, book }, id] = [await cachedStore(), await newPeer()]
    await store.save(id, { protocols: ['/a', '/b'] })
    expect((await store.patch(id, { protocols: ['/b'] })).protocols).to.deep.equal(['/b'])
    expect((await disk.get(id)).protocols).to.deep.equal(['/a', '/b'])
    await book.flush()
    expect((await disk.get(id)).protocols).to.deep.equal(['/b'])
  })

  it('keeps a bounded number of peers in memory, and writes those that go', async () => {
    const { store, disk } = await cachedStore()
    const ids = await Promise.all(Array.from({ length: MAX_CACHED_PEERS + 10 }, newPeer))
    await Promise.all(ids.map((id) => store.merge(id, { protocols: ['/a'] })))
    expect(await disk.all()).to.have.length(10)
    expect(await store.all()).to.have.length(ids.length)
  })

  inFull.it('loses no change of peers that come and go in one burst', async () => {
    const { store, disk, book } = await cachedStore()
    const ids = await Promise.all(Array.from({ length: 2 * MAX_CACHED_PEERS }, newPeer))
    const protocols = ['/a', '/b', '/c']
    await Promise.all(protocols.flatMap((protocol) => ids.map((id) => store.merge(id, { protocols: [protocol] }))))
    await book.flush()
    expect((await disk.all()).map((peer) => peer.protocols)).to.deep.equal(ids.map(() => protocols))
  })

  it('writes nothing for a failed dial, which would renew a dead address', async () => {
    const [{ store, disk, book }, id] = [await cachedStore(), await newPeer()]
    await store.merge(id, { multiaddrs: [at(1)] })
    await store.merge(id, { metadata: { 'last-dial-failure': Uint8Array.of(1) } })
    await book.flush()
    expect((await disk.get(id)).metadata.size).to.equal(0)
  })

  it('refuses a tag that libp2p would not store, and goes on writing that peer', async () => {
    const [{ store, disk }, id] = [await cachedStore(), await newPeer()]
    const refusal = await store.merge(id, { tags: { a: { value: 500 } } }).catch((error: Error) => error.name)
    expect(refusal).to.equal('InvalidParametersError')
    await store.merge(id, { multiaddrs: [at(1)] })
    expect((await disk.get(id)).addresses).to.have.length(1)
  })

  it('forgets a tag when its time is over, and what a caller changes in its copy', async () => {
    const [{ store }, id] = [await cachedStore(), await newPeer()]
    const peer = await store.merge(id, { tags: { over: { ttl: -1 }, lasting: { ttl: 600_000 } } })
    peer.tags.clear()
    expect([...(await store.get(id)).tags.keys()]).to.deep.equal(['lasting'])
  })
})
