import { randomBytes } from 'node:crypto'
import { accessSync, statSync } from 'node:fs'
import { constants, link, mkdir, open, opendir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join, resolve, sep } from 'node:path'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { isMissing, storageError } from './storage-error.ts'
import { rename, syncDirectory } from '../system/files.ts'
import { nameFileSystem } from '../system/mounts.ts'
import { IS_WINDOWS } from '../system/system.ts'

export { syncDirectory }

const SECRET_MODE = 0o600
const DIRECTORY_MODE = 0o700
const OTHERS = 0o077

export interface WriteOptions {
  /** The default is 0600. */
  mode?: number
  /** Fail with EEXIST (as `cause`) rather than replace a file. */
  exclusive?: boolean
  /** Configuration key that names the place, for the hint. */
  configKey?: string
}

/**
 * Writes the whole file or nothing: temporary file, fsync, rename, fsync of the directory. When
 * it resolves, the bytes survive a power cut; a reader never sees half of them.
 *
 * @throws {CodedError} E_STORAGE_UNWRITABLE, E_DISK_FULL, E_STORAGE_IO
 */
export async function writeFileDurable(file: string, data: string | Uint8Array, options: WriteOptions = {}) {
  const temporary = `${file}.${process.pid}.${randomBytes(4).toString('hex')}.tmp`
  try {
    const handle = await open(temporary, 'wx', options.mode ?? SECRET_MODE)
    try {
      await handle.writeFile(data)
      await handle.sync()
    } finally {
      await handle.close()
    }
    // A link, unlike a rename, never replaces: the file appears whole and only once.
    await (options.exclusive === true ? link(temporary, file) : rename(temporary, file))
    await syncDirectory(dirname(file))
  } catch (error) {
    throw storageError(error, file, options.configKey)
  } finally {
    await rm(temporary, { force: true }).catch(() => undefined)
  }
}

/**
 * Reads a key or token.
 *
 * @throws {CodedError} E_MODE_TOO_WIDE when others may read it; E_STORAGE_* with the cause otherwise
 */
export async function readSecretFile(file: string): Promise<string> {
  try {
    await checkMode(file, (await stat(file)).mode, SECRET_MODE)
    return await readFile(file, 'utf8')
  } catch (error) {
    throw storageError(error, file)
  }
}

/**
 * Creates a directory for secrets (0700) if it is missing, and checks an existing one.
 *
 * @throws {CodedError} E_MODE_TOO_WIDE, E_STORAGE_UNWRITABLE, E_DISK_FULL
 */
export async function ensureDirectory(directory: string, configKey?: string): Promise<void> {
  await ensureDataDirectory(directory, configKey)
  await checkMode(directory, statSync(directory).mode, DIRECTORY_MODE)
}

/** As {@link ensureDirectory}, but an existing directory may have any mode, as the top of a mounted disk does. */
export async function ensureDataDirectory(directory: string, configKey?: string): Promise<void> {
  try {
    const created = await mkdir(directory, { recursive: true, mode: DIRECTORY_MODE })
    if (created !== undefined) await syncDirectory(dirname(resolve(created)))
    if (IS_WINDOWS) await restrictIfEmpty(resolve(directory))
    accessSync(directory, constants.R_OK | constants.W_OK | constants.X_OK)
  } catch (error) {
    throw storageError(error, directory, configKey)
  }
}

/** The directories that this process has checked. What is made inside them inherits their access list. */
const CHECKED = new Set<string>()

/** Windows ignores the mode of a new directory. A person may also have made an empty one for the node. */
async function restrictIfEmpty(directory: string): Promise<void> {
  if (CHECKED.values().some((above) => `${directory}${sep}`.startsWith(above))) return
  const listing = await opendir(directory)
  const isEmpty = (await listing.read().finally(() => listing.close())) === null
  if (isEmpty) await (await import('../system/access-lists.ts')).restrictToUser(directory)
  CHECKED.add(`${directory}${sep}`)
}

/** FAT and some network drives show one mode for all files, whatever is asked. */
async function keepsModes(directory: string): Promise<boolean> {
  const probe = join(directory, `mode.${randomBytes(4).toString('hex')}.tmp`)
  try {
    await writeFile(probe, '', { flag: 'wx', mode: SECRET_MODE })
    return ((await stat(probe)).mode & OTHERS) === 0
  } catch {
    return true
  } finally {
    await rm(probe, { force: true }).catch(() => undefined)
  }
}

async function checkMode(path: string, mode: number, wanted: number): Promise<void> {
  if (IS_WINDOWS || (mode & OTHERS) === 0) return
  if (!(await keepsModes(wanted === DIRECTORY_MODE ? path : dirname(path))))
    throw new CodedError(
      'E_MODE_TOO_WIDE',
      `the file system of ${nameFileSystem(path)} does not support file permissions, so other users could read the secrets in ${path}`,
      {
        hint: `choose a place on another file system, such as ext4. ${kairos('config set content.path DIR')} can still put the content on this one`,
      },
    )
  const octal = (bits: number) => (bits & 0o777).toString(8).padStart(4, '0')
  throw new CodedError(
    'E_MODE_TOO_WIDE',
    `other users can access ${path} (mode ${octal(mode)}); its mode must be ${octal(wanted)}`,
    {
      hint: `chmod ${octal(wanted)} '${path}'`,
    },
  )
}

export async function readOptional(file: string): Promise<Buffer | undefined> {
  try {
    return await readFile(file)
  } catch (error) {
    if (isMissing(error)) return undefined
    throw storageError(error, file)
  }
}
