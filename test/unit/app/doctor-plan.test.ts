import { expect } from 'chai'
import { withPlan } from '../../../node/app/start/doctor-plan.ts'
import { bad, diagnosed, warning } from '../../../node/base/host/findings.ts'
import { command, phrase, suggest } from '../../../protocols/shared/advice.ts'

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

  it('keeps such a command while only the chain has stopped', async () => {
    const [, other] = await withPlan([diagnosed(bad('record quorum', 'no quorum', 'wait')), copies], diagnosis)
    expect(other).to.deep.equal(copies)
  })
})
