/**
 * Keeps the screen on, since nobody touches it while breathing. The browser may not support this, or may refuse.
 *
 * @returns a function that releases the lock
 */
export function stayAwake(): () => void {
  const ended = new AbortController()
  const ask = async () => {
    // Despite the types, there is no wake lock over plain HTTP from another machine.
    if (document.visibilityState !== 'visible' || !('wakeLock' in navigator)) return
    const lock = await navigator.wakeLock.request('screen').catch(() => undefined)
    if (ended.signal.aborted) void lock?.release()
    else ended.signal.addEventListener('abort', () => void lock?.release())
  }
  void ask()
  // A page loses the lock when it is hidden.
  document.addEventListener('visibilitychange', () => void ask(), { signal: ended.signal })
  return () => ended.abort()
}
