/**
 * Some things reach a node only as a sentence. These words are frozen, because other nodes send them or the agreed state
 * holds them. No other module may match our own English, and a lint rule checks that.
 */
import type { ErrorDetails } from './errors.ts'

// The protocols between peers carry no details, so a limited node knows a full node's refusal by these words.
export const NOT_FOR_LIMITED = 'no limited node may do this'
export const LIMITED_TO = 'it is limited to'

/** Returns the details that an error has lost on its way from a peer. */
export function readDetails({ code, message }: { code: string; message: string }): ErrorDetails | undefined {
  const isLimited = code === 'E_FORBIDDEN' && [NOT_FOR_LIMITED, LIMITED_TO].some((words) => message.includes(words))
  return isLimited ? { kind: 'limited-node' } : undefined
}

// The agreed records below have a text but no code. Every release reads them, so this one must write the same words.

/** A host says this of a head that is older than its own. */
export const STALE_HEAD = 'refuses the head'

export function reportsStaleHead({ state, message }: { state: string; message: string }): boolean {
  return state === 'refused' && message.includes(STALE_HEAD)
}

/** The note of a member that cannot end the trial of an update by itself begins with these words. */
export const RESTART_BY_HAND = 'its key needs a passphrase, so it goes back when somebody restarts it'

export function needsRestartByHand(note: string | null | undefined): boolean {
  return note?.startsWith(RESTART_BY_HAND) === true
}

/** A new generation gives this reason, and its number, to the members that it does not take along. */
export const LEFT_BEHIND = 'left behind by generation'

export function meansLeftBehind(reason: string | null | undefined): boolean {
  return reason?.startsWith(LEFT_BEHIND) === true
}

/** The reason of a member that was replaced is this, and the peer id of its successor. */
export const REPLACED = 'replaced by '

export function readSuccessor(reason: string): string | undefined {
  return reason.startsWith(REPLACED) ? reason.slice(REPLACED.length) : undefined
}
