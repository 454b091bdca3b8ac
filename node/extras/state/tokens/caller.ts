import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Caller } from '../../../base/http/caller.ts'
import type { Resource } from '../../../base/http/rights.ts'
import type { Policy } from './policy.ts'
import { covers, describeRights, type Right } from '../../../base/http/right-list.ts'

interface CallerInit {
  name: string
  subject: string
  rights: readonly Right[]
  /** The rights before a token was narrowed. */
  issued?: readonly Right[]
  expires?: number
  tokenName?: string | undefined
  tokenSigner?: string | undefined
  /** Returns the cell's current policy. */
  policy(): Policy | undefined
  /** Returns the reason why the token is no longer valid. */
  end?(): CodedError | undefined
  ended?(): AbortSignal
}

/** Makes a caller that is limited by a list of rights and by the cell's policy. */
export function limitedCaller(init: CallerInit): Caller {
  const { name, subject, rights, policy, end, ended } = init
  const caller: Caller = {
    name,
    subject,
    rights,
    issued: init.issued ?? rights,
    right: 'admin',
    ...(init.expires !== undefined && { expiresAtMs: init.expires }),
    ...(init.tokenName !== undefined && { tokenName: init.tokenName }),
    ...(init.tokenSigner !== undefined && { tokenSigner: init.tokenSigner }),
    may: (action, resource) =>
      end?.() === undefined &&
      covers(rights, action, resource) &&
      policy()?.forbidding(subject, action, resource) === undefined,
    refusal(action, resource) {
      const reason = end?.()
      if (reason !== undefined || action === undefined) return reason
      if (!covers(rights, action, resource)) return lacking(init, action, resource)
      const rule = policy()?.forbidding(subject, action, resource)
      return rule === undefined ? undefined : forbiddenBy(rule, `${subject} to ${callText(action, resource)}`)
    },
  }
  return ended === undefined ? caller : Object.defineProperty(caller, 'ended', { enumerable: true, get: ended })
}

function lacking({ subject, rights, issued = rights }: CallerInit, action: string, resource?: Resource): CodedError {
  const allowed = describeRights(rights)
  const message = covers(issued, action, resource)
    ? `the token was narrowed to ${allowed}`
    : `${subject} may not ${callText(action, resource)}; its rights are ${allowed}`
  const isRange = typeof resource === 'object' && covers(rights, action)
  const hint = isRange ? 'a range must lie wholly within one granted prefix' : `use a token that allows ${action}`
  const isTagged =
    action.startsWith('readings.') &&
    rights.some((one) => one.action === action && one.prefix.startsWith(`${String(resource)}/`))
  return new CodedError('E_FORBIDDEN', message, { hint: isTagged ? `${hint}, or name its tag with --where` : hint })
}

function forbiddenBy(rule: string, call: string): CodedError {
  return new CodedError('E_FORBIDDEN', `${rule} of the policy forbids ${call}`, {
    hint: `the operator can read the rule with ${kairos('policy get')}`,
  })
}

function callText(action: string, resource: Resource | undefined): string {
  if (resource === undefined) return action
  if (typeof resource === 'string') return `${action} ${resource.slice(0, 200)}`
  return resource.prefix === '' ? `${action} everywhere` : `${action} all of ${resource.prefix.slice(0, 200)}`
}
