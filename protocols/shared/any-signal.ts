const ignore = (): void => {}

/** Use this instead of `AbortSignal.any`, which keeps a source for ever if that source's timeout has already passed. */
export function anySignal(signals: AbortSignal[]): AbortSignal {
  const ended = signals.find(({ aborted }) => aborted)
  if (ended !== undefined) return AbortSignal.abort(ended.reason)
  // oxlint-disable-next-line no-restricted-properties
  const signal = AbortSignal.any(signals)
  // Early releases of Node 26 never free a signal that is combined again, unless it has had a listener.
  signal.addEventListener('abort', ignore)
  signal.removeEventListener('abort', ignore)
  return signal
}
