import { expect } from 'chai'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually } from '../../helpers/processes.ts'

describe('the open tickets of a cell', function () {
  this.timeout(300_000)
  let cell: RealCell
  const invite = (node: string, ...flags: string[]) =>
    cell.stage.json<any>(node, ['invite', '--role', 'light', ...flags])
  const listed = (node: string) => cell.stage.json<any>(node, ['invite', 'ls'])
  const join = (name: string, ticket: string, ...flags: string[]) =>
    cell.stage.kairos(name, ['join', ticket, '--name', name, '--profile', 'test', ...flags])

  before(async () => {
    cell = await RealCell.of(3, { invitation: ['--rights', 'issue'] })
  })
  after(() => cell?.close())

  it('are listed on every full node with their uses, and one node voids a ticket of another', async () => {
    const [leaked, single] = [await invite('a', '--uses', '3'), await invite('b')]
    expect((await join('early', leaked.ticket)).code).to.equal(0)
    const { tickets, gaps } = await listed('c')
    expect([tickets.map(({ id, issuer, usesLeft }) => [id, issuer, usesLeft]), gaps]).to.deep.equal([
      [
        [leaked.id, 'a', 2],
        [single.id, 'b', 1],
      ],
      [],
    ])
    const { stdout, stderr } = await cell.stage.kairos('c', ['invite', 'rm', leaked.id])
    expect([stdout, stderr.split('.')[0]]).to.deep.equal([
      `The ticket ${leaked.id} is void.\n`,
      'Joined with it: early',
    ])
    for (const at of cell.names)
      expect((await join('late', leaked.ticket, '--at', cell.address(at))).stderr).to.include('E_TICKET_VOID')
    expect((await join('second', single.ticket)).code).to.equal(0)
    expect((await listed('a')).tickets).to.deep.equal([])
    expect(await cell.stage.json('a', ['invite', 'rm', leaked.ticket])).to.include({ wasOpen: false })
  })

  it('are not known to a light node, which says where to ask', async () => {
    await cell.stage.run('early')
    const { code, stderr } = await cell.stage.kairos('early', ['invite', 'ls'])
    expect(code).not.to.equal(0)
    expect(stderr).to.match(/cannot know.*\n.*ask a full node/)
  })

  it('are logged as they are used, with the names of who joins and connects', async () => {
    await join('pi', (await invite('a')).ticket)
    const pi = await cell.stage.run('pi')
    const logged = (text: string) =>
      eventually(text, async () => (await cell.stage.did('b', ['log', 'tail', '--no-follow'])).includes(text))
    await logged('pi has joined the mesh')
    await logged('pi is connected')
    await pi.stop()
    await logged('pi is no longer connected')
  })

  it('may be incomplete while an issuer is off, whose ticket is then voided by its text', async () => {
    const { id, ticket } = await invite('c')
    await cell.end('c')
    await cell.leader()
    const { stdout, stderr } = await cell.stage.kairos('a', ['invite', 'ls', '-q'])
    expect([stdout, stderr]).to.deep.equal(['', 'The list may lack tickets of c, which does not answer.\n'])
    expect((await cell.stage.kairos('a', ['invite', 'rm', id])).stderr).to.match(
      /E_TICKET_UNKNOWN.*c may have made one/,
    )
    expect(await cell.stage.json('a', ['invite', 'rm', ticket])).to.include({ id, wasOpen: true })
    expect((await join('late', ticket, '--at', cell.address('b'))).stderr).to.include('E_TICKET_VOID')
    const failed = await cell.stage.kairos('a', ['peer', 'connect', cell.peerId('c')])
    expect(failed.stderr).to.match(/^error \w+: c was not reached/)
  })
})
