import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { ask } from '../../helpers/content/gateway.ts'
import { selfMadeHttps } from '../../helpers/network/https.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { storeOf } from '../../helpers/releases.ts'

const release = '0d9f658'

/** `contents.txt` in the archive says what the release put into the stores and into the backup. */
for (const source of ['store', 'backup'])
  describe(`the ${source} of release ${release}`, () => {
    let stage, contents, port, address
    const node = source === 'store' ? 'one' : 'restored'
    const did = async (...args) => (await stage.did(node, args)).trim()
    const read = (...path) => readFileSync(stage.path(...path), 'utf8').trim()
    const startMember = (name) => stage.run(name, { KAIROS_NETWORK_BOOTSTRAP: `${address}/p2p/${contents.one}` })
    const readings = async () => {
      const { stdout } = await stage.kairos(node, ['signal', 'export', 'heat', '--from', '2026-01-01', '--partial'])
      return stdout.split('\n').filter((line) => /\d\.125/.test(line))
    }

    before(async () => {
      stage = await Stage.open()
      execFileSync('tar', ['xzf', storeOf(release), '-C', stage.path()])
      const lines = read('contents.txt').split('\n')
      contents = Object.fromEntries(lines.filter((line) => !line.startsWith('#')).map((line) => line.split(/ +/, 2)))
      if (source === 'backup') await did('restore', stage.path('one.backup'))
      port = await freePort()
      address = `/ip4/127.0.0.1/tcp/${await freePort()}`
      // The backup's configuration names the files of a certificate that are not here.
      const { env } = await selfMadeHttps(stage.path('tls'))
      await stage.run(node, { KAIROS_GATEWAY_PORT: String(port), KAIROS_NETWORK_LISTEN: address, ...env })
      if (source === 'backup') await did('share', 'confirm')
    })
    after(() => stage.close())

    it('serves its function and the asset beside it', async () => {
      const get = (path) => ask(port, path, { host: `${contents.function}.fn.localhost` })
      await eventually('the function answers', async () => (await get('/')).text.includes('1 January 1970'))
      expect((await get('/page.html')).status).to.equal(200)
    })

    it('has the readings that were handed in', async () => {
      await eventually('the readings are exported', async () => (await readings()).length === Number(contents.readings))
    })

    it('has its folder', async () => {
      await did('folder', 'restore', 'notes', '--to', stage.path('now'))
      expect(read('now', 'plan.txt')).to.equal(read('laptop-notes', 'plan.txt'))
      if (source === 'store')
        expect(hash('sha256', readFileSync(stage.path('now', 'large.bin')))).to.equal(contents.large)
    })

    if (source === 'backup') return

    it('reads the backlog of a site that was killed', async () => {
      await startMember('site')
      await eventually('the backlog arrives', async () => (await readings()).length === Number(contents.readings) + 10)
    })

    it('takes back its sleeping member', async () => {
      await startMember('laptop')
      await did('kv', 'set', 'greeting', 'awake')
      const get = () => stage.kairos('laptop', ['kv', 'get', 'greeting'])
      await eventually('the laptop reads the key', async () => (await get()).stdout.includes('awake'))
    })

    it('continues its chain and its journal, and verifies its proofs', async () => {
      await did('validator', 'move', 'policy', 'idleEpochMs=7200000')
      expect((await stage.json(node, ['status'])).chain.height).to.be.above(Number(contents.height))
      await did('journal', 'verify', 'one')
      await did('epoch', 'verify', stage.path('epoch.kairos'), '--checkpoint', contents.epoch)
      expect(await did('signal', 'verify', stage.path('heat.proof'), '--checkpoint', contents.proof)).to.include(
        contents.readings,
      )
    })
  })
