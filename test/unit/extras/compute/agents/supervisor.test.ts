import { mock } from 'node:test'
import { expect } from 'chai'
import { Draft } from '../../../../../consensus/cell-state/draft.ts'
import { agentRecords } from '../../../../../node/extras/compute/agents/records.ts'
import { Supervisor } from '../../../../../node/extras/compute/agents/supervisor.ts'
import { ALPHA_1, ALPHA_2 } from '../../../../helpers/cell/fake-cell.ts'
import { bytes, Replica } from '../../../consensus/cell-state/cell.ts'

/** Two members, of which the first has all four agents. */
function unevenTree() {
  const replica = new Replica()
  replica.configure({ voters: [1, 2] })
  for (const peerId of [ALPHA_1, ALPHA_2]) replica.run({ type: 'member-join', peerId, incarnation: bytes(1) })
  const draft = new Draft(replica.tree, 9, 1)
  draft.room = 4
  for (const name of 'abcd')
    agentRecords.set(draft, name, { code: 'c', settings: '{}', owner: ALPHA_1, generation: 1, born: 1, time: 1 })
  return draft.tree
}

describe('the leader that spreads agents', () => {
  afterEach(() => mock.restoreAll())

  /** Runs one round for each entry, ten seconds apart. @returns the agents that moved to the second member */
  async function movedAfter(isConnectedByRound, electedAtMs = 0, self = ALPHA_1) {
    let [now, isConnected] = [0, false]
    // A mock of a mock would outlast the test.
    mock.restoreAll()
    mock.method(performance, 'now', () => now)
    const moves = []
    const node = {
      membership: { self: { peerId: self } },
      network: { libp2p: { getConnections: () => (isConnected ? [{}] : []) }, status() {} },
    }
    const cell = { tree: unevenTree(), isLeader: true, submit: async (request) => moves.push(...(request.moves ?? [])) }
    const supervisor = new Supervisor(node, cell, {}, true)
    for (isConnected of isConnectedByRound) {
      cell.isLeader = now >= electedAtMs
      await supervisor.supervise()
      now += 10_000
    }
    return moves.map(([name, , owner]) => owner === ALPHA_2 && name)
  }

  it('gives a share to a member that returns before it would have counted as lost', async () => {
    expect(await movedAfter([false, true, true])).to.deep.equal(['d', 'c'])
  })

  it('still gives the share to a member that loses its connection while it settles', async () => {
    expect(await movedAfter([false, true, false, true, true])).to.deep.equal(['d', 'c'])
  })

  it('gives a share only to a member that returned shortly before the election', async () => {
    expect(await movedAfter([false, true, true], 20_000)).to.deep.equal(['d', 'c'])
    expect(await movedAfter([false, true, true, true, true, true], 50_000)).to.deep.equal([])
  })

  it('takes its own share if it is elected shortly after its return', async () => {
    expect(await movedAfter([true, true], 10_000, ALPHA_2)).to.deep.equal(['d', 'c'])
    expect(await movedAfter([true, true, true, true, true], 40_000, ALPHA_2)).to.deep.equal([])
  })

  it('leaves the agents where they are while no member returns', async () => {
    expect(await movedAfter([true, true, true])).to.deep.equal([])
  })
})
