import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { usePlainLocks } from '../../../node/network/peer-locks.ts'

describe('the locks of the address book', () => {
  it('are not shared by two nodes of one process', async () => {
    const peer = peerIdFromPrivateKey(await generateKeyPair('Ed25519'))
    const [one, other] = [await createLibp2p({ start: false }), await createLibp2p({ start: false })]
    for (const { peerStore } of [one, other]) usePlainLocks(peerStore)
    const release = await Reflect.get(one.peerStore, 'store').getWriteLock(peer)
    expect(await other.peerStore.has(peer)).to.equal(false)
    release()
  })

  it('keep calls for one peer in order, also past one that fails or is aborted', async () => {
    const { peerStore } = await createLibp2p({ start: false })
    usePlainLocks(peerStore)
    const peer = peerIdFromPrivateKey(await generateKeyPair('Ed25519'))
    const late = new AbortController()
    const calls = Promise.allSettled([
      peerStore.get(peer),
      peerStore.merge(peer, { protocols: ['/a'] }),
      peerStore.merge(peer, { protocols: ['/b'] }, { signal: late.signal }),
      peerStore.merge(peer, { protocols: ['/c'] }),
      peerStore.get(peer),
    ])
    late.abort()
    const seen = (await calls).map((call) =>
      call.status === 'fulfilled' ? call.value.protocols.join() : call.reason.name,
    )
    expect(seen).to.deep.equal(['NotFoundError', '/a', 'AbortError', '/a,/c', '/a,/c'])
  })
})
