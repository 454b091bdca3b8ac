import { expect } from 'chai'
import { withPlan } from '../../../node/app/start/doctor-plan.ts'
import { bad, diagnosed, warning } from '../../../node/base/host/findings.ts'
import { command, onNodes, phrase, suggest } from '../../../protocols/shared/advice.ts'

describe('the report of doctor', () => {
  const plan = phrase('Start two.', command('run'))
  const diagnosis = async () => ({ advise: async () => plan })
  const copies = warning('copies', 'one copy', suggest`run ${command('invite')}, and see ${command('status')}`)

  it('offers no command that a cell without a leader would refuse', async () => {
    const [cell, other] = await withPlan([diagnosed(bad('cell', 'no leader', 'wait')), copies], diagnosis)
    expect(cell).to.deep.include({ remedy: plan.text, actions: plan.actions })
    expect(other.remedy).to.equal(`once the cell has a leader again, ${copies.remedy}`)
    expect(other).to.deep.include({ actions: [command('status')], stays: 'the cell has no leader' })
  })

  it('does not put off the start of a member until the cell has a leader', async () => {
    const start = command('run', [], onNodes('desk'))
    const short = bad('copies', 'no copy', suggest`${phrase('start desk', start)}, or run ${command('invite')}`)
    const [, other] = await withPlan([diagnosed(bad('cell', 'no leader', 'wait')), short], diagnosis)
    expect(other).to.deep.include({ remedy: 'start desk, and then run `kairos doctor` again', actions: [start] })
  })

  it('keeps such a command while only the chain has stopped', async () => {
    const [, other] = await withPlan([diagnosed(bad('chain quorum', 'no quorum', 'wait')), copies], diagnosis)
    expect(other).to.deep.equal(copies)
  })
})
