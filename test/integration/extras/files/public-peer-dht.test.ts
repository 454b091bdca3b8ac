import { createHash } from 'node:crypto'
import { noise } from '@chainsafe/libp2p-noise'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { identify } from '@libp2p/identify'
import { kadDHT, passthroughMapper } from '@libp2p/kad-dht'
import { ping } from '@libp2p/ping'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { section } from '../../../../node/extras/files/ipfs/config.ts'
import { DhtClient } from '../../../../node/extras/files/public-peer/dht.ts'
import { createPeer } from '../../../../node/extras/files/public-peer/peer.ts'
import { block } from '../../../helpers/content/gateway.ts'
import { until } from '../../../helpers/until.ts'

const NEVER = new AbortController().signal
const [LISTEN, DHT] = [['/ip4/127.0.0.1/tcp/0'], '/ipfs/lan/kad/1.0.0']
const positionOf = (bytes) => BigInt(`0x${createHash('sha256').update(bytes).digest('hex')}`)
const distance = (key, { peerId }) => positionOf(key) ^ positionOf(peerId.toMultihash().bytes)

function startServer() {
  const accepting = { validators: { test: async () => undefined }, selectors: { test: () => 0 } }
  const dht = kadDHT({ protocol: DHT, clientMode: false, peerInfoMapper: passthroughMapper, ...accepting })
  return createLibp2p({
    addresses: { listen: LISTEN },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    services: { identify: identify(), ping: ping(), dht },
  })
}

describe('the DHT client of the public peer', function () {
  this.timeout(60_000)
  const nodes = []
  after(() => Promise.all(nodes.map((one) => one.stop())))

  it('gives a record to the peers behind its bootstrap peer, also if that is the closest to the key', async () => {
    const key = await generateKeyPair('Ed25519')
    const own = key.publicKey.toMultihash().bytes
    nodes.push(...(await Promise.all(Array.from({ length: 4 }, startServer))))
    // The peer first looks up its own id, which must not lead it to the others.
    const [first, ...others] = nodes.toSorted((one, other) => Number(distance(own, one) - distance(own, other)))
    for (const other of others) await first.dial(other.getMultiaddrs())
    await until(() => first.services.dht.routingTable.size === others.length, 30_000)
    let recordKey
    for (let at = 0; !recordKey || others.some((one) => distance(recordKey, one) < distance(recordKey, first)); at++)
      recordKey = Buffer.from(`/test/${at}`)
    const bootstrap = first.getMultiaddrs().map(String)
    const config = section.parse({ peer: { listen: LISTEN, bootstrap, dht: DHT } }).peer
    const { libp2p, dht, start } = await createPeer(config, key)
    nodes.push(libp2p)
    // The key of an IPNS record could not be chosen so simply.
    Object.assign(dht.validators, { test: async () => undefined })
    const client = new DhtClient(libp2p, dht, config)
    await start()
    await client.connect(NEVER)
    await others[0].stop()
    expect(await client.put(recordKey, Buffer.from('value'), NEVER)).to.equal(3)
    const servers = (await client.lookUp(recordKey, NEVER)).filter(({ hasAnswered }) => hasAnswered)
    expect(servers.map(({ name }) => name)).to.have.members(
      [first, ...others.slice(1)].map(({ peerId }) => `${peerId}`),
    )
    const cids = await Promise.all(Array.from({ length: 50 }, async (_, at) => (await block(`${at}`)).cid))
    expect(await client.isProvider(cids.at(-1), NEVER)).to.equal(false)
    await client.provide(servers[0], () => cids, NEVER)
    expect(await client.isProvider(cids.at(-1), NEVER)).to.equal(true)
  })
})
