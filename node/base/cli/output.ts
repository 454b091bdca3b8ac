import { createWriteStream, mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { lstat, open, rm, stat } from 'node:fs/promises'
import { dirname, join, relative, resolve } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { CodedError, orUndefined } from '../../../protocols/shared/errors.ts'
import { syncDirectory } from '../storage/files.ts'
import { isMissing } from '../storage/storage-error.ts'
import type { Io } from './io.ts'
import { clearLeftovers, temporaryPrefix } from './leftovers.ts'
import { ENDING_SIGNALS } from './termination.ts'
import { rename } from '../system/files.ts'
import { dieOf } from '../system/signals.ts'

/** As the value of `-o`, this means standard output. A file of that name is written as `./-`. */
export const STDOUT = '-'

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

export interface OutputOptions {
  /** The permissions of the file. By default a new one is private, like the store that it comes from, and a replaced one keeps its own. */
  mode?: number
  /** Text may go to a terminal. Binary data may not. */
  isText?: boolean
  /** The file is synced to the disk before it appears. */
  isDurable?: boolean
  /** A file that exists is replaced, once the new one is complete. */
  replaces?: boolean
}

/**
 * Writes what a verb produces to the place that its `-o` names: standard output for `-`, a pipe or device that exists,
 * or a new file. The file appears only when it is complete.
 *
 * @returns whether standard output is still free for the verb's own report
 * @throws {CodedError} E_EXISTS; E_USAGE for binary data and a terminal
 */
export async function writeOutput(
  io: Io,
  target: string,
  chunks: Chunks,
  options: OutputOptions = {},
): Promise<boolean> {
  if (isStdout(target)) {
    if (options.isText !== true && io.stdout.isTTY === true)
      throw new CodedError('E_USAGE', 'the output is binary, and standard output is a terminal', {
        hint: 'name a file with -o FILE, or redirect the output',
      })
    for await (const chunk of chunks) await io.write(chunk)
    return false
  }
  if (await isPipeOrDevice(target)) await pipeline(chunks, createWriteStream(target), { signal: io.signal })
  else {
    const replaced = options.replaces === true ? await stat(target).catch(() => undefined) : undefined
    const mode = options.mode ?? (replaced === undefined ? 0o600 : replaced.mode & 0o777)
    await createWhole(target, (place) => writeNew(place, chunks, mode, options.isDurable), options)
    if (options.isDurable === true) await syncDirectory(dirname(target))
  }
  return true
}

/** Tells whether the value of `-o` names standard output. */
export function isStdout(target: string): boolean {
  return target === STDOUT || target === '/dev/stdout' || target === '/dev/fd/1'
}

/**
 * Makes a new file or directory. It is filled under another name first, so whatever stands at `target` is complete.
 * The unfinished work is removed after an error, and also when a signal ends the process. After SIGKILL, the next
 * command that writes beside it removes it.
 *
 * @param fill - writes to the path that it is given, which does not exist yet
 * @throws {CodedError} E_EXISTS; E_USAGE for `-`, since a directory cannot go to standard output
 */
export async function createWhole(
  target: string,
  fill: (place: string) => Promise<void>,
  { replaces = false }: Pick<OutputOptions, 'replaces'> = {},
): Promise<void> {
  if (isStdout(target))
    throw new CodedError('E_USAGE', 'this command writes a directory, which cannot go to standard output', {
      hint: 'name a directory that does not exist yet',
    })
  if (target === '') throw new CodedError('E_USAGE', 'the name of the output is empty', { hint: 'name a file' })
  if (!replaces) await refuseExisting(target)
  const final = (replaces && findRealPath(target)) || target
  await clearLeftovers(dirname(final))
  const temporary = createTemporary(dirname(final))
  try {
    const place = join(temporary.path, 'content')
    await fill(place).catch((error: NodeJS.ErrnoException) => {
      // An error of a descriptor does not name its file.
      throw error?.code === 'ENOSPC' ? Object.assign(error, { path: error.path ?? target }) : error
    })
    if (!replaces) await refuseExisting(target)
    await rename(place, final).catch((error: unknown) => {
      throw Object.assign(error as Error, { path: target })
    })
  } finally {
    await temporary.remove()
  }
}

/** Follows links. No string names a working directory whose name is not UTF-8, so a path in one stays relative. */
export function findRealPath(path: string): string | undefined {
  const real = orUndefined(() => realpathSync.native(path))
  return real?.includes('\uFFFD') ? relative('.', real) || '.' : real
}

/** Writes a file that must not exist yet. */
export async function writeNew(file: string, content: Chunks, mode = 0o666, flush = false): Promise<void> {
  await pipeline(content, createWriteStream(file, { flags: 'wx', mode, flush }))
}

/** Copies a pipe into a new file while the caller checks it, so that endless input of the wrong kind does not fill the disk. */
export async function* keptIn(file: string, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const copy = await open(file, 'wx', 0o600)
  try {
    for await (const chunk of chunks) {
      await copy.appendFile(chunk)
      yield chunk
    }
  } finally {
    await copy.close()
  }
}

/** A write that was under way may add a file while the directory is being removed. */
const REMOVAL = { recursive: true, force: true, maxRetries: 3 }

/** Makes a hidden directory in `parent` that does not outlive this process, unless the process gets SIGKILL. */
export function createTemporary(parent: string): { path: string; remove(): Promise<void> } {
  let path: string | undefined
  const removeNow = () => void (path !== undefined && rmSync(path, REMOVAL))
  const onSignal = (signal: NodeJS.Signals) => {
    // Another listener ends the command in its own way, which leads to `remove` or to the event `exit`.
    if (process.listeners(signal).some((listener) => !OWN_LISTENERS.has(listener))) return
    removeNow()
    release()
    if (process.listenerCount(signal) === 0) dieOf(signal)
  }
  const release = () => {
    process.off('exit', removeNow)
    for (const signal of ENDING_SIGNALS) process.off(signal, onSignal)
  }
  OWN_LISTENERS.add(onSignal)
  process.on('exit', removeNow)
  for (const signal of ENDING_SIGNALS) process.prependListener(signal, onSignal)
  try {
    const made = (path = mkdtempSync(join(parent, temporaryPrefix())))
    return { path: made, remove: () => rm(made, REMOVAL).finally(release) }
  } catch (error) {
    release()
    // The user knows the parent, and has never heard of the hidden directory.
    throw Object.assign(error as Error, { path: parent === '.' ? resolve() : parent })
  }
}

const OWN_LISTENERS = new WeakSet<object>()

export async function isPipeOrDevice(target: string): Promise<boolean> {
  const found = await stat(target).catch(() => undefined)
  return found !== undefined && (found.isFIFO() || found.isCharacterDevice())
}

export async function refuseExisting(
  target: string,
  hint = 'choose another place with -o, or remove it',
): Promise<void> {
  try {
    await lstat(target)
  } catch (error) {
    if (isMissing(error)) return
    throw error
  }
  throw new CodedError('E_EXISTS', `${target} exists`, { hint })
}
