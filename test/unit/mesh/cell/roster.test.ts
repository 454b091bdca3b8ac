import { expect } from 'chai'
import { configurationOf, LEFT, memberOf, nextGeneration } from '../../../../consensus/cell-state/index.ts'
import { Removals } from '../../../../node/mesh/cell/members/removal.ts'
import { CellRoster } from '../../../../node/mesh/cell/members/roster.ts'
import { strictKeyFrom } from '../../../../protocols/admission/index.ts'
import { bytes, peer, Replica } from '../../consensus/cell-state/cell.ts'
import { identity } from '../../protocols/admission/fixtures.ts'

/** The leader of a cell that has left its other founder behind in a recovery. */
async function leader() {
  const [self, other] = (await Promise.all([identity(), identity()])).map(({ id }) => id)
  const replica = new Replica()
  for (const peerId of [self, other]) replica.run({ type: 'member-join', peerId, incarnation: bytes(1) })
  const { tree } = nextGeneration(replica.state, {
    by: self,
    cause: 'recover',
    time: 1,
    id: bytes(2),
    incarnation: bytes(3),
  })
  const proposed = []
  const submit = async ({ type }) => {
    proposed.push(type)
    if (type === 'roster-derive') throw new Error('it is not committed')
  }
  const founders = [self, other].map((peerId) => ({ peerId, name: peerId, role: 'full' }))
  const roster = new CellRoster({
    membership: {
      self: { peerId: self, cell: 'home' },
      genesis: { created: 0, operators: [{ cell: 'home', founders }] },
    },
    state: { tree, isLeader: true, leadership: { leader: 1 }, submit },
    log: { debug() {} },
  })
  return { roster, other, proposals: () => roster.tend().then(() => proposed.splice(0)) }
}

describe('the leader of a cell', () => {
  it('proposes the roster at once', async () => {
    expect(await (await leader()).proposals()).to.deep.equal(['roster-derive'])
  })

  it('repeats the revocations of its cell that only the chain still has', async () => {
    const { roster, other, proposals } = await leader()
    roster.recorded({ revoked: [{ cell: 'beta', subject: strictKeyFrom(other) }] })
    expect(await proposals()).to.not.include('certificate-revoke')
    roster.recorded({ revoked: [{ cell: 'home', subject: strictKeyFrom(other) }] })
    expect(await proposals()).to.include('certificate-revoke')
  })
})

describe('the removal of another member', () => {
  const [self, other] = ['a', 'b'].map(peer)
  function cellOfTwo(chain?) {
    const replica = new Replica()
    for (const peerId of [self, other]) replica.run({ type: 'member-join', peerId, incarnation: bytes(1) })
    replica.configure({ voters: [1] })
    replica.run({ type: 'member-promoted', raftId: 1 })
    const cell = { read() {}, configuration: configurationOf(replica.tree) }
    const removals = new Removals({
      membership: { self: { peerId: self }, member() {}, verifier: { listNewcomers: () => [] } },
      chain: () => chain,
      roster: { entry: () => ({ status: 'active' }), start() {} },
      tree: () => replica.tree,
      running: () => ({ cell, commands: { submit: (request) => replica.run(request) } }),
      reaches: () => true,
      guard: async () => ({ clear: async () => ({ givenUp: [], cancel() {} }) }),
    })
    return { replica, removals }
  }

  it('keeps a member whose replacement is cancelled while the chain releases it', async () => {
    let isCancelled = false
    const { replica, removals } = cellOfTwo({ state: {}, release: async () => (isCancelled = true) })
    const confirm = async () => {
      if (isCancelled) throw new Error('the replacement has ended')
    }
    const error = await removals.remove(other, 'replaced', 'replaced', { confirm, settle() {} }).catch((cause) => cause)
    expect(error.message).to.equal('the replacement has ended')
    expect(memberOf(replica.tree, other).status).not.to.equal('removed')
  })

  it('never counts as a departure, which would pass on its rights', async () => {
    const { replica, removals } = cellOfTwo()
    await removals.remove(other, LEFT, 'removed', {})
    expect(memberOf(replica.tree, other)).to.include({ status: 'removed', reason: 'removed (left)' })
  })
})
