/**
 * Releases before 0.7.0 say some things only in a sentence. This module translates those sentences into the codes and
 * fields by which the program decides. No other module may match our own English, and a lint rule checks that.
 * The texts here are frozen, because released programs send them.
 */
import type { ErrorDetails } from './errors.ts'

interface ReportedError {
  code: string
  message: string
  hint?: string | undefined
  details?: ErrorDetails | undefined
}

// The protocols between peers carry no details, so a limited node knows a full node's refusal by these words.
export const NOT_FOR_LIMITED = 'no limited node may do this'
export const LIMITED_TO = 'it is limited to'

/** Returns the details of an error that a node of any release has reported. */
export function readDetails({ code, message, hint = '', details }: ReportedError): ErrorDetails | undefined {
  if (details !== undefined) return details
  if (code === 'E_MESH_WAL_AHEAD' && message.includes('has only the epochs')) return { kind: 'epochs-missing' }
  if (code === 'E_FOLDER_PATH' && message.includes(' overlaps ')) return { kind: 'overlap' }
  if (code === 'E_FORBIDDEN' && [NOT_FOR_LIMITED, LIMITED_TO].some((words) => message.includes(words)))
    return { kind: 'limited-node' }
  if (!hint.includes('/api/v1/openapi.json')) return undefined
  if (code === 'E_NO_ROUTE') return { kind: 'unknown-route' }
  if (code !== 'E_PARAMETER') return undefined
  const [, unknown] = /^Unrecognized keys?: "(\w+)"/.exec(message) ?? []
  if (unknown !== undefined) return { kind: 'unknown-parameter', subject: unknown }
  const [, invalid] = /^([\w.]+): /.exec(message) ?? []
  return invalid === undefined ? undefined : { kind: 'invalid-parameter', subject: invalid }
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
