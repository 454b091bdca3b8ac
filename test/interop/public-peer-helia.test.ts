import { randomBytes } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { noise } from '@chainsafe/libp2p-noise'
import { identify } from '@libp2p/identify'
import { kadDHT, passthroughMapper } from '@libp2p/kad-dht'
import { ping } from '@libp2p/ping'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { expect } from 'chai'
import { ipnsSelector } from 'ipns/selector'
import { ipnsValidator } from 'ipns/validator'
import { writeTree } from '../helpers/content/gateway.ts'
import { LAN_DHT, startPublicPeer } from '../helpers/content/public-peer.ts'
import { freePort } from '../helpers/ports.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { installPackages } from './npm.ts'

const LARGE = randomBytes(3_500_000)

describe('the public peer and Helia (short)', () => {
  let stage, load, dht, helia, node, site, CID
  const idIn = ({ message }) => /\/p2p\/(\w+)/.exec(message)[1]

  /** The default Helia would contact public peers. This one has TCP on loopback, Bitswap and a DHT. */
  async function startHelia(clientMode) {
    const light = (await load('@helia/libp2p')).withLibp2pLight((await load('helia')).createHeliaLight(), {
      addresses: { listen: clientMode ? [] : ['/ip4/127.0.0.1/tcp/0'] },
      transports: [tcp()],
      connectionEncrypters: [noise()],
      streamMuxers: [yamux()],
      services: {
        identify: identify(),
        ping: ping(),
        dht: kadDHT({
          protocol: LAN_DHT,
          clientMode,
          peerInfoMapper: passthroughMapper,
          validators: { ipns: ipnsValidator },
          selectors: { ipns: ipnsSelector },
        }),
      },
    })
    return (clientMode ? (await load('@helia/bitswap')).withBitswap(light) : light).start()
  }

  before(async () => {
    ;({ load } = await installPackages('@helia/verified-fetch@8.0.4'))
    ;({ CID } = await load('multiformats/cid'))
    stage = await Stage.open()
    dht = await startHelia(false)
    node = await startPublicPeer(stage, String(dht.libp2p.getMultiaddrs()[0]))
    site = await node.did('add', '-rQ', await writeTree(stage.path('site'), { large: LARGE }), '--pin', '--public')
  })
  after(() => Promise.all([helia?.stop(), dht?.stop()]).then(() => stage?.close()))

  it('lets a Helia that knows only the DHT resolve a name and fetch its content, without a gateway', async () => {
    await node.did('name', 'set', 'site', site)
    const name = (await node.did('name', 'publish', 'site')).slice('/ipns/'.length)
    await node.announced(2)
    expect(await node.did('gateway', 'ls')).to.match(new RegExp(`^ipfs://${site} .*\\(announced to 1 peer\\)$`))
    helia = await startHelia(true)
    await helia.libp2p.dial(dht.libp2p.getMultiaddrs())
    const verifiedFetch = await (await load('@helia/verified-fetch')).createVerifiedFetch(helia)
    const response = await verifiedFetch(`ipns://${name}/large`)
    expect(Buffer.from(await response.arrayBuffer()).equals(LARGE)).to.equal(true)
  })

  it('refuses a private pin, and speaks no protocol of the mesh', async () => {
    const secret = (await stage.did('one', ['add', '-Q', '-', '--pin'], { input: 'private' })).trim()
    const [before, asking] = [await node.refusals(), new AbortController()]
    const fetched = buffer(helia.blockstore.get(CID.parse(secret), { signal: asking.signal })).catch(() => 'nothing')
    await eventually('the peer has refused the block', async () => (await node.refusals()) > before)
    asking.abort()
    expect(await fetched).to.equal('nothing')
    const id = idIn(await node.finding())
    const { protocols } = (await helia.libp2p.peerStore.all()).find((peer) => String(peer.id) === id)
    expect(protocols).to.have.members(['/ipfs/bitswap/1.2.0', '/ipfs/id/1.0.0', '/ipfs/ping/1.0.0'])
  })

  it('keeps its id over a restart, and says why it cannot announce', async () => {
    const id = idIn(await node.finding())
    for (const [changes, ok, reason] of [
      [{ KAIROS_IPFS_PEER_DHT: '/ipfs/kad/1.0.0' }, false, 'it does not serve /ipfs/kad/1.0.0'],
      [
        { KAIROS_IPFS_PEER_BOOTSTRAP: `/ip4/127.0.0.1/tcp/${await freePort()}/p2p/${dht.libp2p.peerId}` },
        false,
        'ECONNREFUSED',
      ],
      [{ KAIROS_IPFS_PEER_BOOTSTRAP: '[]' }, true, 'ipfs.peer.bootstrap is empty'],
    ]) {
      await node.restart(changes)
      await eventually(`doctor says "${reason}"`, async () => (await node.finding()).message.includes(reason))
      const finding = await node.finding()
      expect([idIn(finding), finding.ok]).to.deep.equal([id, ok])
      expect(await node.did('gateway', 'ls'))
        .to.include('(not announced: ')
        .and.include(reason)
    }
  })

  it('does not start if its port is taken', async () => {
    await stage.stopAllBut([])
    const taken = String(dht.libp2p.getMultiaddrs()[0]).replace(/\/p2p.*/, '')
    const { stderr } = await stage.refusal('one', {}, { KAIROS_SIGNAL_SOURCE: 'none', KAIROS_IPFS_PEER_LISTEN: taken })
    expect(stderr).to.include('the public peer cannot listen').and.include('ipfs.peer.listen')
  })
})
