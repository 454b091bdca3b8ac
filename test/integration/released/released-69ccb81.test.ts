import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { storeOf } from '../../helpers/releases.ts'

const release = '69ccb81'
const [FILES, FILE_BYTES] = [700, 16_000]

/** `contents.txt` in the archive says what the release put into the stores and into the backup. */
for (const source of ['store', 'backup'])
  describe(`the ${source} of release ${release}`, () => {
    let stage, contents, address
    const node = source === 'store' ? 'one' : 'restored'
    const did = async (...args) => (await stage.did(node, args)).trim()
    const read = (...path) => readFileSync(stage.path(...path), 'utf8')

    before(async () => {
      stage = await Stage.open()
      execFileSync('tar', ['xzf', storeOf(release), '-C', stage.path()])
      const lines = read('contents.txt').split('\n')
      contents = Object.fromEntries(lines.filter((line) => !line.startsWith('#')).map((line) => line.split(/ +/, 2)))
      if (source === 'backup') await did('restore', stage.path('one.backup'))
      address = `/ip4/127.0.0.1/tcp/${await freePort()}`
      await stage.run(node, { KAIROS_NETWORK_LISTEN: address })
      if (source === 'backup') await did('share', 'confirm')
    })
    after(() => stage.close())

    it('has the small files of its index and of its packs, also after a collection', async () => {
      await did('repo', 'gc')
      for (const name of ['rows', 'packed']) {
        await did('get', contents[name], '-o', stage.path(name))
        for (let file = 1; file <= FILES; file++)
          expect(read(name, `${file}.txt`)).to.equal(''.padEnd(FILE_BYTES, `${name} ${file}\n`))
      }
      await did('repo', 'verify')
    })

    it('has the snapshots and the sealed memory of the node and of the founder that it replaced', async () => {
      expect(await did('memory', contents.early)).to.match(/signer: +first\nverified: +yes/)
      expect(await did('memory', contents.snapshot)).to.match(/note: +after the fall\nsigner: +one\nverified: +yes/)
      const recovered = await did('memory', 'recover', '--key-file', stage.path('memory.key'))
      expect(recovered).to.include('journals of one, first, site')
    })

    it('lists its signed event', async () => {
      const isListed = async () => /^\d.* 12s +49\.500 Hz .* 42$/m.test(await did('signal', 'events', 'mains'))
      await eventually('the node has read the event from its epochs', isListed)
    })

    if (source === 'backup') return

    it('continues its chain and its journal, and verifies the proof of its event', async () => {
      await did('validator', 'move', 'policy', 'idleEpochMs=7200000')
      await eventually(
        'an epoch is signed',
        async () => (await stage.json(node, ['status'])).chain.height > Number(contents.height),
      )
      await did('journal', 'verify', 'one')
      expect(await did('epoch', 'verify', stage.path('event.proof'), '--checkpoint', contents.epoch)).to.match(
        /49\.[45]\d+ Hz/,
      )
    })

    it('admits its light node', async () => {
      await stage.run('site', { KAIROS_NETWORK_BOOTSTRAP: `${address}/p2p/${contents.one}` })
      await stage.did('site', ['kv', 'set', 'from', 'site'])
      expect(await did('kv', 'get', 'from')).to.equal('site')
    })
  })
