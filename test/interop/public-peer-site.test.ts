import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { block, carOf, directory, writeTree } from '../helpers/content/gateway.ts'
import { startKubo } from '../helpers/content/kubo-daemon.ts'
import { startPublicPeer } from '../helpers/content/public-peer.ts'
import { eventually, Stage } from '../helpers/processes.ts'

const VIDEO = randomBytes(12_000_000)

describe('a public site and Kubo', () => {
  let stage, dht, node, site, address
  const kubos = []
  async function start(options) {
    const bootstrap = dht === undefined ? [] : [await dht.address()]
    kubos.push(await startKubo(stage.path(`kubo-${kubos.length}`), { dht: 'client', bootstrap, ...options }))
    return kubos.at(-1)
  }

  before(async () => {
    stage = await Stage.open()
    dht = await start({ dht: 'server', security: 'TLS' })
    node = await startPublicPeer(stage, await dht.address())
    const files = { 'index.html': 'first', 'second.html': 'second', 'a/b/third.html': 'third', video: VIDEO }
    site = await node.did('add', '-rQ', await writeTree(stage.path('site'), files), '--pin', '--public')
    await node.announced(1)
    ;[address] = /\/ip4\S+/.exec((await node.finding()).message)
  })
  after(() => Promise.all(kubos.map((one) => one.stop())).then(() => stage.close()))

  for (const security of [undefined, 'TLS'])
    it(`serves further pages after a disconnect to ${security ? 'a Kubo with only TLS' : 'a stock Kubo'}`, async () => {
      const kubo = await start({ security })
      for (const [path, text] of Object.entries({ index: 'first', second: 'second', 'a/b/third': 'third' })) {
        expect(await kubo.ipfs('cat', '--timeout=30s', `${site}/${path}.html`)).to.equal(text)
        await kubo.ipfs('swarm', 'disconnect', address)
      }
      await kubo.ipfs('ls', '--resolve-type=false', '--size=false', `${site}/video`)
      await kubo.ipfs('swarm', 'disconnect', address)
      await kubo.ipfs('get', `${site}/video`, '-o', stage.path(`video-${security}`))
      expect((await readFile(stage.path(`video-${security}`))).equals(VIDEO)).to.equal(true)
      await kubo.stop()
    })

  it('reads the largest messages of a Kubo that wants 50,000 blocks when it connects', async () => {
    const kubo = await start({ bootstrap: [] })
    const absent = await Promise.all(Array.from({ length: 50_000 }, (_, at) => block(`absent ${at}`)))
    // A session asks all peers for at most 64 blocks, and each listing of a directory is a session.
    const lists = await Promise.all(
      Array.from({ length: 1000 }, (_, at) => directory({ ...absent.slice(50 * at, 50 * at + 50) })),
    )
    await writeFile(stage.path('lists.car'), carOf(lists))
    await kubo.ipfs('dag', 'import', '--pin-roots=false', stage.path('lists.car'))
    for (const { cid } of lists) kubo.call(`refs?recursive=true&arg=${cid}`).catch(() => undefined)
    await eventually(
      'Kubo wants them all',
      async () => JSON.parse(await kubo.call('bitswap/wantlist')).Keys?.length === absent.length,
    )
    const before = await node.refusals()
    await kubo.ipfs('swarm', 'connect', address)
    await eventually('the peer has read each want', async () => (await node.refusals()) >= before + absent.length)
    expect(await kubo.ipfs('cat', `${site}/index.html`)).to.equal('first')
    await kubo.stop()
  })

  it('only checks one record after a restart, and says what its limit leaves out', async () => {
    await node.restart({ KAIROS_IPFS_PEER_MAX_ANNOUNCED_BLOCKS: '6' })
    await node.announced(1)
    expect(await node.lookups()).to.be.at.most(1)
    expect((await node.finding()).message).to.include('the limit leaves out 12 of the blocks')
    expect(await node.did('gateway', 'ls')).to.include('blocks beyond ipfs.peer.max_announced_blocks: 12)')
  })

  it('announces 10,000 files to 20 servers with at most 200 lookups', async () => {
    const pages = await Promise.all(Array.from({ length: 10_000 }, (_, at) => block(`page ${at}`)))
    const root = await directory({ ...pages })
    await writeFile(stage.path('pages.car'), carOf([root, ...pages]))
    await node.did('add', '--car', stage.path('pages.car'), '--pin')
    for (let count = 1; count < 20; count++) await start({ dht: 'server' })
    await eventually(
      'the DHT has formed',
      async () => (await dht.ipfs('stats', 'dht', 'lan')).match(/12D3/g)?.length === 19,
    )
    await node.restart()
    await node.did('pin', 'add', `${root.cid}`, '--public')
    await eventually(
      'all are announced',
      async () => !/still to|\(not |announcement not/.test(await node.did('gateway', 'ls')),
      200_000,
    )
    const row = (await node.did('gateway', 'ls')).split('\n').find((line) => line.includes(`${root.cid}`))
    const peers = Number(/announced to (\d+)/.exec(row)[1])
    const lookups = await node.lookups()
    console.log(`${lookups} lookups, ${peers} servers`)
    expect(peers).to.equal(20)
    expect(lookups).to.be.at.most(200)
    for (let at = 0; at < 10_000; at += 100)
      expect(await kubos.at(-1 - (at % 19)).call(`routing/findprovs?num-providers=1&arg=${pages[at].cid}`)).to.include(
        address.split('/').at(-1),
      )
  })
})
