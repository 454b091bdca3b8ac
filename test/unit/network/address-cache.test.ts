import { mock } from 'node:test'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { mergeAddressesOnce, readAddressesOnce } from '../../../node/network/address-cache.ts'

describe('addresses that the DHT hears of', () => {
  it('are merged again only when they are others, the peer has changed, or a while has passed', async () => {
    const libp2p = await createLibp2p({ start: false })
    const { peerStore } = libp2p
    const peer = peerIdFromPrivateKey(await generateKeyPair('Ed25519'))
    const merge = peerStore.merge.bind(peerStore)
    let [now, merges] = [0, 0]
    peerStore.merge = (...given) => merge(...given).finally(() => merges++)
    mergeAddressesOnce(libp2p, () => now)
    const isMerged = async (port: number): Promise<boolean> => {
      merges = 0
      await peerStore.merge(peer, { multiaddrs: [multiaddr(`/ip4/127.0.0.1/tcp/${port}`)] })
      return merges > 0
    }
    expect([await isMerged(1), await isMerged(1), await isMerged(2)]).to.deep.equal([true, false, true])
    for (const change of [
      () => peerStore.patch(peer, { multiaddrs: [] }),
      () => peerStore.delete(peer),
      () => (now += 10_000),
    ]) {
      await change()
      expect([await isMerged(2), await isMerged(2)]).to.deep.equal([true, false])
    }
  })

  it('are read again only when the peer has changed, or a while has passed', async () => {
    const libp2p = await createLibp2p({ start: false })
    const { peerStore } = libp2p
    const peer = peerIdFromPrivateKey(await generateKeyPair('Ed25519'))
    const reads = mock.method(peerStore, 'getInfo').mock
    let now = 0
    readAddressesOnce(libp2p, () => now)
    const read = async () => [(await peerStore.getInfo(peer)).multiaddrs.splice(0).join(), reads.callCount()]
    for (const port of [1, 2]) {
      const address = `/ip4/127.0.0.1/tcp/${port}`
      await peerStore.patch(peer, { multiaddrs: [multiaddr(address)] })
      expect([...(await read()), ...(await read())]).to.deep.equal([address, port, address, port])
    }
    now += 10_000
    expect((await read())[1]).to.equal(3)
    await peerStore.delete(peer)
    expect(await read().catch(({ name }: Error) => name)).to.equal('NotFoundError')
  })
})
