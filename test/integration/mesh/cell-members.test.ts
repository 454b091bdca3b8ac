import { expect } from 'chai'
import { RealCell } from '../../helpers/cell/cell.ts'
import { CellClients } from '../../helpers/cell/cell-clients.ts'
import { eventually } from '../../helpers/processes.ts'

describe('the members of a cell of real nodes', () => {
  let cell: RealCell
  beforeEach(async () => {
    cell = await RealCell.open()
  })
  afterEach(() => cell.close())

  it('a cell grows from one to three and shrinks back to one while it serves; a leader that leaves hands over', async () => {
    await cell.found('a')
    const clients = new CellClients(cell)
    clients.start(3)
    await cell.join('b', 'a')
    await cell.voters(2)
    await cell.join('c', 'a')
    await cell.voters(3)
    expect((await cell.members('c')).map(({ name, counts }) => [name, counts])).to.have.deep.members([
      ['a', 'voter'],
      ['b', 'voter'],
      ['c', 'voter'],
    ])
    if ((await cell.leader()) !== 'b') await cell.post('a', 'cell/transfer', { peer: cell.peerId('b') })
    expect(await cell.leader()).to.equal('b')
    await cell.stage.did('b', ['leave', '--yes'])
    const others = ['a', 'c'].map((name) => cell.peerId(name))
    await eventually('one of the others leads', async () => others.includes((await cell.status('a')).leader ?? ''))
    expect((await cell.gone('b')).code).to.equal(0)
    await cell.voters(2)
    await cell.post('a', 'members/rm', { peer: cell.peerId('c'), reason: 'test' })
    await eventually('one voter', async () => (await cell.status('a')).voters.length === 1)
    expect((await cell.setLabel('a', 'a', 'after', 'all')).ok).to.equal(true)
    await clients.stop()
    expect(clients.verdict).to.deep.equal({ ok: true })
    expect(clients.answered.sets).to.be.greaterThan(10)
    expect(await cell.labels('a', 'a')).to.include({ after: 'all' })
  })

  it('a command that names a new node waits until the node has joined, and refuses one that does not start', async () => {
    const { stage } = cell
    const env = { KAIROS_API_PORT: '0' }
    await cell.found('a')
    const ticket = await stage.did('a', ['invite', '-q'])
    await stage.did('b', ['join', ticket.trim(), '--name', 'b', '--listen', '/ip4/127.0.0.1/tcp/0'], { env })
    const label = () => stage.kairos('a', ['member', 'label', 'b', 'rack=r1'])
    expect((await label()).stderr).to.include('a new node is listed once it has run')
    await stage.run('b', env)
    const { code, stderr } = await label()
    expect(code, stderr).to.equal(0)
    expect((await cell.members('a')).find(({ name }) => name === 'b').labels).to.deep.equal({ rack: 'r1' })
  })

  it('those who came in through the same one know each other: without it they are a majority that serves', async () => {
    for (const name of ['a', 'b', 'c']) await (name === 'a' ? cell.found(name) : cell.join(name, 'a'))
    await cell.voters(3)
    await cell.acquainted()
    await cell.end('a')
    await cell.leader()
    expect((await cell.setLabel('b', 'a', 'still', 'served')).ok).to.equal(true)
    expect(await cell.labels('c', 'a')).to.deep.equal({ still: 'served' })
  })

  it('two shrink to one by the leaving of either, leader or follower', async () => {
    await cell.found('a')
    for (const who of ['follower', 'leader']) {
      const name = `second-${who}`
      await cell.join(name, cell.running[0]!)
      await cell.voters(2)
      const leader = await cell.leader()
      const leaver = who === 'leader' ? leader : cell.running.find((other) => other !== leader)!
      const stays = cell.running.find((other) => other !== leaver)!
      await cell.stage.did(leaver, ['leave', '--yes'])
      await cell.gone(leaver)
      await cell.voters(1)
      expect((await cell.setLabel(stays, stays, 'alone', who)).ok, `${stays} after ${leaver} left`).to.equal(true)
    }
  })
})
