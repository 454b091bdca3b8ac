import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { readFileSync, readlinkSync } from 'node:fs'
import { ask } from '../../helpers/content/gateway.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { storeOf } from '../../helpers/releases.ts'

const release = '0ff44b8'

/** `contents.txt` in the archive says what the release put into the stores and into the backup. */
for (const source of ['store', 'backup'])
  describe(`the ${source} of release ${release}`, () => {
    let stage, contents, port, address
    const node = source === 'store' ? 'one' : 'restored'
    const did = async (...args) => (await stage.did(node, args)).trim()
    const read = (...path) => readFileSync(stage.path(...path), 'utf8').trim()
    const startMember = (name) => stage.run(name, { KAIROS_NETWORK_BOOTSTRAP: `${address}/p2p/${contents.one}` })
    const readings = async () => {
      const { stdout } = await stage.kairos(node, ['signal', 'export', 'home', '--from', '2026-01-01', '--partial'])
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
      await stage.run(node, { KAIROS_GATEWAY_PORT: String(port), KAIROS_NETWORK_LISTEN: address })
      if (source === 'backup') await did('share', 'confirm')
    })
    after(() => stage.close())

    it('has its directory of small files', async () => {
      await did('get', contents.many, '-o', stage.path('many'))
      for (let file = 1; file <= 300; file++) expect(read('many', `${file}.txt`)).to.equal(`file ${file}`)
    })

    it('has the namespace of its function and the profile of its agent', async () => {
      const get = () => ask(port, '/', { host: `${contents.function}.fn.localhost` })
      await eventually('the function answers', async () => (await get()).text.includes('kept'))
      expect(await did('agent', 'ask', contents.agent, 'likes')).to.include('rooibos')
    })

    it('has the series that were not erased', async () => {
      await eventually('the readings are exported', async () => (await readings()).length === Number(contents.readings))
      expect((await readings()).join())
        .to.include('kitchen')
        .and.not.include('attic')
    })

    it('has its folder with the symbolic link', async () => {
      await did('folder', 'restore', 'notes', '--to', stage.path('now'))
      expect(read('now', 'plan.txt')).to.equal('first draft')
      expect(readlinkSync(stage.path('now', 'latest'))).to.equal('plan.txt')
    })

    if (source === 'backup') return

    it('reads the backlog of a renamed site that was killed', async () => {
      await startMember('site')
      await eventually('the backlog arrives', async () => (await readings()).length === Number(contents.readings) + 10)
      expect(await did('peers')).to.include('cellar')
    })

    it('admits its light node, and keeps the removed one out', async () => {
      await Promise.all([startMember('east'), startMember('gone')])
      await stage.did('east', ['kv', 'set', 'from', 'east'])
      expect((await stage.kairos('gone', ['kv', 'set', 'from', 'gone', '--timeout', '2s'])).code).to.not.equal(0)
      expect(await did('peers'))
        .to.include('east')
        .and.not.include('gone')
    })

    it('continues its chain and its journal, and verifies its proofs', async () => {
      await did('validator', 'move', 'policy', 'idleEpochMs=7200000')
      expect((await stage.json(node, ['status'])).chain.height).to.be.above(Number(contents.height))
      await did('journal', 'verify', 'one')
      await did('epoch', 'verify', stage.path('island.proof'), '--checkpoint', contents.epoch)
      const verdict = await did('signal', 'verify', stage.path('home.proof'), '--checkpoint', contents.proof)
      expect(verdict).to.match(/erased: +50 readings .*room=attic.*room=hall +- +50 .*room=kitchen +- +50 /s)
    })

    it('seals the journal that it wrote before there was a memory', async () => {
      const [first] = (await did('journal', 'ls', '--from', '2026-01-01', '--json')).split('\n')
      expect((await stage.json(node, ['memory', 'keep'])).roots).to.not.be.empty
      expect(await did('memory', JSON.parse(first).time, '-l')).to.match(/^entry: +\d+ of the journal/m)
    })
  })
