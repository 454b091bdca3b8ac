import { expect } from 'chai'
import { memoryIo } from '../../../helpers/memory-io.ts'
import { createWholeProgram } from '../../../helpers/whole-program.ts'
import { loadCases } from '../../../verbs/scene.ts'
import { inFull } from '../../../helpers/in-full.ts'

/** A group such as `pin` is no verb of its own, unless it has an action. */
function verbsOf(group, prefix = '') {
  return group.commands.flatMap((command) => {
    const verb = `${prefix}${command.name()}`
    const isVerb = command.commands.length === 0 || command._actionHandler !== null
    return [...(isVerb ? [verb] : []), ...verbsOf(command, `${verb} `)]
  })
}

describe('the cases that test/integration/app/verbs.test.ts runs', () => {
  inFull.it('are one for each verb and subcommand', async () => {
    const verbs = verbsOf(await createWholeProgram(memoryIo()))
    const cases = Object.keys(await loadCases())
    expect(
      verbs.filter((verb) => !cases.includes(verb)),
      'add a case in test/verbs/cases',
    ).to.deep.equal([])
    expect(
      cases.filter((verb) => !verbs.includes(verb)),
      'there is no such verb',
    ).to.deep.equal([])
  })
})
