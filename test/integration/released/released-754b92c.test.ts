import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { ask } from '../../helpers/content/gateway.ts'
import { BIN } from '../../helpers/kairos.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { storeOf } from '../../helpers/releases.ts'
import { Calendar, DAY_MS } from '../../helpers/time/calendar.ts'

const release = '754b92c'
const STAMPED_EPOCH = '60:bafyreicl3jxcgoo5wkactk7dnkabhp3cytztvxpjws4k64wlsfxjjp7ez4'

/** `contents.txt` in the archive says what the release put into the store and into its backup. */
for (const source of ['store', 'backup'])
  describe(`the ${source} of release ${release}`, () => {
    let stage, contents, port
    const node = source === 'store' ? 'one' : 'restored'
    const did = async (...args) => (await stage.did(node, args)).trim()
    const read = (...path) => readFileSync(stage.path(...path), 'utf8').trim()
    const withToken = (file, ...args) => stage.kairos(node, ['--token', read(file), ...args])

    before(async () => {
      stage = await Stage.open()
      execFileSync('tar', ['xzf', storeOf(release), '-C', stage.path()])
      const lines = read('contents.txt').split('\n')
      contents = Object.fromEntries(lines.filter((line) => !line.startsWith('#')).map((line) => line.split(/ +/, 2)))
      // The node runs an hour after the archive was made, because the job and its result expire after a week.
      const calendar = new Calendar(stage)
      calendar.pass((1000 * Number(contents.made) + 3_600_000 - Date.now()) / DAY_MS)
      const env = calendar.envOf(node)
      if (source === 'backup') await stage.did(node, ['restore', stage.path('one.backup')], { bin: BIN, env })
      port = await freePort()
      await stage.runApart(node, [], { env: { ...env, KAIROS_GATEWAY_PORT: String(port) } })
      if (source === 'backup') await did('share', 'confirm')
    })
    after(() => stage.close())

    it('has every pin, and its content is whole', async () => {
      for (const key of ['public', 'private', 'result', 'model']) await did('pin', 'verify', contents[key])
      expect(await did('cat', `${contents.result}/stdout`)).to.equal('5')
      expect(await did('model', 'ls')).to.include(contents.model)
    })

    it('serves the public pin, and the private one only when its owner publishes it', async () => {
      const page = () => ask(port, `/ipfs/${contents.public}/`)
      await eventually('the site is served', async () => (await page()).text.includes('hello from 754b92c'))
      const status = async () => (await ask(port, `/ipfs/${contents.private}`)).status
      expect(await status()).to.equal(404)
      await did('pin', 'add', contents.private, '--public')
      await eventually('the file is served', async () => (await status()) === 200)
    })

    it('has its keys, its schema and its register', async () => {
      expect(await did('kv', 'get', 'app/mode')).to.equal('fast')
      expect(await did('kv', 'get', 'shared/price')).to.equal('3')
      expect((await stage.kairos(node, ['kv', 'get', 'app/gone'])).code).not.to.equal(0)
      expect((await stage.kairos(node, ['kv', 'set', 'orders/9', '{}'])).stderr).to.include('E_SCHEMA_MISMATCH')
      expect(await did('reg', 'get', contents.register)).to.include('north')
    })

    it('has its policy, its channel, its signal and its data set', async () => {
      expect(await did('policy', 'get')).to.include('no token changes prod')
      expect(await did('channel', 'ls')).to.include(contents.channel)
      expect(await did('signal', 'ls')).to.include(contents.signal)
      expect(await did('data', 'ls')).to.include(contents.data)
    })

    it('lets its agent go on', async () => {
      expect(await did('agent', 'ask', contents.agent, 'add', '1')).to.equal('43')
    })

    if (source === 'backup') return

    it('has the history of its keys and of its jobs', async () => {
      expect(await did('kv', 'get', 'app/mode', '--revision', String(contents.revision - 1))).to.equal('slow')
      expect(await did('job', 'ls')).to.include(contents.result)
    })

    it('accepts its token within the rights and the policy, and refuses the revoked one', async () => {
      expect((await withToken('shop.token', 'kv', 'get', 'app/mode')).stdout).to.include('fast')
      expect((await withToken('shop.token', 'kv', 'get', 'shared/price')).code).to.equal(8)
      expect((await withToken('shop.token', 'kv', 'set', 'prod/mode', 'off')).code).to.equal(8)
      expect((await withToken('former.token', 'kv', 'get', 'app/mode')).stderr).to.include('revoked')
    })

    it('continues its chain and its journal, and verifies its proofs', async () => {
      await eventually('there is a new epoch', async () => {
        return (await stage.json(node, ['status'])).chain.height > Number(contents.height) + 1
      })
      await did('journal', 'verify', 'one')
      await did('epoch', 'verify', stage.path('epoch.kairos'), '--checkpoint', contents.epoch)
      await did('time', 'verify', stage.path('minutes.txt'), stage.path('minutes.stamp'), '--checkpoint', STAMPED_EPOCH)
    })
  })
