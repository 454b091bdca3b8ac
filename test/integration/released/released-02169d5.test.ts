import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { readSurface, storeOf } from '../../helpers/releases.ts'

const release = '02169d5'
const sequence = (last) => Array.from({ length: last }, (_, at) => `${at + 1}\n`).join('')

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
      const starts = [stage.run(node, { KAIROS_NETWORK_LISTEN: address })]
      if (source === 'store') starts.push(stage.run('nas', bootstrap))
      await Promise.all(starts)
      if (source === 'backup') await did('share', 'confirm')
    })
    after(() => stage.close())

    it('has its pins, its name and both versions of its file, also after a collection', async () => {
      await did('repo', 'gc')
      expect(await stage.did(node, ['cat', '@large'])).to.equal(sequence(900_000))
      expect([await did('cat', contents.first), await did('cat', 'notes.txt')]).to.deep.equal(['one', 'two'])
      await did('repo', 'verify')
    })

    it('has the versions of its file as a name, and shares no more than before', async () => {
      await eventually('the notes are converted', async () => {
        const { pins } = await stage.json(node, ['pin', 'ls', '--metadata', 'kairos-file-name=notes.txt'])
        return pins.length === 0
      })
      const { kind, versions } = await stage.json(node, ['name', 'history', 'notes.txt'])
      expect([kind, ...versions.map(({ number, cid }) => `${number} ${cid}`)]).to.deep.equal([
        'added',
        `2 ${contents.second}`,
        `1 ${contents.first}`,
      ])
      expect(await did('cat', 'notes.txt~1')).to.equal('one')
      expect(await did('share', 'ls'))
        .to.include('survey')
        .and.not.include('notes.txt')
        .and.not.include('large')
    })

    it('has its snapshot', async () => {
      expect(await did('memory', contents.snapshot)).to.match(/signer: +desk\nverified: +yes/)
    })

    it('verifies the proofs of its clocks and of its name', async () => {
      const trusting = ['--checkpoint', contents.epoch]
      expect(await did('epoch', 'verify', stage.path('clocks.proof'), ...trusting)).to.match(
        /T_global: .* of the clocks/,
      )
      expect(await did('name', 'verify', stage.path('name.proof'), ...trusting)).to.include(contents.large)
    })

    it('has its keys', async () => {
      expect(await did('kv', 'get', 'price')).to.equal('3')
      expect(await did('kv', 'get', 'big')).to.equal(sequence(1000).replaceAll('\n', ' ').trim())
    })

    if (source === 'backup') return

    it('has the history of its keys', async () => {
      expect(await did('kv', 'get', 'price', '--revision', contents.price)).to.equal('1')
    })

    it('has the keys that lay only in the journal of the Raft log when it was killed', async () => {
      for (let key = 1; key <= 40; key++) expect(await did('kv', 'get', `recent/${key}`)).to.equal(`value ${key}`)
    })

    it('continues its chain and its journal with the other operator, who still holds the data set', async () => {
      await stage.run('friend', bootstrap)
      await eventually('the chain has grown', async () => {
        return (await stage.json(node, ['status'])).chain.height > Number(contents.height) + 1
      })
      await did('journal', 'verify', 'desk')
      expect(await stage.did('friend', ['name', 'ls'])).to.include('home/survey')
    })

    it('has every metric that it had, of the same type', async () => {
      const headers = { authorization: `Bearer ${read(node, 'api.token').trim()}` }
      const text = await (await fetch(`${read(node, 'api').trim()}/metrics`, { headers })).text()
      for (const [name, { type }] of Object.entries(readSurface().metrics))
        expect(text).to.include(`# TYPE ${name} ${type}\n`)
    })
  })
