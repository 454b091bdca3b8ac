import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { AddressRanges } from '../../../../node/mesh/network/addresses/address-range.ts'
import { libp2pOptions } from '../../../../node/mesh/network/libp2p-options.ts'

const DAY_MS = 86_400_000

describe('the address book', () => {
  const { now } = Date
  afterEach(() => void (Date.now = now))

  it('knows a peer that was connected for weeks, and is gone', async () => {
    const config = { listen: [], announce: [], maxConnections: 10 }
    const { peerStore } = libp2pOptions({ config, encrypters: [], gater: {}, trusted: new AddressRanges([]) })
    const libp2p = await createLibp2p({ start: false, peerStore })
    const peer = peerIdFromPrivateKey(await generateKeyPair('Ed25519'))
    const address = multiaddr('/ip4/127.0.0.1/tcp/18789')
    await libp2p.peerStore.merge(peer, { multiaddrs: [address] })
    const start = now()
    Date.now = () => start + 20 * DAY_MS
    const { addresses } = await libp2p.peerStore.get(peer)
    expect(addresses.map(({ multiaddr }) => multiaddr.toString())).to.deep.equal([address.toString()])
  })
})
