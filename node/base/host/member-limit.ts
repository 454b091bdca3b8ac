import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Caller } from '../http/caller.ts'
import { covers, splitRight } from '../http/right-list.ts'
import type { Resource } from '../http/rights.ts'

/** The rights in the certificate of a limited member. It is undefined for every other member. */
export type Limit = readonly string[] | undefined

/** What a limited member needs: one of these actions, or nothing but its membership. */
export type Need = readonly string[] | typeof EVERYBODY

export const EVERYBODY = 'everybody'
/** No limited member may do this. */
export const NOBODY: Need = []
/** A node owns its signals, so adding one and feeding it are the same to its peers. */
export const SIGNAL_WRITERS = ['signal.write', 'signal.push']

/** @param resource - if it is omitted, the action for any resource is enough */
export function holds(limit: Limit, need: Need, resource?: Resource): boolean {
  if (limit === undefined || need === EVERYBODY) return true
  const rights = limit.map(splitRight)
  return need.some((action) => covers(rights, action, resource))
}

/** @throws {CodedError} E_FORBIDDEN, naming the right that is missing */
export function requireRight(limit: Limit, need: Need, resource?: Resource): void {
  if (!holds(limit, need, resource)) throw lacking(limit!, need[0], resource)
}

/** The caller in whose name a full node works for a limited member. */
export function callerWithin(limit: readonly string[], name: string): Caller {
  return {
    name,
    right: 'admin',
    may: (action, resource) => holds(limit, [action], resource),
    refusal: (action, resource) =>
      action === undefined || holds(limit, [action], resource) ? undefined : lacking(limit, action, resource),
  }
}

function lacking(limit: readonly string[], action: string | undefined, resource?: Resource): CodedError {
  if (action === undefined)
    return new CodedError('E_FORBIDDEN', 'no limited node may do this', { hint: 'use a node that is not limited' })
  const name = (typeof resource === 'object' ? resource.prefix : (resource ?? '')).slice(0, 100)
  const right = name !== '' && holds(limit, [action]) ? `${action}:${name}` : action
  return new CodedError('E_FORBIDDEN', `this node lacks the right ${right}; it is limited to ${limit.join(' ')}`, {
    hint: `use another node, or join with a ticket from \`kairos invite --role light --allow ${action} …\``,
  })
}
