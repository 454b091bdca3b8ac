import { expect } from 'chai'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { Departures, nextChanges } from '../../../../consensus/raft/reconcile.ts'
import { COMMANDS } from '../../../helpers/cell/agreed-commands.ts'
import { Commands } from '../../../../node/mesh/cell/commands.ts'
import { voterLimitOf, voterLimitSet } from '../../../../node/mesh/cell/members/voter-limit.ts'
import { cellOf } from '../../consensus/cell-state/pins.ts'

function changes(
  voters: number[],
  learners: number[],
  { removed = [], behind = [], asleep = [], away = [] }: Record<string, number[]> = {},
) {
  const ids = [...voters, ...learners]
  const desired = ids.map((id) => ({
    id,
    isRemoved: removed.includes(id),
    isLearner: asleep.includes(id),
    maxVoters: 5,
  }))
  const progress = ids.map((id) => ({ id, active: !away.includes(id), match: behind.includes(id) ? 1 : 1000 }))
  const status: any = { role: 'leader', lastIndex: 1000, progress }
  const configuration = { voters, learners, votersOutgoing: [], learnersNext: [] }
  return nextChanges(desired, configuration, status).map(({ kind, id }) => `${kind} ${id}`)
}

describe('cell: the limit on voters', () => {
  it('promotes only as many learners as there is room for', () => {
    expect(changes([1, 2, 3], [4, 5, 6, 7])).to.eql(['voter 4', 'voter 5'])
  })

  it('lets existing voters above the limit keep their votes', () => {
    expect(changes([1, 2, 3, 4, 5, 6, 7], [8])).to.eql([])
  })

  it('gives the place of a removed voter to a learner that has caught up', () => {
    expect(changes([1, 2, 3, 4, 5], [6, 7, 8], { removed: [2], behind: [6] })).to.eql(['learner 2', 'voter 7'])
  })

  it('takes the vote of a member that sleeps, and never promotes one', () => {
    expect(changes([1, 2], [3], { asleep: [2, 3] })).to.eql(['learner 2'])
    expect(changes([1, 2, 3, 4, 5], [6, 7], { asleep: [2, 6] })).to.eql(['learner 2', 'voter 7'])
  })

  it('takes no vote without which the voters that answer would have no quorum', () => {
    expect(changes([1, 2, 3], [], { removed: [2], away: [3] })).to.eql([])
    expect(changes([1, 2, 3], [4], { asleep: [2], removed: [4], away: [3] })).to.eql(['remove 4'])
    expect(changes([1, 2, 3], [], { removed: [2, 3], away: [3] })).to.eql(['learner 2', 'learner 3'])
    expect(changes([1, 2, 3], [4], { removed: [2], away: [3] })).to.eql(['learner 2', 'voter 4'])
  })

  it('counts a voter that seems active only when it has acknowledged the departure', () => {
    const departures = new Departures()
    const configuration = { voters: [1, 2, 3], learners: [], votersOutgoing: [], learnersNext: [] }
    const at = (commit: number, third: number, isRemoved: boolean) => {
      const desired = [1, 2, 3].map((id) => ({ id, isRemoved: isRemoved && id === 2 }))
      const progress = [commit, commit, third].map((match, index) => ({ id: index + 1, active: true, match }))
      const status: any = { role: 'leader', term: 1, commit, lastIndex: commit, progress }
      return nextChanges(desired, configuration, status, departures.since(desired, configuration, status))
    }
    expect(at(10, 10, false)).to.eql([])
    expect(at(11, 10, true)).to.eql([])
    expect(at(500, 11, true)).to.eql([{ kind: 'learner', id: 2 }])
  })

  it('does not replace the operator’s limit with the default', async () => {
    const replica = Object.assign(cellOf('A'), { table: COMMANDS })
    const cell: any = { applied: 0, read: async () => {}, propose: async (_id, command) => replica.apply(command) }
    const commands = new Commands(cell, () => {}, COMMANDS, { require: async () => {} })
    await commands.submit(requestOf(voterLimitSet, { most: 7, isDefault: false }))
    await commands.submit(requestOf(voterLimitSet, { most: 5, isDefault: true }))
    expect(voterLimitOf(replica.tree)).to.equal(7)
  })
})
