import { expect } from 'chai'
import { asUnknown, good } from '../../../../node/base/host/findings.ts'
import { isProblem } from '../../../../node/ops/status/health.ts'
import { describeAlert, describeSilence } from '../../../../node/ops/status/incidents.ts'

describe('an alert among the problems of a node', () => {
  const alert = { id: 'chain-quorum', text: 'chain quorum: desk is not connected', action: 'start it' }
  const well = good('chain quorum', 'no validator is known to be offline')

  it('says that its cause has passed once its check is well again', () => {
    const told = describeAlert(alert, [well])
    expect(told.message).to.match(/^its cause has passed/)
    expect(isProblem(told)).to.equal(true)
  })

  it('does not deny the quorum of a cell that has a leader again', () => {
    const lost = { id: 'no-quorum', text: 'the cell has no quorum', action: 'start the other voters' }
    expect(describeAlert(lost, [good('cell', 'led by desk')]).message).to.match(/^its cause has passed/)
    expect(describeAlert(lost, [well]).message).to.equal(lost.text)
  })

  it('does not call a member absent that is connected again', () => {
    const down = { id: 'member-down/desk', text: 'the member desk is not connected', action: 'start it' }
    expect(describeAlert(down, [], ['bay', 'desk']).message).to.match(/^its cause has passed/)
    expect(describeAlert(down, [], ['bay']).message).to.equal(down.text)
  })

  it('keeps its text while no check knows better', () => {
    for (const findings of [[], [asUnknown(well)], [good('chain', 'at epoch 5')]])
      expect(describeAlert(alert, findings)).to.include({ message: alert.text, remedy: alert.action })
  })
})

describe('a node without a seat', () => {
  it('is not well while a voter of its own cell is silent', () => {
    const rows = [
      { name: 'desk', cell: 'home', state: 'in-step' },
      { name: 'far', cell: 'other', state: 'silent' },
      { name: 'nas', cell: 'home', state: 'silent' },
    ]
    const told = (nodes) => describeSilence({ self: { cell: 'home' }, nodes } as never).filter(isProblem)
    expect(told(rows.slice(0, 2))).to.deep.equal([])
    expect(told(rows)[0].message).to.match(/does not hear nas, and cannot know/)
  })
})
