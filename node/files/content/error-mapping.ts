import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

/** Wraps a source so that its failures have our error codes. */
export async function* coded<T>(signal: AbortSignal, source: AsyncIterable<T>): AsyncGenerator<T> {
  try {
    yield* source
  } catch (error) {
    throw inOurCodes(signal, error)
  }
}

/** A cancelled or timed-out operation throws its signal's reason. This converts it to one of our codes. */
export function inOurCodes(signal: AbortSignal, error: unknown): unknown {
  if (error instanceof CodedError || !signal.aborted) return error
  const isTimeout = signal.reason instanceof Error && signal.reason.name === 'TimeoutError'
  if (!isTimeout) return new CodedError('E_ABORTED', 'cancelled', { cause: error })
  return new CodedError('E_TIMEOUT', 'the content did not arrive before the timeout', {
    hint: `allow more time with --timeout, or check with ${kairos('peers')} which peers are connected`,
    cause: error,
  })
}
