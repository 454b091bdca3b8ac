import { expect } from 'chai'
import { writeFile } from 'node:fs/promises'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually } from '../../helpers/processes.ts'

describe('names of a cell of two', () => {
  let cell: RealCell
  const did = async (node: string, ...args: string[]): Promise<string> => (await cell.stage.did(node, args)).trim()
  const add = async (node: string, text: string): Promise<string> =>
    (await cell.stage.did(node, ['add', '--no-pin', '-Q', '-'], { input: text })).trim()

  before(async () => {
    cell = await RealCell.of(2)
  })
  after(() => cell.close())

  it('go to one of two nodes that set one at once, and the other is told what stands there', async () => {
    const cids = { a: await add('a', 'from a'), b: await add('b', 'from b') }
    const set = (node: 'a' | 'b') => cell.stage.kairos(node, ['name', 'set', 'race', cids[node], '--was', 'none'])
    const outcomes = await Promise.all([set('a'), set('b')])
    const winner = outcomes[0]!.code === 0 ? 'a' : 'b'
    const loser = outcomes.find(({ code }) => code !== 0)!
    expect(outcomes.map(({ code }) => code).sort()).to.deep.equal([0, 4])
    expect(loser.stderr).to.include(`race is ${cids[winner]}, set by ${winner} at `)
    for (const node of ['a', 'b']) expect(await did(node, 'name', 'get', 'race')).to.equal(cids[winner])
  })

  it('stand wherever a CID may, on each node', async () => {
    const site = cell.stage.path('index.html')
    await writeFile(site, 'hello')
    await did('a', 'name', 'set', 'site', await did('a', 'add', '--no-pin', '-Qw', site))
    expect(await did('b', 'cat', '@site/index.html')).to.equal('hello')
    expect(await did('b', 'ls', '@site')).to.include('index.html')
    expect(JSON.parse(await did('b', 'pin', 'add', '@site', '--json')).cid).to.equal(
      await did('a', 'name', 'get', 'site'),
    )
    await did('a', 'pin', 'add', await add('a', 'of a package'), '--name', '@scope/package')
    expect(await did('b', 'cat', '@scope/package'), 'a pin that is called so').to.equal('of a package')
    const { code, stderr } = await cell.stage.kairos('b', ['cat', '@sight/index.html'])
    expect(code).to.equal(4)
    expect(stderr).to.include('did you mean site?')
  })

  it('are followed by a pin', async () => {
    const pinned = async (): Promise<string[]> =>
      (await did('b', 'pin', 'ls', '--all', '-q')).split('\n').filter((cid) => [first, second].includes(cid))
    const [first, second] = [await add('a', 'model 1'), await add('a', 'model 2')]
    await did('a', 'name', 'set', 'model', first)
    await did('b', 'pin', 'add', '@model', '--follow', '--wait')
    expect(await pinned()).to.deep.equal([first])
    await did('a', 'name', 'set', 'model', second)
    await eventually('the pin has followed', async () => (await pinned()).join() === second)
    expect(await did('a', 'name', 'followed')).to.equal(`model: ${second} is kept`)
    expect(await did('a', 'pin', 'rm', '@model')).to.include('model is followed no more')
    await did('a', 'name', 'rm', 'model')
    expect(await pinned()).to.deep.equal([])
  })

  it('keep their claim when the owner ends another, until all claims are ended', async () => {
    const cid = await add('a', 'claimed twice')
    const expiry = async () => JSON.parse(await did('b', 'pin', 'ls', cid, '--json')).expires
    await did('a', 'pin', 'add', cid, '--for', '30d')
    await cell.stage.did('a', ['add', '-', '--pin'], { input: 'claimed twice' })
    expect(await expiry(), 'add --pin lifts the expiry').to.equal(null)
    await did('a', 'name', 'set', 'twice', cid)
    await did('b', 'pin', 'add', '@twice', '--follow')
    expect(await did('a', 'pin', 'rm', cid)).to.equal(`${cid} stays pinned: it is claimed by the name @twice`)
    await did('a', 'pin', 'add', cid, '--for', '1s')
    await eventually(
      'the claim of the owner has expired',
      async () => !(await did('b', 'pin', 'ls', cid)).includes('the owner'),
    )
    await did('a', 'name', 'rm', 'twice')
    expect(await did('a', 'pin', 'rm', cid, '--all-claims')).to.equal(`unpinned ${cid}`)
    expect(await did('a', 'name', 'followed')).not.to.include('twice')
  })

  it('survive a snapshot and a restart, and come into another cell with their past', async () => {
    await did('a', 'name', 'set', 'site', await add('a', 'second'))
    const historyAt = async (node) => {
      const { versions } = JSON.parse(await did(node, 'name', 'history', 'site', '--json'))
      return versions.map(({ number, cid, time, by, files }) => ({ number, cid, time, by, files }))
    }
    const history = await historyAt('a')
    expect(history).to.have.length(2)
    await did('a', 'cell', 'snapshot')
    for (const node of ['a', 'b']) await cell.end(node)
    for (const node of ['a', 'b']) await cell.run(node)
    await cell.leader()
    expect(await historyAt('b')).to.deep.equal(history)
    const file = cell.stage.path('state.jsonl')
    expect(await did('a', 'state', 'export', '-o', file)).to.match(/ and 2 names to /)

    await did('other', 'init', '--profile', 'test')
    await cell.stage.run('other')
    expect(await did('other', 'state', 'import', file, '--rmin', '1', '--allocations', '')).to.match(
      /^2 names imported$/m,
    )
    expect(await historyAt('other')).to.deep.equal(history)
  })
})
