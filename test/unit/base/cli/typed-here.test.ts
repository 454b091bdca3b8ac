import { expect } from 'chai'
import { asTypedHere } from '../../../../node/base/cli/io.ts'
import { readLine } from '../../../../node/ops/recover/line.ts'
import { command, hintOf, RECOVER, suggest } from '../../../../protocols/shared/advice.ts'

describe('advice for a node that was named with --path', () => {
  const io = { flags: { path: '/n' }, env: {} }
  const there = command('recover', [], { on: 'fellow' })

  it('has that path only in the commands for this node, also where one command is meant for two places', () => {
    expect(asTypedHere(io, suggest`run ${there} there, ${RECOVER} here, and ${there} there`)).to.equal(
      'run `kairos recover` there, `kairos --path /n recover` here, and `kairos recover` there',
    )
  })

  it('has no path in the command that prints the line of another operator', async () => {
    const error = await Promise.try(readLine, 'mesh', 'half a line').catch((error) => error)
    expect(asTypedHere(io, hintOf(error)!)).to.include('`kairos recover` prints there')
  })
})
