import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { expect } from 'chai'
import { ask, block, cidsInCar, writeTree } from '../helpers/content/gateway.ts'
import { startKubo } from '../helpers/content/kubo-daemon.ts'
import { startPublicPeer } from '../helpers/content/public-peer.ts'
import { freePort } from '../helpers/ports.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { pinnedOnlyIfAsked } from '../helpers/content/add-flags.ts'

const LARGE = randomBytes(6_000_000)
/** More blocks than the peer queues for one connection. */
const MANY = Object.fromEntries(Array.from({ length: 1500 }, (_, at) => [`many/${at}`, `file ${at}`]))

for (const serve of ['public', 'all'])
  describe(`the public peer and Kubo, with gateway.serve: ${serve}`, () => {
    let stage, dht, kubo, node, port, site, secret, secretName
    const add = async (text, ...flags) =>
      (await stage.did('one', ['add', '-Q', '-', ...pinnedOnlyIfAsked(flags)], { input: text })).trim()
    const providersOf = (cid) => dht.ipfs('routing', 'findprovs', '-n1', cid)

    /** Kubo waits for ever for a block that nobody gives it, so the peer's count shows that the request has arrived. */
    async function expectRefused(cid) {
      const before = await node.refusals()
      const outcome = await kubo.ipfs('block', 'stat', '--timeout=3s', cid).catch(({ stderr }) => stderr)
      expect(outcome, cid).to.include('deadline exceeded')
      await eventually('the peer has refused the block', async () => (await node.refusals()) > before)
    }

    before(async () => {
      stage = await Stage.open()
      dht = await startKubo(stage.path('dht'), { dht: 'server' })
      port = await freePort()
      node = await startPublicPeer(stage, await dht.address(), {
        KAIROS_GATEWAY_PORT: String(port),
        KAIROS_GATEWAY_SERVE: serve,
      })
      secret = await add('a private pin', '--pin')
      await node.did('name', 'set', 'secret', secret)
      secretName = await node.did('name', 'publish', 'secret')
      const files = await writeTree(stage.path('site'), { large: LARGE, ...(serve === 'public' && MANY) })
      site = await node.did('add', '-rQ', files, '--pin', '--public')
      await node.announced(1)
      kubo = await startKubo(stage.path('kubo'), { dht: 'client', bootstrap: [await dht.address()] })
    })
    after(() => Promise.all([dht?.stop(), kubo?.stop()]).then(() => stage.close()))

    it('lets a Kubo that knows only the DHT find and fetch a public pin', async () => {
      expect(await node.did('gateway', 'ls')).to.include('(announced to 1 peer)')
      await kubo.ipfs('pin', 'add', site)
      await kubo.ipfs('get', '--offline', `${site}/large`, '-o', stage.path('got'))
      expect((await readFile(stage.path('got'))).equals(LARGE)).to.equal(true)
      expect(await providersOf(site))
        .to.match(/^12D3/)
        .and.not.equal((await stage.json('one', ['id'])).peerId)
    })

    it('lets Kubo resolve a published name, also after a change', async () => {
      await node.did('name', 'set', 'site', site)
      const name = await node.did('name', 'publish', 'site')
      const resolves = (cid) => async () =>
        (await kubo.ipfs('name', 'resolve', '--nocache', name).catch(() => '')) === `/ipfs/${cid}`
      await eventually('Kubo resolves the name', resolves(site))
      const next = await add('the second version', '--cid-version=0', '--pin', '--public')
      await node.did('name', 'set', 'site', next)
      await eventually('Kubo resolves the new version', resolves(await kubo.ipfs('cid', 'base32', next)))
      expect(await kubo.ipfs('cat', next)).to.equal('the second version')
    })

    it('neither announces nor serves a private pin, its name, or an unpinned block', async () => {
      const unpinned = await add('an unpinned block')
      expect((await ask(port, `/ipfs/${secret}`)).status).to.equal(serve === 'all' ? 200 : 404)
      for (const cid of [secret, unpinned, String((await block('nobody has this')).cid)]) await expectRefused(cid)
      expect(await providersOf(secret)).to.equal('')
      expect(await dht.ipfs('routing', 'get', secretName).catch(({ stderr }) => stderr)).to.include('not found')
    })

    it('stops serving a pin at once when it is withdrawn or removed', async () => {
      const [withdrawn, removed] = [await add('one', '--pin', '--public'), await add('two', '--pin', '--public')]
      await eventually('both are announced', async () =>
        (await providersOf(withdrawn)) && (await providersOf(removed)) ? true : undefined,
      )
      await node.did('pin', 'add', withdrawn, '--no-public')
      await node.did('pin', 'rm', removed)
      for (const cid of [withdrawn, removed]) await expectRefused(cid)
      await node.did('pin', 'add', withdrawn, '--public')
      expect(await kubo.ipfs('cat', withdrawn)).to.equal('one')
    })

    it('neither announces nor serves the blocks of a folder', async () => {
      const pinned = async () => (await node.did('pin', 'ls', '--features', '-q')).split('\n')
      const before = await pinned()
      await node.did('folder', 'add', await writeTree(stage.path('diary'), { 'may.txt': randomBytes(300_000) }))
      const root = await eventually('the folder is pinned', async () =>
        (await pinned()).find((cid) => !before.includes(cid)),
      )
      await node.did('get', root, '--car', '-o', stage.path('folder.car'))
      const blocks = await cidsInCar(await readFile(stage.path('folder.car')))
      for (const cid of new Set([root, blocks.at(-1)])) {
        expect((await ask(port, `/ipfs/${cid}?format=raw`)).status).to.equal(serve === 'all' ? 200 : 404)
        await expectRefused(cid)
        expect(await providersOf(cid)).to.equal('')
      }
    })
  })
