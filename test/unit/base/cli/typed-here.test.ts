import { expect } from 'chai'
import { forThisNode } from '../../../../node/base/cli/io.ts'
import { readLine } from '../../../../node/ops/recover/line.ts'
import {
  command,
  elsewhere,
  fromElsewhere,
  hintOf,
  kairos,
  quoted,
  RECOVER,
  suggest,
} from '../../../../protocols/shared/advice.ts'

describe('advice for a node that was named with --path', () => {
  const io = { flags: { path: '/n' }, env: {} }
  const there = command('recover', [], { on: 'fellow' })

  it('has that path only in the commands for this node, also where one command is meant for two places', () => {
    expect(forThisNode(io, suggest`run ${there} there, ${RECOVER} here, and ${there} there`)).to.equal(
      'run `kairos recover` there, `kairos --path /n recover` here, and `kairos recover` there',
    )
  })

  it('tells the two kinds apart in any quotes, and by whole commands', () => {
    const theirs = suggest`${elsewhere('invite')} or ${quoted(elsewhere('id'), '"')}`
    const own = [kairos('invite ls'), kairos('peers', '"'), kairos('up', ''), kairos('help pin')].join(', ')
    expect(forThisNode(io, suggest`${theirs}; ${own}`)).to.equal(
      '`kairos invite` or "kairos id"; `kairos --path /n invite ls`, "kairos --path /n peers", kairos --path /n up, `kairos help pin`',
    )
  })

  it('has no path in a sentence that another machine has sent', () => {
    const text = 'ask its operator to run `kairos host allow beta --space SIZE` or "kairos share confirm"'
    const advice = fromElsewhere(text, { on: 'cells', names: ['alpha'] })
    expect(forThisNode(io, advice)).to.equal(text)
    expect(advice.actions[0]).to.deep.include({ verb: 'host allow', args: ['beta', '--space', 'SIZE'], on: 'cells' })
  })

  it('lists a command that it only names after those that can be run', () => {
    const { actions } = suggest`ask ${elsewhere('doctor')} there, and run ${RECOVER}`
    expect(actions.map(({ verb }) => verb)).to.deep.equal(['recover', 'doctor'])
  })

  it('has no path in the command that prints the line of another operator', async () => {
    const error = await Promise.try(readLine, 'mesh', 'half a line').catch((error) => error)
    expect(forThisNode(io, hintOf(error)!)).to.include('`kairos recover` prints there')
  })
})
