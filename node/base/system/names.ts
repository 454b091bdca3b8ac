import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { IS_WINDOWS } from './system.ts'

const DEVICE = /^(con|conin\$|conout\$|prn|aux|nul|(com|lpt)[\d¹²³]) *(\.|$)/i
/** Windows gives a long name an alias such as `KAIROS~1.TXT`, with at most eight characters and three after the dot. */
const ALIAS = /^(?=[^.]{2,8}(\.|$))[^.]*~\d+(\.[^.]{1,3})?$/

/** Whether Windows refuses a name, or could take it for another file or a device. */
export const isBadOnWindows = (name: string): boolean =>
  /[\\:*?"<>|]|[^ -\uFFFF]|[. ]$/.test(name) || DEVICE.test(name) || ALIAS.test(name)

/** The files that Explorer, Microsoft Office and the Finder leave in directories, as rules of `.gitignore`. */
export const LITTER = ['[Tt]humbs.db', '[Dd]esktop.ini', '~$*', '.DS_Store']

/** @returns undefined for a user who has neither an account nor the variable, as under some process managers */
export function findHome(env: NodeJS.ProcessEnv): string | undefined {
  try {
    return (!IS_WINDOWS && env['HOME']) || homedir() || undefined
  } catch {
    return undefined
  }
}

/** @throws {CodedError} E_USAGE */
export function requireHome(env: NodeJS.ProcessEnv = process.env): string {
  const home = findHome(env)
  if (home !== undefined) return home
  throw new CodedError('E_USAGE', 'this user has no home directory', {
    hint: 'name the node’s directory with --path or KAIROS_PATH, or set HOME',
  })
}

/**
 * Makes a path that a person has typed absolute. The shells of Windows leave a leading `~` as it is, so it is expanded
 * here, unless that very path exists.
 */
export function typedPath(path: string): string {
  const isAtHome = (IS_WINDOWS ? /^~($|[\\/])/ : /^~($|\/)/).test(path) && !existsSync(path)
  return resolve(isAtHome ? join(requireHome(), path.slice(1)) : path)
}

/** The file name of a program on this system. */
export const programName = (name: string): string => (IS_WINDOWS ? `${name}.exe` : name)
