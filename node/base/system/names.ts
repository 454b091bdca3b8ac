import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'
import { IS_WINDOWS } from './system.ts'

const DEVICE = /^(con|conin\$|conout\$|prn|aux|nul|(com|lpt)[\d¹²³]) *(\.|$)/i
/** Windows gives a long name an alias such as `KAIROS~1.TXT`, with at most eight characters and three after the dot. */
const ALIAS = /^(?=[^.]{2,8}(\.|$))[^.]*~\d+(\.[^.]{1,3})?$/

/** Whether Windows refuses a name, or could take it for another file or a device. */
export const isBadOnWindows = (name: string): boolean =>
  /[\\:*?"<>|]|[^ -\uFFFF]|[. ]$/.test(name) || DEVICE.test(name) || ALIAS.test(name)

/** The files that Explorer, Microsoft Office and the Finder leave in directories, as rules of `.gitignore`. */
export const LITTER = ['[Tt]humbs.db', '[Dd]esktop.ini', '~$*', '.DS_Store']

/**
 * Makes a path that a person has typed absolute. The shells of Windows leave a leading `~` as it is, so it is expanded
 * here, unless that very path exists.
 */
export function typedPath(path: string): string {
  const isAtHome = (IS_WINDOWS ? /^~($|[\\/])/ : /^~($|\/)/).test(path) && !existsSync(path)
  return resolve(isAtHome ? join(homedir(), path.slice(1)) : path)
}

/** The file name of a program on this system. */
export const programName = (name: string): string => (IS_WINDOWS ? `${name}.exe` : name)
