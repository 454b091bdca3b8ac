import { MAX_ALLOW_BYTES, type Member, type Role } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { declaredLimits } from '../../base/host/catalog.ts'
import { LIGHT_RIGHTS, holds, requireRight } from '../../base/host/member-limit.ts'
import type { Authorizer } from '../../base/http/dispatcher.ts'
import { invalid, parseRights, rightText } from '../../base/http/right-list.ts'
import { ALL_RESOURCES, type OtherNeed, type Resource } from '../../base/http/rights.ts'

/**
 * Checks the words of `kairos invite --allow`.
 *
 * @returns undefined for a node without a limit
 * @throws {CodedError} E_INVALID_INPUT
 */
export function parseLimit(role: Role, words: readonly string[] = [role === 'light' ? 'default' : 'all']) {
  if (words.every((word) => word === 'all')) return undefined
  if (words.includes('all')) throw invalid('--allow all lifts every limit', 'give it without other rights or a folder')
  if (role !== 'light') throw invalid(`only a light node can be limited, not a ${role} node`, 'add --role light')
  const texts = words.flatMap((word) => (word === 'default' ? LIGHT_RIGHTS : word))
  const rights = parseRights(texts)
  for (const { action, prefix } of rights) {
    const known = declaredLimits('actions').get(action)
    if (known === undefined)
      throw invalid(
        `a ticket cannot allow ${action}`,
        `the actions are ${[...declaredLimits('actions').keys()].toSorted().join(', ')}`,
      )
    if (prefix !== '' && known.takesPrefix !== true)
      throw invalid(`other nodes cannot enforce a prefix for ${action}`, `write ${action} alone to allow it everywhere`)
    if (known.onlyForTokens?.test(prefix) === true)
      throw invalid(
        `other nodes cannot enforce the right ${action}:${prefix}`,
        `give it to a token, with ${kairos('token create')}`,
      )
  }
  // A right for one folder stays beside the right for all, because it tells the cell which folder the node was invited to.
  const allow = [...new Set([...rights.map(rightText), ...texts.filter((text) => text.startsWith('folder.sync:'))])]
  if (allow.some((text) => /\p{Cc}/u.test(text))) throw invalid('a prefix has a control character', 'remove it')
  if (allow.reduce((sum, text) => sum + Buffer.byteLength(text) + 2, 0) > MAX_ALLOW_BYTES)
    throw invalid(
      `the rights take more than the ${MAX_ALLOW_BYTES} bytes that a certificate has for them`,
      'use fewer rights or shorter prefixes',
    )
  return allow
}

/** Refuses at once, and with the name of the right, the calls that this node's peers would refuse or ignore. */
export function explainLimit(self: Member): Authorizer {
  return ({ action, orActions, resources }, { params }) => {
    if (action === undefined || (orActions !== undefined && holds(self.allow, orActions))) return
    const given = resources?.(params) ?? [ALL_RESOURCES]
    const check = (one: string, resource?: Resource): void => {
      const known = declaredLimits('actions').get(one)
      if (known !== undefined && known.isAlsoLocal !== true)
        requireRight(self.allow, known.allowedBy ?? [one], resource)
    }
    if (!given.some(isOtherNeed)) check(action)
    for (const need of given) {
      if (isOtherNeed(need)) check(need.action, need.resource)
      else check(action, need)
    }
  }
}

function isOtherNeed(need: Resource | OtherNeed): need is OtherNeed {
  return typeof need === 'object' && 'action' in need
}
