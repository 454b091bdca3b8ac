import { expect } from 'chai'
import type { LogStart } from '../../../../consensus/raft/index.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { Members, until } from './members.ts'

const bytes = (text: string) => new TextEncoder().encode(text)

describe('cell: a member whose log was put back from an older copy', () => {
  let members: Members
  let lost: number[]
  beforeEach(() => (lost = []))
  afterEach(() => members.stop())

  const put = (id: string) => members.leader()!.propose(id, bytes(`${id}:x`), 5000)
  const idOf = (wanted: unknown) => [...members.cells].find(([, cell]) => cell === wanted)![0]
  const copyOf = ({ entries, ...start }: LogStart): LogStart => ({ ...start, entries: [...entries] })

  /** Only the leader to which a member acknowledged entries knows of them, so no election may come in between. */
  const restore = (id: number, copy: LogStart) =>
    members.withoutTicks(async () => {
      await members.cells.get(id)!.stop()
      // As the transport says when a connection ends.
      members.leader()!.unreachable(id)
      members.logs.get(id)!.start = copy
      const events = { onFatal: (cause: unknown) => members.fatal.set(id, cause), onLost: () => lost.push(id) }
      return members.start(id, { events })
    })

  /** Stops a follower, takes it back to what it had before `writes` were acknowledged, and starts it again. */
  async function restoreFollower(writes: string[]): Promise<number> {
    const leader = await until(() => members.leader())
    await put('before')
    const id = [...members.cells.keys()].find((other) => other !== idOf(leader))!
    await until(() => members.machines.get(id)!.values.length === 1)
    const copy = copyOf(members.logs.get(id)!.start)
    for (const write of writes) await put(write)
    await until(() => members.machines.get(id)!.values.length === 1 + writes.length)
    await restore(id, copy)
    return id
  }

  for (const founders of [
    [1, 2],
    [1, 2, 3],
  ]) {
    it(`catches up in a cell of ${founders.length}, and says once what it has lost`, async () => {
      members = new Members(founders)
      await members.startAll()
      const id = await restoreFollower(['a', 'b', 'c'])
      const cell = members.cells.get(id)!
      await until(() => cell.status.leader !== 0 && lost.length > 0)
      expect(cell.hasLostEntries).to.equal(true)
      await put('after')
      await until(() => members.machines.get(id)!.values.length === 5)
      expect(members.machines.get(id)!.values).to.deep.equal(['before:x', 'a:x', 'b:x', 'c:x', 'after:x'])
      expect([cell.hasLostEntries, lost]).to.deep.equal([false, [id]])
      await cell.read(5000)
      expect(members.fatal.size).to.equal(0)
    })
  }

  inFull.it('has no vote for somebody who lacks what it lost', async () => {
    // Slow ones: where the machine is busy, another leader than the one that is meant would come.
    members = new Members([1, 2, 3], { tickMs: 20 })
    await members.startAll()
    const leader = await until(() => members.leader())
    const behind = [1, 2, 3].find((id) => id !== idOf(leader))!
    await put('all')
    await until(() => members.machines.get(behind)!.values.length === 1)
    members.cut.add(behind)
    const copies = new Map([...members.logs].map(([id, log]) => [id, copyOf(log.start)]))
    await put('two')
    const restored = [1, 2, 3].find((id) => id !== idOf(leader) && id !== behind)!
    const cell = await restore(restored, copies.get(restored)!)
    await until(() => lost.length > 0)
    // Only the leader has the last write now. Without it the two others are a majority, and must not go on.
    members.cut.add(idOf(leader)).delete(behind)
    await until(() => members.cells.get(behind)!.status.role === 'precandidate')
    await until(() => leader.status.role !== 'leader')
    expect([cell.status.role, cell.hasLostEntries]).to.deep.equal(['follower', true])
    members.cut.clear()
    await until(() => members.leader())
    await put('after')
    await until(() => [...members.machines.values()].every(({ values }) => values.length === 3))
    expect(members.machines.get(restored)!.values).to.deep.equal(['all:x', 'two:x', 'after:x'])
  })
})
