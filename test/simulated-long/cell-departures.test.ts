import { expect } from 'chai'
import { RealCell } from '../helpers/cell/cell.ts'
import { eventually } from '../helpers/processes.ts'

describe('the removal of a voter while another has just frozen', () => {
  let cell: RealCell
  afterEach(() => cell.close())

  it('is held back without stopping the cell, and ends when the command is repeated', async function () {
    this.timeout(300_000)
    cell = await RealCell.of(3, { apart: true })
    const leader = await cell.leader()
    // The founder is the validator, and its removal would wait for the chain first.
    const [frozen, healthy] = cell.names.filter((name) => name !== leader).sort() as [string, string]
    process.kill(cell.pid(frozen), 'SIGSTOP')
    try {
      const { stderr } = await cell.stage.kairos(leader, ['member', 'rm', healthy])
      expect(stderr).to.include(`${healthy} still votes and can connect`)
      await cell.stage.did(leader, ['kv', 'set', 'key', 'value'])
      const { voters, absent } = await cell.status(leader)
      expect(voters).to.have.members(cell.names.map((name) => cell.peerId(name)))
      expect(absent).not.to.include(cell.peerId(healthy))
    } finally {
      process.kill(cell.pid(frozen), 'SIGCONT')
    }
    await eventually('it is back', async () => (await cell.stage.kairos(frozen, ['members'])).code === 0)
    await cell.stage.did(leader, ['member', 'rm', healthy])
    expect((await cell.status(leader)).voters).to.have.members([leader, frozen].map((name) => cell.peerId(name)))
  })
})

describe('a departure that the chain cannot follow in time', () => {
  let cell: RealCell
  afterEach(() => cell.close())

  it('is refused, and the node stays a voter', async function () {
    this.timeout(300_000)
    cell = await RealCell.open()
    await cell.found('old')
    await cell.stage.did('old', ['validator', 'move', 'policy', 'epochMs=60000', 'idleEpochMs=60000'])
    await cell.join('new', 'old')
    await cell.voters(2)
    const { code, stderr } = await cell.stage.kairos('old', ['leave', '--yes'])
    expect(stderr).to.include('the chain still needs the signature or the vote of this node')
    expect(code).to.equal(7)
    const removal = await cell.stage.kairos('new', ['member', 'rm', 'old'])
    expect(removal.stderr).to.include('the chain still needs the signature or the vote of old')
    await cell.stage.did('old', ['kv', 'set', 'key', 'value'])
    expect((await cell.status('new')).voters).to.have.length(2)
  })
})
