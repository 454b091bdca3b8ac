import { flushCompileCache } from 'node:module'

let saveScript: (() => void) | undefined

/** @param save - of `node/run-script.js`; undefined where the script's code came from the cache */
export function onSaveCode(save: (() => void) | undefined): void {
  saveScript = save
}

/** Keeps what was compiled so far for the next start. */
export function saveCode(): void {
  flushCompileCache()
  saveScript?.()
}
