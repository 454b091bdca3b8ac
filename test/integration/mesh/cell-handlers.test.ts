import { expect } from 'chai'
import type { CellDocument, CellMemberRow, Finding, StatusDocument } from '../../../node/app/start/operations.ts'
import type { NodeHere } from '../../helpers/here.ts'
import { document, eventually, Stage } from '../../helpers/processes.ts'

const FULL = ['one', 'two', 'three']
const ANY_PORT = { KAIROS_API_PORT: '0' }

describe('the cell on the command line, with real nodes', () => {
  let stage: Stage
  const running = new Map<string, NodeHere>()

  const start = async (name: string) => void running.set(name, await stage.run(name, ANY_PORT))
  const cellOf = (name: string) => document<CellDocument>(stage.path(name), 'cell')
  const membersOf = async (name: string, ...flags: string[]) =>
    (await stage.json<{ members: CellMemberRow[] }>(name, ['members', ...flags])).members
  const enter = async (name: string, role: string) => {
    const ticket = (await stage.did('one', ['invite', '--role', role, '--allow', 'all', '-q'])).trim()
    await stage.did(name, ['join', ticket, '--name', name, '--profile', 'test'])
    await start(name)
  }
  const voting = (...names: string[]) =>
    Promise.all(
      names.map((name) =>
        eventually(`${name} sees ${names.length} voters and a leader`, async () => {
          const cell = await cellOf(name)
          return cell !== undefined && cell.leader !== null && cell.voters.length === names.length && cell
        }),
      ),
    )
  const refused = async (name: string, args: string[]) => {
    const { code, stdout, stderr } = await stage.kairos(name, [...args, '--json'])
    const { error } = JSON.parse(stderr) as { error: { code: string; message: string; hint?: string } }
    return { exit: code, stdout, ...error }
  }

  before(async function () {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await start('one')
    for (const name of ['two', 'three']) await enter(name, 'full')
    await enter('light', 'light')
    await voting(...FULL)
  })
  after(() => stage.close())

  it('lists the same three voters on each node, names the leader in status, and is well', async () => {
    for (const name of FULL) {
      const members = await eventually(`${name} knows all names`, async () => {
        const rows = await membersOf(name)
        return rows.every((row) => row.name !== '' && row.status === 'voter') && rows
      })
      expect(members.map((row) => row.name)).to.have.members(FULL)
      expect(members.filter(({ isSelf }) => isSelf).map((row) => row.name)).to.deep.equal([name])
      const cells = await eventually('it has learnt the names itself', async () => {
        const status = await stage.json<StatusDocument>(name, ['status'])
        return status.cells[0]?.voters.every((voter) => FULL.includes(voter)) && status.cells
      })
      const leader = members.find(({ isLeader }) => isLeader)?.name
      expect(cells).to.have.length(1)
      expect(cells[0]).to.include({ name: 'home', leader, hasQuorum: true, problem: null })
      expect(cells[0]?.voters).to.have.members(FULL)
    }
    expect(await stage.did('two', ['members'])).to.match(/^PEER +NAME +RAFT ID .*LABELS$/m)
    expect(await stage.did('two', ['status', '-l'])).to.match(/^cell: +home, \w+, led by \w+ \(3 voters; term \d+/m)
    expect(await stage.did('two', ['cell', 'status'])).to.match(/^voters: +\w+, \w+, \w+$/m)
  })

  it('sets a label by name on one node, shows it on another, and drops it', async () => {
    await stage.did('three', ['members', 'label', 'two', 'rack=r12'])
    const labels = async () => (await membersOf('one')).find(({ name }) => name === 'two')?.labels
    expect(await labels()).to.deep.equal({ rack: 'r12' })
    await stage.did('two', ['members', 'label', 'two', 'rack='])
    expect(await labels()).to.deep.equal({})
    expect(await refused('one', ['members', 'label', 'two', 'rack'])).to.include({ exit: 128, code: 'E_USAGE' })
    expect(await refused('one', ['members', 'label', 'two', 'Rack=1'])).to.include({ exit: 3, code: 'E_PARAMETER' })
  })

  it('takes a snapshot when asked, and hands leadership to the member that is named', async () => {
    const applied = (await cellOf('one'))!.appliedIndex
    await stage.did('one', ['cell', 'snapshot'])
    await eventually('it is durable', async () => (await cellOf('one'))!.snapshotIndex >= applied)
    const leader = (await membersOf('one')).find(({ isLeader }) => isLeader)!.name
    const next = FULL.find((name) => name !== leader)!
    expect((await stage.kairos(leader, ['cell', 'transfer', leader])).stderr).to.include('is the leader already')
    expect(await stage.did(leader, ['cell', 'transfer', next])).to.equal(`${next} leads\n`)
    for (const name of FULL) {
      await eventually(`${name} sees ${next} lead`, async () => {
        const cell = await cellOf(name)
        return cell?.leader != null && cell.names[cell.leader] === next
      })
    }
    expect(await refused(next, ['cell', 'transfer', 'nobody'])).to.include({ exit: 4, code: 'E_MEMBER_UNKNOWN' })
  })

  it('on a light node refuses with the names of those to ask', async () => {
    for (const args of [
      ['cell', 'status'],
      ['peers', 'rm', 'two'],
    ]) {
      const error = await refused('light', args)
      expect(error).to.include({ exit: 4, code: 'E_NOT_IN_ROLE', stdout: '' })
      expect(error.hint).to.match(/^ask .*\bone\b/)
    }
    expect((await refused('light', ['leave', '--yes'])).hint).to.include('kairos member rm light')
    expect((await stage.json<StatusDocument>('light', ['status'])).cells).to.deep.equal([])
    expect(await stage.did('light', ['recover'])).to.include('To recover the cell, run this command on a full node')
  })

  it('revokes a node that is no member of the cell: it is hung up on and can no longer connect', async () => {
    const light = (await document<{ peerId: string }>(stage.path('light'), 'id'))!.peerId
    await eventually('two has met it', async () => {
      const list = await document<{ peers: { peerId: string }[] }>(stage.path('two'), 'peers')
      return list?.peers.some(({ peerId }) => peerId === light)
    })
    const removal = await stage.json<object>('two', ['peers', 'rm', light, '--reason', 'stolen'])
    expect(removal).to.include({ peerId: light, reason: 'stolen' })
    for (const name of FULL)
      await eventually(`${name} has hung up on it`, async () => {
        const list = await document<{ peers: { peerId: string; connected: boolean }[] }>(stage.path(name), 'peers')
        return list !== undefined && !list.peers.some(({ peerId, connected }) => peerId === light && connected)
      })
    const again = await stage.kairos('light', ['peers', 'connect', await addressOf('one'), '--json'])
    expect(again.code).to.not.equal(0)
  })

  it('without a quorum says so with 5 and one code, still reads stale, and recovers', async () => {
    for (const name of ['two', 'three']) await running.get(name)!.stop()
    const asked = [['members'], ['members', 'rm', 'three'], ['members', 'label', 'two', 'a=b']]
    const [read, removal, write] = await Promise.all(asked.map((args) => refused('one', args)))
    for (const error of [read, removal]) expect(error).to.include({ exit: 5, code: 'E_NO_QUORUM', stdout: '' })
    expect(write!.exit, write!.message).to.equal(5)
    expect(write!.code).to.be.oneOf(['E_NO_QUORUM', 'E_OUTCOME_UNKNOWN'])
    expect((await membersOf('one', '--stale')).map(({ name }) => name)).to.have.members(FULL)
    await eventually('it no longer believes in a leader', async () => (await cellOf('one'))?.leader === null)
    for (const verb of [['status'], ['cell', 'status'], ['doctor']]) {
      expect((await stage.kairos('one', verb)).code, verb.join(' ')).to.equal(5)
    }
    const { findings } = JSON.parse((await stage.kairos('one', ['doctor', '--json'])).stdout) as { findings: Finding[] }
    const found = findings.find(({ check }) => check === 'cell')!
    expect(found).to.include({ ok: false, isDiagnosed: true })
    expect(found.message).to.match(/^cell home has no leader, because .* connected to (two, three|three, two)$/)
    const giveUp = found.actions!.find(({ args }) => args[0] === '--lost')!
    expect(giveUp).to.include({ verb: 'recover', on: 'here', if: 'lost' })
    expect(giveUp.args).to.have.members(['--lost', 'two', 'three'])
    expect(found.remedy).to.include(`If they are lost for good, run \`kairos recover ${giveUp.args.join(' ')}\``)
    await start('two')
    expect(Object.values((await cellOf('two'))!.names), 'a member that is away has its name').to.include('three')
    await start('three')
    await voting(...FULL)
    expect(await membersOf('one')).to.have.length(3)
  })

  it('keeps a voter without which the cell would have no quorum while another is away', async () => {
    await running.get('three')!.stop()
    for (const name of ['one', 'two'])
      await eventually(`${name} has a quorum`, async () => (await stage.kairos(name, ['members'])).code === 0)
    const refusals = await Promise.all([
      refused('one', ['member', 'rm', 'two']),
      refused('one', ['member', 'sleeps', 'two']),
      refused('two', ['leave', '--yes', '--no-drain']),
      refused('two', ['leave', '--yes']),
    ])
    const message = 'the cell would have no quorum without the vote of two, because this node does not reach three'
    for (const refusal of refusals) expect(refusal).to.include({ exit: 4, code: 'E_MEMBER_NEEDED', message })
    expect(await membersOf('one')).to.have.length(3)
    await start('three')
    await voting(...FULL)
  })

  it('leaves only when that is meant; the others go on without its vote', async () => {
    expect(await refused('three', ['leave'])).to.include({
      exit: 128,
      code: 'E_USAGE',
      hint: 'run it again with --yes to confirm',
    })
    expect(await stage.did('three', ['leave', '--yes'])).to.equal('left cell home, stopped\n')
    expect((await running.get('three')!.end).code).to.equal(0)
    await voting('one', 'two')
    const doctor = await stage.did('one', ['doctor', '--all'])
    expect(doctor).to.match(/^note {2}cell voters: 2 voters: .*\n +invite a third full node, or .*member sleeps/m)
  })

  it('removes a member by its name, which stops being one; the last cannot go', async () => {
    const lines = await stage.did('one', ['members', 'rm', 'two', '--reason', 'sold'])
    expect(lines).to.match(/^removed two \(12D3KooW\w+\); its key can no longer connect\n$/)
    await voting('one')
    expect((await membersOf('one')).map(({ name }) => name)).to.deep.equal(['one'])
    for (const flags of [[], ['--no-drain']]) {
      const refusal = await refused('one', ['leave', '--yes', ...flags])
      expect(refusal).to.include({ exit: 4, code: 'E_MEMBER_LAST' })
      expect(refusal.hint).to.include('kairos invite --role full')
    }
    expect((await stage.kairos('one', ['status'])).code).to.equal(0)
  })

  const addressOf = async (name: string) =>
    (await document<{ addresses: string[] }>(stage.path(name), 'id'))!.addresses[0]!
})
