// E_NO_QUORUM promises that a call has changed nothing, and clients repeat such a call on another node.
// A handler with several steps can lose the quorum between two of them, so the promise is checked here for all handlers.
import { AsyncLocalStorage } from 'node:async_hooks'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'

const calls = new AsyncLocalStorage<{ hasChanged: boolean } | undefined>()

/** Records that the cell has applied, or may have applied, a command of the current call. */
export function noteChange(): void {
  const call = calls.getStore()
  if (call !== undefined) call.hasChanged = true
}

/** Runs commands that only prepare a change, so that a repeated call does no harm. */
export function asPreparation<T>(work: () => T): T {
  return calls.run(undefined, work)
}

/** Runs a handler. @throws {CodedError} E_OUTCOME_UNKNOWN in place of an E_NO_QUORUM that follows a change */
export async function trackingChanges<T>(handle: () => Promise<T>): Promise<T> {
  const call = { hasChanged: false }
  try {
    return await calls.run(call, handle)
  } catch (cause) {
    if (!call.hasChanged || codeOf(cause) !== 'E_NO_QUORUM') throw cause
    throw new CodedError('E_OUTCOME_UNKNOWN', 'the quorum was lost during the call, which may have taken effect', {
      hint: 'read the current state before you repeat the call',
      cause,
    })
  }
}
