import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, isCase, messageOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Tokens } from './types.ts'

/**
 * Stores the time before it refuses an expired token, so that the token stays expired after a crash and a boot with an old
 * date. While the clock is unconfirmed, the refusal also says that the clock may be at fault.
 */
export function withLastingExpiry({ clock }: NodeContext, check: Tokens['authenticate']): Tokens['authenticate'] {
  const refuse = async (error: unknown): Promise<never> => {
    if (!isCase(error, 'token-expired')) throw error
    await clock.remember()
    if (!clock.isUnconfirmed) throw error
    throw new CodedError('E_UNAUTHORIZED', messageOf(error), {
      hint: `the clock of this node is unconfirmed, so the node checks expiry against the later of its two times; ask the operator to look at ${kairos('time')}`,
      details: error.details,
    })
  }
  return (proof) => {
    try {
      const caller = check(proof)
      return caller instanceof Promise ? caller.catch(refuse) : caller
    } catch (error) {
      return refuse(error)
    }
  }
}
