/** Runs before each page. It replaces the page in a browser that is too old, so that no code or sign-in link is used up. */
import './polyfills.ts'

/** The build inserts the oldest supported versions. */
declare const BROWSERS: Record<'ios' | 'chrome' | 'firefox', string>

/** No version is read, because browsers lie about it. Each of these came last in one of them. */
const isSupported =
  'toWellFormed' in String.prototype &&
  'toSorted' in Array.prototype &&
  'timeout' in AbortSignal &&
  ['structuredClone', 'BroadcastChannel', 'HTMLDialogElement', 'OffscreenCanvas'].every((name) => name in globalThis) &&
  CSS.supports('selector(:has(a))')

if (!isSupported) {
  const names = `Safari / iOS ${BROWSERS.ios}, Chrome ${BROWSERS.chrome}, Firefox ${BROWSERS.firefox}`
  const main = document.createElement('main')
  main.textContent = navigator.language.startsWith('de')
    ? `Dieser Browser ist zu alt. Bitte aktualisieren und diese Adresse erneut öffnen. Nötig ist mindestens: ${names}.`
    : `This browser is too old. Update it, and open this address again. The page needs one of these or a newer one: ${names}.`
  document.body.textContent = ''
  document.body.append(main)
}
