import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { OWNER, type Caller } from './caller.ts'

// Every operation takes the signal of the call that it serves. Code far below a handler therefore finds its caller by
// that signal, and can check a right for all routes and transports at once.

const callers = new WeakMap<AbortSignal, Caller>()
const staleCalls = new WeakSet<AbortSignal>()

/** @param signal - must belong to this call alone */
export function withCaller(signal: AbortSignal, caller: Caller, params?: Record<string, unknown>): AbortSignal {
  if (params?.['stale'] === true) staleCalls.add(signal)
  callers.set(signal, caller)
  return signal
}

/** For a feature that reads its own data on behalf of a call that it has allowed. The work still ends with the call. */
export function asOwnWork(signal: AbortSignal): AbortSignal {
  return anySignal([signal])
}

/** Whether work serves a call, and is not the node's own. */
export function isOfCall(signal: AbortSignal): boolean {
  return callers.has(signal)
}

/** Whether the call has the parameter `stale`, so that an answer may be out of date. */
export function acceptsStale(signal: AbortSignal): boolean {
  return staleCalls.has(signal)
}

/** Pass the call's own signal, not one derived from it. Work that belongs to no call is the owner's. */
export function callerOf(signal: AbortSignal): Caller {
  return callers.get(signal) ?? OWNER
}
