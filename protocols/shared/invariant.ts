import { kairos } from './advice.ts'
import { CodedError } from './errors.ts'

/**
 * Checks a rule that only a bug or faulty hardware can break. Never use it on what a peer or a user has sent.
 *
 * @param breach - what the node would do if it went on, as in "it would vote twice"
 * @throws {CodedError} E_INVARIANT
 */
export function assertInvariant(holds: boolean, breach: string): asserts holds {
  if (holds) return
  throw new CodedError('E_INVARIANT', `this node refuses to go on, because ${breach}`, {
    hint: `this is a bug in kairos, or faulty hardware: start the node again, and report it with ${kairos('doctor --bundle FILE')}`,
  })
}
