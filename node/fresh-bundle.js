// The program in a few large files, as `bootstrap/build/bundle.js` makes it of the sources of a checkout.
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

// Required, not imported: an import also loads Node's file streams and watchers.
const { readFileSync, statSync } = createRequire(import.meta.url)('node:fs')

export const root = join(dirname(fileURLToPath(import.meta.url)), '..')
export const folder = join(root, 'node_modules', '.cache', 'kairos')
/** Files that the bundle was made of, with the times of their last change. */
export const madeOf = join(folder, 'made-of.json')

/** @returns the URL of the program; undefined where there is no bundle, or an old one */
export function freshBundle() {
  return isFresh(madeOf) ? pathToFileURL(join(folder, 'main.js')) : undefined
}

/** @param list - JSON with the files that something was made of, from the root on, and the times of their last change */
export function isFresh(list) {
  try {
    return areUnchanged(JSON.parse(readFileSync(list, 'utf8')))
  } catch {
    return false
  }
}

/** @param times - the last changes of files, by their paths from the root on */
export function areUnchanged(times) {
  return Object.keys(times).every(
    (file) => statSync(`${root}/${file}`, { throwIfNoEntry: false })?.mtimeMs === times[file],
  )
}
