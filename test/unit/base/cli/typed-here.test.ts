import { expect } from 'chai'
import { asTypedHere } from '../../../../node/base/cli/io.ts'
import { command, RECOVER, suggest } from '../../../../protocols/shared/advice.ts'

describe('advice for a node that was named with --path', () => {
  const io = { flags: { path: '/n' }, env: {} }
  const there = command('recover', [], { on: 'fellow' })

  it('has that path only in the commands for this node, also where one command is meant for two places', () => {
    expect(asTypedHere(io, suggest`run ${there} there, ${RECOVER} here, and ${there} there`)).to.equal(
      'run `kairos recover` there, `kairos --path /n recover` here, and `kairos recover` there',
    )
  })
})
