import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { ask } from '../../helpers/content/gateway.ts'
import { BIN } from '../../helpers/kairos.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { storeOf } from '../../helpers/releases.ts'

const release = '1d45bbe'

/** `contents.txt` in the archive says what the release put into the stores and into the backup. */
for (const source of ['store', 'backup'])
  describe(`the ${source} of release ${release}`, () => {
    let stage, contents, port, address, env
    const node = source === 'store' ? 'one' : 'restored'
    const did = async (...args) => (await stage.did(node, args, { env })).trim()
    const read = (...path) => readFileSync(stage.path(...path), 'utf8').trim()

    before(async () => {
      stage = await Stage.open()
      execFileSync('tar', ['xzf', storeOf(release), '-C', stage.path()])
      const lines = read('contents.txt').split('\n')
      contents = Object.fromEntries(lines.filter((line) => !line.startsWith('#')).map((line) => line.split(/ +/, 2)))
      env = { KAIROS_PASSPHRASE_FILE: stage.path('passphrase.txt') }
      if (source === 'backup') await did('restore', stage.path('one.backup'))
      port = await freePort()
      address = `/ip4/127.0.0.1/tcp/${await freePort()}`
      await stage.runApart(node, [], {
        env: { ...env, KAIROS_GATEWAY_PORT: String(port), KAIROS_NETWORK_LISTEN: address },
      })
      if (source === 'backup') await did('share', 'confirm')
    })
    after(() => stage.close())

    it('has its keys, its pin and its agent', async () => {
      expect(await did('kv', 'get', 'config/mode')).to.equal('fast')
      const large = execFileSync(process.execPath, [BIN, '--path', stage.path(node), 'kv', 'get', 'app/large'], {
        maxBuffer: 2 ** 22,
      })
      expect(hash('sha256', large)).to.equal(contents.large)
      expect((await stage.kairos(node, ['kv', 'get', 'gone/22/99'])).code).not.to.equal(0)
      await did('pin', 'verify', contents.book)
      expect(await did('agent', 'ls')).to.include(contents.agent)
    })

    it('serves its function with its secret, and the version before it', async () => {
      const answer = async () => (await ask(port, '/', { host: `${contents.function}.fn.localhost` })).text
      await eventually('the function answers', async () => /later.*sesame.*fast/s.test(await answer()))
      await did('function', 'rollback', contents.function)
      await eventually('the earlier version answers', async () => (await answer()).includes('earlier'))
    })

    it('has both versions of its folder', async () => {
      await did('folder', 'restore', 'notes', '--to', stage.path('now'))
      await did('folder', 'restore', 'notes', '--at', contents.draft, '--to', stage.path('then'))
      expect([read('then', 'plan.txt'), read('now', 'plan.txt')]).to.deep.equal(['first draft', 'second draft'])
    })

    if (source === 'backup') return

    it('has the history of its keys, its reminder and its search index', async () => {
      expect(await did('kv', 'get', 'config/mode', '--revision', String(contents.revision - 1))).to.equal('slow')
      expect(await did('practice', 'ls')).to.include(contents.reminder)
      expect(await did('search', 'lighthouse', '--wait')).to.include('march.md')
    })

    it('recovers the folder from its host, with the first key and with a further one', async () => {
      await stage.run('beta', { KAIROS_NETWORK_BOOTSTRAP: `${address}/p2p/${contents.one}` })
      expect((await stage.json('beta', ['host', 'ls'])).guests[0].spaceBytes).to.equal(Number(contents.allowance))
      const recover = (key) =>
        stage.kairos('beta', ['folder', 'recover', stage.path(key), '--key', stage.path(`${key}.key`)])
      expect((await recover('notes')).code).to.equal(0)
      await did('folder', 'key', 'add', 'notes', '--key-file', stage.path('spare.key'))
      await eventually('the host has the key', async () => (await recover('spare')).code === 0)
      for (const key of ['notes', 'spare']) expect(read(key, 'plan.txt')).to.equal('second draft')
    })

    it('keeps its limited member within its rights', async () => {
      await stage.run('hall', { KAIROS_NETWORK_BOOTSTRAP: `${address}/p2p/${contents.one}` })
      const get = (key) => stage.kairos('hall', ['kv', 'get', key])
      await eventually('the member reads its key', async () => (await get('config/mode')).stdout.includes('fast'))
      expect((await get('app/large')).code).to.equal(8)
    })

    it('continues its chain and its journal, and verifies its proofs', async () => {
      await did('validator', 'move', 'policy', 'idleEpochMs=7200000')
      expect((await stage.json(node, ['status'])).chain.height).to.be.above(Number(contents.height))
      await did('journal', 'verify', 'one')
      await did('epoch', 'verify', stage.path('epoch.kairos'), '--checkpoint', contents.epoch)
      expect(await did('epoch', 'verify', stage.path('terms.proof'), '--checkpoint', contents.proof)).to.include(
        contents.terms,
      )
    })

    it('has exported keys that a new cell imports', async () => {
      await stage.did('other', ['init', '--name', 'other', '--profile', 'test', '-q'])
      await stage.run('other')
      await stage.did('other', ['kv', 'import', stage.path('keys.jsonl')])
      expect(await stage.did('other', ['kv', 'get', 'config/mode'])).to.include('fast')
    })
  })
