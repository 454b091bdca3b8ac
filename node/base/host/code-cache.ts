import { flushCompileCache } from 'node:module'

let saveScript: (() => void) | undefined

/** @param save - comes from `node/run-script.js`; it is undefined if the script's code was loaded from the cache */
export function onSaveCode(save: (() => void) | undefined): void {
  saveScript = save
}

/** Saves the code that was compiled so far, to speed up the next start. */
export function saveCode(): void {
  flushCompileCache()
  saveScript?.()
}
