const ignore = (): void => {}

/**
 * Use this instead of `AbortSignal.any`. In Node 24, a combined signal follows its sources only once it has had a
 * listener. Until then it misses a timeout that has been collected, and it is never freed if it is combined again.
 */
export function anySignal(signals: AbortSignal[]): AbortSignal {
  // Node would also keep a source whose timeout has already passed.
  const ended = signals.find(({ aborted }) => aborted)
  if (ended !== undefined) return AbortSignal.abort(ended.reason)
  // oxlint-disable-next-line no-restricted-properties
  const signal = AbortSignal.any(signals)
  signal.addEventListener('abort', ignore)
  signal.removeEventListener('abort', ignore)
  return signal
}
