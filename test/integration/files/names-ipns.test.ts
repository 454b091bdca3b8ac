import { expect } from 'chai'
import { readFile, stat, writeFile } from 'node:fs/promises'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'

const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }

describe('names that are published as IPNS names', () => {
  let mesh: Operators
  const did = async (node: string, ...args: string[]): Promise<string> => (await mesh.stage.did(node, args)).trim()
  const add = async (text: string): Promise<string> =>
    (await mesh.stage.did('alpha', ['add', '--no-pin', '-Q', '-'], { input: text })).trim()
  let ipns: string
  let first: string

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 300)
    for (const name of ['alpha', 'beta']) await mesh.run(name, SILENT)
    await mesh.reach(2, ['alpha', 'beta'])
    first = await add('first')
    await did('alpha', 'name', 'set', 'site', first, '--share', 'beta')
    ipns = await did('alpha', 'name', 'publish', 'site')
  })
  after(() => mesh.close())

  it('stand wherever a CID may, in other cells too', async () => {
    expect(ipns).to.match(/^\/ipns\/k51[0-9a-z]{59}$/)
    expect(await did('beta', 'cat', ipns)).to.equal('first')
    expect(await did('beta', 'name', 'get', ipns)).to.equal(first)
    expect(await did('alpha', 'name', 'ls')).to.include(ipns)
    expect(await did('alpha', 'cat', ipns)).to.equal('first')
  })

  it('are followed by names of other cells', async () => {
    expect(await did('beta', 'name', 'import', ipns, 'theirs')).to.include(first)
    const { stdout, stderr } = await mesh.stage.kairos('beta', ['name', 'get', 'theirs'])
    expect(stdout.trim()).to.equal(first)
    expect(stderr).to.include(`follows ${ipns}, last seen `)
    const second = await add('second')
    await did('alpha', 'name', 'set', 'site', second)
    await eventually('the record has changed by itself', async () => {
      await did('beta', 'name', 'import', ipns, 'theirs')
      return (await did('beta', 'name', 'get', 'theirs')) === second
    })
  })

  it('go out as a file, and come in as one', async () => {
    const file = mesh.stage.path('site.record')
    await did('alpha', 'name', 'record', 'site', '-o', file)
    expect((await readFile(file)).length).to.be.within(200, 600)
    expect(await did('beta', 'name', 'import', ipns, 'again', '--record', file)).to.include(ipns)
    await did('alpha', 'name', 'set', 'site', first)
    await eventually('a newer record is known', async () => (await did('beta', 'name', 'get', ipns)) === first)
    const older = await mesh.stage.kairos('beta', ['name', 'import', ipns, 'again', '--record', file])
    expect([older.code, older.stderr]).to.deep.equal([4, older.stderr])
    expect(older.stderr).to.include('E_IPNS_OLD')
    await writeFile(file, 'no record')
    const { code, stderr } = await mesh.stage.kairos('beta', ['name', 'import', ipns, 'again', '--record', file])
    expect([code, stderr]).to.deep.equal([3, stderr])
    expect(stderr).to.include('E_IPNS_RECORD')
  })
  it('take their key along, and are published no more when that is asked', async () => {
    const file = mesh.stage.path('site.key')
    await did('alpha', 'name', 'key', 'site', '-o', file)
    expect((await stat(file)).mode & 0o777).to.equal(0o600)
    await did('alpha', 'name', 'unpublish', 'site')
    expect(await did('alpha', 'name', 'ls')).not.to.include('/ipns/')
    await mesh.stage.did('beta', ['add', '--no-pin', '-Q', '-'], { input: 'first' })
    await did('beta', 'name', 'set', 'moved', first, '--share', 'mesh')
    expect(await did('beta', 'name', 'publish', 'moved', '--key', file)).to.equal(ipns)
    expect(await did('alpha', 'name', 'get', ipns)).to.equal(first)
  })
})
