import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { readFileSync, statSync } from 'node:fs'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { storeOf } from '../../helpers/releases.ts'

const release = '0b7743f'

/** `contents.txt` in the archive says what the release put into the stores and into the backup. */
for (const source of ['store', 'backup'])
  describe(`the ${source} of release ${release}`, () => {
    let stage, contents, bootstrap
    const node = source === 'store' ? 'desk' : 'restored'
    const did = async (...args) => (await stage.did(node, args)).trim()
    const read = (...path) => readFileSync(stage.path(...path), 'utf8')

    before(async () => {
      stage = await Stage.open()
      execFileSync('tar', ['xzf', storeOf(release), '-C', stage.path()])
      const lines = read('contents.txt').split('\n')
      contents = Object.fromEntries(lines.filter((line) => !line.startsWith('#')).map((line) => line.split(/ +/, 2)))
      if (source === 'backup') await did('restore', stage.path('desk.backup'))
      const address = `/ip4/127.0.0.1/tcp/${await freePort()}`
      bootstrap = { KAIROS_NETWORK_BOOTSTRAP: `${address}/p2p/${contents.desk}` }
      await stage.run(node, { KAIROS_NETWORK_LISTEN: address })
      if (source === 'backup') await did('share', 'confirm')
    })
    after(() => stage.close())

    it('has its pins with their modes and times, also after a collection', async () => {
      await did('repo', 'gc')
      await did('get', contents.modes, '-o', stage.path('modes'))
      const { mode, mtimeMs } = statSync(stage.path('modes', 'run.sh'))
      expect([mode & 0o777, mtimeMs]).to.deep.equal([0o755, 1_420_070_400_000])
      expect(await stage.did(node, ['cat', contents.shared])).to.equal(''.padEnd(300_000, 'shared\n'))
      await did('repo', 'verify')
    })

    it('has its snapshot, and a memory that each of its two keys opens', async () => {
      expect(await did('memory', contents.snapshot)).to.match(/note: +two operators\nsigner: +desk\nverified: +yes/)
      for (const key of ['first.key', 'second.key'])
        expect(await did('memory', 'recover', '--key-file', stage.path(key))).to.include('desk')
    })

    it('verifies the proof of its clocks', async () => {
      const verified = await did('epoch', 'verify', stage.path('clocks.proof'), '--checkpoint', contents.epoch)
      expect(verified).to.match(/T_global: +1\.00 of the clocks, locked, with 2 of 2 operators/)
    })

    if (source === 'backup') return

    it('has the keys that it had not folded when it was killed', async () => {
      for (let key = 1; key <= 40; key++) expect(await did('kv', 'get', `recent/${key}`)).to.equal(`value ${key}`)
    })

    it('continues its chain and its journal with the other operator, who still holds its copy', async () => {
      await stage.run('friend', bootstrap)
      await eventually('the chain has grown', async () => {
        return (await stage.json(node, ['status'])).chain.height > Number(contents.height) + 1
      })
      await did('journal', 'verify', 'desk')
      expect(await stage.did('friend', ['pin', 'ls'])).to.include(contents.shared)
    })

    it('admits its light node, and knows the ticket that it has voided', async () => {
      await stage.run('site', bootstrap)
      await stage.did('site', ['kv', 'set', 'from', 'site'])
      expect(await did('kv', 'get', 'from')).to.equal('site')
      expect(await did('invite', 'rm', read('void.ticket').trim())).to.include('no longer open')
    })
  })
