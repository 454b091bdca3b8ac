import { CodedError, isCase } from '../../../protocols/shared/errors.ts'
import type { Caller } from './caller.ts'
import type { Route } from './route.ts'
import { onSharedAbort } from './shared-abort.ts'

/** One name, or all names that begin with a prefix. */
export type Resource = string | { prefix: string }

/** A resource for which a call needs another action than that of its route. */
export interface OtherNeed {
  action: string
  resource: Resource
  /** Tells a caller who is refused how to do without this right. */
  hint?: string
}

export const ALL_RESOURCES: Resource = Object.freeze({ prefix: '' })

/** Handlers use this to leave out of lists and streams what the caller may not see. */
export function mayAccess(caller: Caller, action: string, resource: Resource): boolean {
  if (caller.may?.(action, resource) ?? true) return true
  return typeof resource === 'string' && caller.owns?.(action, resource) === true
}

/** For needs that only a handler can know. @throws {CodedError} E_FORBIDDEN, or E_UNAUTHORIZED if the token has ended */
export function demand(caller: Caller, action: string, resource: Resource, hint?: string): void {
  if (mayAccess(caller, action, resource)) return
  const refusal =
    caller.refusal?.(action, resource) ?? new CodedError('E_FORBIDDEN', `${caller.name} may not ${action} here`)
  throw hint === undefined || refusal.code !== 'E_FORBIDDEN'
    ? refusal
    : new CodedError(refusal.code, refusal.message, { hint })
}

/** The part of a token's check that needs no parameters. @throws {CodedError} E_FORBIDDEN, E_UNAUTHORIZED */
export function checkAction(caller: Caller, { policy, action, orActions, isOpenToTokens, path }: Route): void {
  if (caller.may === undefined || policy === 'none') return
  if (orActions?.some((other) => caller.refusal?.(other) === undefined)) return
  const refusal = caller.refusal?.(action)
  if (refusal !== undefined && (action === undefined || !caller.owns?.(action))) throw refusal
  if (action !== undefined || isOpenToTokens) return
  throw new CodedError('E_FORBIDDEN', `only the owner of the node may call ${path}`, {
    hint: 'no capability token allows this; run the command without --token and KAIROS_TOKEN',
  })
}

/** @throws {CodedError} E_FORBIDDEN, E_UNAUTHORIZED */
export function checkResources(caller: Caller, route: Route, params: Record<string, unknown>): void {
  const { policy, action } = route
  if (caller.may === undefined || policy === 'none' || action === undefined) return
  for (const need of route.resources?.(params) ?? [ALL_RESOURCES]) {
    if (typeof need === 'object' && 'action' in need) demand(caller, need.action, need.resource, need.hint)
    else demand(caller, action, need)
  }
}

/** A hint that suggests a similar name could reveal one outside a token's prefixes. */
export function withoutSuggestion(caller: Caller, error: unknown): unknown {
  const suggests = caller.may !== undefined && isCase(error, 'similar-name')
  return suggests ? new CodedError(error.code, error.message) : error
}

/**
 * Makes a stream fail as soon as the caller's token ends, even while its source is waiting. A stream that a new policy
 * forbids fails in place of its next item.
 */
export function whileAllowed<T>(
  call: { caller?: Caller; recheck?(): void },
  source: AsyncIterable<T>,
): AsyncIterable<T> {
  const { caller } = call
  const ended = caller?.ended
  if (caller === undefined || ended === undefined) return source
  const iterator = source[Symbol.asyncIterator]()
  const next = async (): Promise<IteratorResult<T>> => {
    let stopListening: (() => void) | undefined
    try {
      ended.throwIfAborted()
      const step = await new Promise<IteratorResult<T>>((resolve, reject) => {
        stopListening = onSharedAbort(ended, () => reject(ended.reason))
        iterator.next().then(resolve, reject)
      })
      const refusal = caller.refusal?.()
      if (refusal !== undefined) throw refusal
      if (step.done !== true) call.recheck?.()
      return step
    } catch (error) {
      iterator.return?.().catch(() => undefined)
      throw ended.aborted ? ended.reason : withoutSuggestion(caller, error)
    } finally {
      stopListening?.()
    }
  }
  const end = async (): Promise<IteratorResult<T>> => (await iterator.return?.()) ?? { done: true, value: undefined }
  return { [Symbol.asyncIterator]: () => ({ next, return: end }) }
}
