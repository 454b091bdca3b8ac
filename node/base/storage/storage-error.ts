import { lstatSync, statfsSync, statSync } from 'node:fs'
import { ASK_RECOVER, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf, orUndefined } from '../../../protocols/shared/errors.ts'
import { diskUseOf, noInodes } from '../system/disk-space.ts'
import { findExisting, isMountPoint, nameFileSystem } from '../system/mounts.ts'

const FULL = new Set(['ENOSPC', 'EDQUOT'])
const UNWRITABLE = new Set([
  'EACCES',
  'EPERM',
  'EROFS',
  'ENOTDIR',
  'EISDIR',
  'EEXIST',
  'ENOENT',
  'ELOOP',
  'ENAMETOOLONG',
])

const UNSUPPORTED = ['ENOTSUP', 'EOPNOTSUPP', 'ENOSYS']
/** How a file system says that it lacks a call. The lock needs a link, and every acknowledged write needs syncs. */
const LACKS: Record<string, { what: string; errnos: string[] }> = {
  link: { what: 'make hard links', errnos: ['EPERM', ...UNSUPPORTED] },
  fsync: { what: 'sync files and directories', errnos: ['EINVAL', ...UNSUPPORTED] },
}

/** Kairos never repairs a damaged store. */
export const RESTORE_HINT =
  'nothing was changed; restore the directory from a backup, or move it away and let the mesh fill a new one'

/** The remedy for the node's main database and for that of its journal. */
export const RECOVER_HINT = suggest`nothing was changed; run ${ASK_RECOVER}`

/**
 * Turns a failure of the file system into what an operator can act on.
 *
 * @param configKey - the configuration key that names the place, when there is one
 * @returns E_DISK_FULL, E_STORAGE_UNWRITABLE or E_STORAGE_IO; a CodedError as it is
 */
export function storageError(cause: unknown, path: string, configKey?: string): CodedError {
  if (cause instanceof CodedError) return cause
  const errno = (cause as NodeJS.ErrnoException | undefined)?.code ?? ''
  const place = configKey === undefined ? '--path or KAIROS_PATH' : `${configKey} in the configuration`
  const { path: source, syscall = '' } = (cause ?? {}) as NodeJS.ErrnoException
  const lack = LACKS[syscall]
  if (lack?.errnos.includes(errno))
    return new CodedError(
      'E_STORAGE_UNWRITABLE',
      `${nameFileSystem(path)} cannot ${lack.what} (${errno}), which ${path} needs`,
      {
        hint: `choose a place on another file system, such as ext4, with ${place}`,
        details: { kind: 'unfit-file-system', subject: path },
        cause,
      },
    )
  if (errno === 'EBUSY' && source !== undefined && isMounted(source)) return immovable(source)
  if (FULL.has(errno)) {
    if (orUndefined(() => diskUseOf(statfsSync(findExisting(path))))?.lacksInodes) return noInodes(path, cause)
    const hint = `free some space, or choose another place with ${place}`
    return new CodedError('E_DISK_FULL', `no space left for ${path}`, { hint, cause })
  }
  if (UNWRITABLE.has(errno)) {
    const remedy = (errno === 'EACCES' && adviseOnOwner(source ?? path)) || 'make it writable for this user'
    const hint = `${remedy}, or choose another place with ${place}`
    return new CodedError('E_STORAGE_UNWRITABLE', `cannot use ${path} (${errno})`, { hint, cause })
  }
  return new CodedError('E_STORAGE_IO', `input/output error at ${path}: ${messageOf(cause)}`, {
    hint: 'check the disk and the system log',
    cause,
  })
}

/** A new disk belongs to root, and so does what root has written with an earlier release. */
function adviseOnOwner(path: string): string | undefined {
  const [found, user] = [findExisting(path), process.geteuid?.()]
  if (!user || statSync(found).uid === user) return undefined
  return `${found} belongs to another user. Make it writable for this user, for example with \`chown ${user} PATH\` as root`
}

const isMounted = (path: string): boolean =>
  lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true && isMountPoint(path)

function immovable(path: string): CodedError {
  return new CodedError('E_STORAGE_UNWRITABLE', `${path} is a mount point, so it cannot be set aside`, {
    hint: `mount its drive elsewhere, make ${path} a symbolic link to that place, and run the command again. The old store then stays on the drive, and a new store replaces the link`,
  })
}

/** Call this before the first step of a change that ends with renaming the path. @throws {CodedError} E_STORAGE_UNWRITABLE */
export function requireMovable(path: string): void {
  if (isMounted(path)) throw immovable(path)
}

/** @returns whether `error` says that there is no such file */
export function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT'
}
