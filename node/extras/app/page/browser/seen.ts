/** A hidden page releases its connections after this time, because a browser allows only six per node. */
export const UNSEEN_MS = 20_000

/** Calls `pause` when the tab has been hidden for a while, and `resume` whenever it is shown. */
export function pauseUnseen(pause: () => void, resume: () => void, ended?: AbortSignal): void {
  let timer: ReturnType<typeof setTimeout> | undefined
  const changed = (): void => {
    clearTimeout(timer)
    if (document.visibilityState === 'visible') resume()
    else timer = setTimeout(pause, UNSEEN_MS)
  }
  document.addEventListener('visibilitychange', changed, ended === undefined ? {} : { signal: ended })
  ended?.addEventListener('abort', () => clearTimeout(timer))
  // A tab may have been opened in the background.
  if (document.visibilityState !== 'visible') changed()
}
