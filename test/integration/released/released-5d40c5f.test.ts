import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { eventually, Stage } from '../../helpers/processes.ts'
import { storeOf } from '../../helpers/releases.ts'

const release = '5d40c5f'

/** `contents.txt` in the archive says what the release put into the stores. */
describe(`what release ${release} stored`, () => {
  let stage
  let contents
  const pinned = async (node, ...flags) =>
    (await stage.json(node, ['pin', 'ls', '--features', ...flags])).pins.map(({ cid }) => cid).toSorted()

  before(async () => {
    stage = await Stage.open()
    execFileSync('tar', ['xzf', storeOf(release), '-C', stage.path()])
    const lines = readFileSync(stage.path('contents.txt'), 'utf8').trim().split('\n')
    contents = Object.fromEntries(lines.filter((line) => !line.startsWith('#')).map((line) => line.split(/ +/, 2)))
    await stage.run('one')
  })
  after(() => stage.close())

  it('opens with every pin, and its content is whole', async () => {
    const cids = await pinned('one')
    expect(cids).to.include.members(['hello', 'album', 'large', 'site-3', 'glyph-2'].map((key) => contents[key]))
    for (const cid of cids) await stage.did('one', ['pin', 'verify', cid])
    expect(await stage.did('one', ['cat', contents.hello])).to.include('hello from 5d40c5f')
    expect(await stage.did('one', ['cat', `${contents.album}/inner/b.txt`])).to.include('second')
    await stage.did('one', ['get', contents.large, '-o', stage.path('large')])
    const digest = createHash('sha256')
      .update(readFileSync(stage.path('large')))
      .digest('hex')
    expect(digest).to.equal(contents['large-sha256'])
  })

  it('knows the version of its name that is still pinned, and its glyph', async () => {
    const history = await stage.did('one', ['name', 'history', 'site', '--json'])
    expect(JSON.parse(history).versions.map(({ cid }) => cid)).to.deep.equal([contents['site-3']])
    expect(await stage.did('one', ['name', 'ls', '--json'])).to.include(contents.ipns)
    expect(await stage.did('one', ['glyph', 'ls', '--json'])).to.include(contents['glyph-2'])
  })

  it('goes on following the name', async () => {
    const cid = (await stage.did('one', ['add', '-Q', '-'], { input: 'site, version 4' })).trim()
    await stage.did('one', ['name', 'set', 'site', cid])
    await eventually('the pin has moved to the new version', async () => {
      const cids = await pinned('one')
      return cids.includes(cid) && !cids.includes(contents['site-3'])
    })
  })

  it('continues its chain and its journal', async () => {
    await eventually('there is a new epoch', async () => {
      return (await stage.json('one', ['status'])).chain.height > Number(contents.height) + 1
    })
    const [height, cid] = contents.epoch.split(':')
    expect(await stage.did('one', ['epoch', 'show', height, '--json'])).to.include(cid)
    await stage.did('one', ['journal', 'verify', 'one'])
  })

  it('verifies the proofs that it exported', async () => {
    const trust = ['--checkpoint', contents.epoch]
    await stage.did('one', ['epoch', 'verify', stage.path('epoch.kairos'), ...trust])
    const name = await stage.did('one', ['name', 'verify', stage.path('site.proof'), ...trust])
    expect(name).to.include(contents['site-2'])
    await stage.did('one', ['journal', 'verify', stage.path('entry.tlog-proof')])
    const fixed = [stage.path('fixed.tlog-proof'), '--epoch', stage.path('fixed.kairos')]
    await stage.did('one', ['journal', 'verify', ...fixed, ...trust])
  })

  it('takes the state that it exported', async () => {
    await stage.did('one', ['pin', 'rm', contents.hello])
    await stage.did('one', ['state', 'import', stage.path('state.jsonl')])
    expect(await pinned('one')).to.include(contents.hello)
  })

  it('lets its witness go on, with the pin that it keeps itself', async () => {
    const { addresses } = await stage.json('one', ['id'])
    await stage.run('eye', { KAIROS_NETWORK_BOOTSTRAP: addresses.join(',') })
    await eventually('the witness follows the chain', async () => {
      return (await stage.json('eye', ['status'])).chain.height > Number(contents.height) + 1
    })
    expect(await pinned('eye')).to.deep.equal([contents.own])
    await stage.did('eye', ['journal', 'verify', 'one'])
  })
})
