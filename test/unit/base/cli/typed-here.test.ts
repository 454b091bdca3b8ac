import { expect } from 'chai'
import { asTypedHere, forThisNode } from '../../../../node/base/cli/io.ts'
import { command, RECOVER, suggest } from '../../../../protocols/shared/advice.ts'

describe('advice for a node that was named with --path', () => {
  const io = { flags: { path: '/n' }, env: {} }
  const there = command('recover', [], { on: 'fellow' })

  it('has that path only in the commands for this node, also where one command is meant for two places', () => {
    expect(asTypedHere(io, suggest`run ${there} there, ${RECOVER} here, and ${there} there`)).to.equal(
      'run `kairos recover` there, `kairos --path /n recover` here, and `kairos recover` there',
    )
  })

  for (const text of [
    'ask its operator to run `kairos host allow b --space SIZE`',
    'another operator must first run `kairos signal set a --share b`',
    'ask the other operator for the whole line that `kairos recover` prints there',
    'run `kairos update trust root.json` there, and apply the release again',
    'run `kairos pin add CID` on a full node',
  ])
    it(`has no path in "${text}"`, () => {
      expect(forThisNode(io, text)).to.equal(text)
    })

  for (const text of [
    'start it, or ask its operator to; `kairos peers` shows why',
    'ask the operator of b to share it, or stop following it: `kairos pin rm @a`',
    'ask the operator for a new token: `kairos token create`',
    'run `kairos doctor` on this node',
    'run kairos doctor',
  ])
    it(`has the path in "${text}"`, () => {
      expect(forThisNode(io, text)).to.equal(text.replace('kairos', 'kairos --path /n'))
    })
})
