import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Io } from './io.ts'
import { dieOf } from '../system/signals.ts'

export const ENDING_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const
const PARENT_CHECK_MS = 500

/**
 * Runs work that has a child or holds something. A signal that would end the process at once aborts the work's `io`
 * instead, as Ctrl-C does, and ends the process when the work has cleaned up. Repeated signals do not cut that short.
 */
export async function withOrderlyEnd<T>(io: Io, work: (io: Io) => Promise<T>): Promise<T> {
  const ended = new AbortController()
  let first: NodeJS.Signals | undefined
  const onSignal = (signal: NodeJS.Signals): void => {
    first ??= signal
    ended.abort(new CodedError('E_INTERRUPTED', 'interrupted'))
  }
  for (const signal of ENDING_SIGNALS) process.on(signal, onSignal)
  try {
    return await work(Object.create(io, { signal: { value: anySignal([io.signal, ended.signal]) } }) as Io)
  } finally {
    for (const signal of ENDING_SIGNALS) process.off(signal, onSignal)
    // A service manager expects the process to die of the signal that it sent. Ctrl-C has its own exit code.
    if (first !== undefined && first !== 'SIGINT' && process.listenerCount(first) === 0) dieOf(first)
  }
}

/** npx does not pass signals on, so a node that it started would keep running and hold its lock. */
export function whenLeftBehind(stop: () => void): void {
  const parent = process.ppid
  const timer = setInterval(() => {
    if (process.ppid === parent) return
    clearInterval(timer)
    stop()
  }, PARENT_CHECK_MS)
  timer.unref()
}
