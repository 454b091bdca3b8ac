import { childOf, nameOf, parentOf } from './tree.ts'
import { IS_WINDOWS } from '../../../../base/system/system.ts'
import { isBadOnWindows } from '../../../../base/system/names.ts'

/** This directory holds the marker, the trash, and files that are being written or replaced. It is never synced. */
export const OWN_DIRECTORY = '.kairos-folder'
export const TRASH_DIRECTORY = 'trash'
/** In the folder's own directory, the name of a file that is still being written begins so. */
export const NEW = 'new-'
export { IGNORE_FILE } from '../../../../base/storage/ignore.ts'

export const MAX_FILES = 250_000
export const MAX_DIRECTORY_ENTRIES = 50_000
const MAX_DEPTH = 64
/** Files and directories together. It bounds the memory that a listing or a disk can take. */
export const MAX_ENTRIES = 2 * MAX_FILES

export const TOO_MANY_FILES = 'the folder has more than 250,000 files'
export const TOO_WIDE = 'the directory has more than 50,000 entries'
export const TOO_DEEP = 'it is more than 64 levels deep'

const MAX_NAME_BYTES = 255
const CONFLICT = /\.conflict-([\w-]+)-[0-9a-f]{8}(?:-\d+)?(\.[^./]*)?$/

export const isTooDeep = (path: string): boolean => path.split('/').length > MAX_DEPTH
export const isConflictCopy = (path: string): boolean => CONFLICT.test(path)

/** Also matches the spellings that some disks take for the same name. */
export const isOwnName = (name: string): boolean =>
  name.startsWith('.') || !/^[ -~]/.test(name)
    ? name
        .normalize('NFKC')
        .replaceAll(/\p{Cf}/gu, '')
        .toLowerCase() === OWN_DIRECTORY
    : false

/** @returns why a listing cannot be used, or undefined if it can */
export function faultOfListing(names: string[]): string | undefined {
  if (names.length > MAX_DIRECTORY_ENTRIES) return TOO_WIDE
  if (new Set(names).size < names.length) return 'its stored listing has a name twice'
  const isBad = (name: string): boolean =>
    name === '' || name === '.' || name === '..' || name.includes('/') || name.includes('\0') || !name.isWellFormed()
  return names.some(isBad) ? 'its stored listing has an invalid name' : undefined
}

/** @returns why this system must not create the name, or undefined if it may */
export function faultOfName(name: string): string | undefined {
  if (isOwnName(name)) return 'the name is reserved'
  return IS_WINDOWS && isBadOnWindows(name) ? 'Windows does not allow the name' : undefined
}

/** Names a copy such as `report.conflict-laptop-1a2b3c4d.txt`. Attempts after the first add a number. */
export function conflictPath(path: string, device: string, hash: string, attempt: number): string {
  const name = nameOf(path)
  const extension = /(?<=.)\.[^.]{1,16}$/.exec(name)?.[0] ?? ''
  const label = device.replaceAll(/[^\w-]/g, '_').slice(0, 32) || 'device'
  const ending = `.conflict-${label}-${hash.slice(0, 8)}${attempt === 0 ? '' : `-${attempt + 1}`}${extension}`
  return childOf(parentOf(path), fitted(name.slice(0, name.length - extension.length), ending))
}

/** Names a file that comes back, such as `report (restored 2).txt`. The first attempt keeps its own name. */
export function restoredName(name: string, attempt: number): string {
  return attempt === 0 ? name : withNote(name, attempt === 1 ? 'restored' : `restored ${attempt}`)
}

/** Names a new file whose name is taken, such as `report (2).txt`. The first attempt keeps its own name. */
export function numberedName(name: string, attempt: number): string {
  return attempt === 0 ? name : withNote(name, String(attempt + 1))
}

function withNote(name: string, note: string): string {
  const extension = /(?<=.)\.[^.]{0,31}$/.exec(name)?.[0] ?? ''
  return fitted(name.slice(0, name.length - extension.length), ` (${note})${extension}`)
}

/** Joins the two parts of a name, and shortens the first until the name fits on a disk. */
function fitted(stem: string, ending: string): string {
  const kept = Array.from(stem)
  while (Buffer.byteLength(kept.join('') + ending) > MAX_NAME_BYTES) kept.pop()
  return kept.join('') + ending
}

/** Takes the name of a conflict copy apart. The original is called `stem + extension`, unless the stem was shortened. */
export function conflictOf(path: string) {
  const name = nameOf(path)
  const found = CONFLICT.exec(name)
  if (found === null) return undefined
  const [, device = '', extension = ''] = found
  // The character that did not fit had up to four bytes.
  const isShortened = Buffer.byteLength(name) > MAX_NAME_BYTES - 4
  return { stem: name.slice(0, found.index), device, extension, isShortened }
}
