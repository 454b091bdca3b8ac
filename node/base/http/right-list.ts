import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Caller } from './caller.ts'
import { demand, type Resource } from './rights.ts'
import { FETCH, urlPrefix } from './url-right.ts'

/** The right to perform an action on all resources that begin with a prefix. The empty prefix covers all. */
export interface Right {
  readonly action: string
  readonly prefix: string
}

export const MAX_RIGHTS = 32
const MAX_PREFIX_BYTES = 512
export const ACTION_PATTERN = '[a-z][a-z0-9.-]{0,63}'
const ACTION = new RegExp(`^${ACTION_PATTERN}$`)

/** Parses texts such as `pin.read` and `kv.write:shop/`. @throws {CodedError} E_INVALID_INPUT */
export function parseRights(texts: readonly string[]): Right[] {
  if (texts.length > MAX_RIGHTS)
    throw invalid(`${texts.length} rights are more than the limit of ${MAX_RIGHTS}`, 'use shorter prefixes')
  return withoutCovered(texts.map(parseRight))
}

/** Reads a right that has been checked before. */
export function splitRight(text: string): Right {
  const colon = text.indexOf(':')
  return colon < 0 ? { action: text, prefix: '' } : { action: text.slice(0, colon), prefix: text.slice(colon + 1) }
}

function parseRight(text: string): Right {
  const { action, prefix } = splitRight(text)
  const shown = JSON.stringify(text.slice(0, 80))
  if (!ACTION.test(action) || !prefix.isWellFormed())
    throw invalid(`${shown} is not a right`, 'write ACTION or ACTION:PREFIX, such as pin.read or name.set:site-')
  // An unset shell variable must not turn a narrow right into one for everything.
  if (text !== action && prefix === '' && action !== FETCH)
    throw invalid(`${shown} has an empty prefix`, `write ${action} without the colon to allow it everywhere`)
  if (Buffer.byteLength(prefix) > MAX_PREFIX_BYTES)
    throw invalid(`the prefix of ${action} is longer than the limit of ${MAX_PREFIX_BYTES} bytes`, 'shorten it')
  return { action, prefix: action === FETCH ? urlPrefix(prefix) : prefix }
}

/** The inverse of parsing. */
export function rightText({ action, prefix }: Right): string {
  return prefix === '' ? action : `${action}:${prefix}`
}

/** Describes rights for people: `kv.read shop/, pin.read`. */
export function describeRights(rights: readonly Right[]): string {
  return rights.map(({ action, prefix }) => (prefix === '' ? action : `${action} ${prefix}`)).join(', ') || 'nothing'
}

/** @param resource - undefined asks whether the action is allowed for any resource at all */
export function covers(rights: readonly Right[], action: string, resource?: Resource): boolean {
  const name = typeof resource === 'object' ? resource.prefix : resource
  return rights.some((right) => right.action === action && (name === undefined || name.startsWith(right.prefix)))
}

/** Returns the rights that both lists allow. */
export function intersect(some: readonly Right[], others: readonly Right[]): Right[] {
  const within = (inner: readonly Right[], outer: readonly Right[]) =>
    inner.filter(({ action, prefix }) => covers(outer, action, prefix))
  return withoutCovered([...within(some, others), ...within(others, some)])
}

/** Nobody grants what they lack. @throws {CodedError} E_FORBIDDEN unless the caller holds all of the rights */
export function checkGrant(caller: Caller, rights: readonly Right[]): void {
  for (const { action, prefix } of rights) demand(caller, action, { prefix })
}

function withoutCovered(rights: readonly Right[]): Right[] {
  const distinct = [...new Map(rights.map((right) => [rightText(right), right])).values()]
  return distinct.filter(({ action, prefix }, at) => !covers(distinct.toSpliced(at, 1), action, prefix))
}

export function invalid(message: string, hint: string): CodedError {
  return new CodedError('E_INVALID_INPUT', message, { hint })
}
