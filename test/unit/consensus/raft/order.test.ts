import { expect } from 'chai'
import { until } from '../../../helpers/until.ts'
import { Members } from './members.ts'

describe('cell: the order of a member’s work', () => {
  it('has flushed every message before it writes or applies', async () => {
    const members = new Members([1, 2, 3])
    const late: string[] = []
    try {
      await members.startAll()
      for (const [id, log] of members.logs) {
        const machine = members.machines.get(id)!
        const [append, apply] = [log.append.bind(log), machine.apply.bind(machine)]
        log.append = (write) => (members.unflushed.has(id) && late.push('write'), append(write))
        machine.apply = (...turn) => (members.unflushed.has(id) && late.push('apply'), apply(...turn))
      }
      await until(() => members.leader() !== undefined)
      await members.withoutTicks(async () => {
        for (const id of 'abcde') await members.leader()!.propose(id, new TextEncoder().encode(`${id}:1`), 10_000)
      })
      expect(late).to.deep.equal([])
    } finally {
      await members.stop()
    }
  })
})
