import type { Caller } from './caller.ts'

/** One name, or all names that begin with a prefix. */
export type Resource = string | { prefix: string }

/** A resource for which a call needs another action than that of its route. */
export interface OtherNeed {
  action: string
  resource: Resource
}

/** Handlers use this to leave out of lists and streams what the caller may not see. */
export function mayAccess(caller: Caller, action: string, resource: Resource): boolean {
  return caller.may?.(action, resource) ?? true
}
