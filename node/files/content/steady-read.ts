import { closeSync, constants, fstatSync, openSync, read, readSync, type Stats } from 'node:fs'
import { promisify } from 'node:util'
import { crc32 } from 'node:zlib'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { countBuffers } from '../../base/host/heap.ts'
import { attributesOf } from './scan.ts'
import { SMALL_FILE_BYTES } from './turns.ts'
import type { FileAttributes } from './types.ts'

const CHUNK_BYTES = 1_048_576
/** A small file that changes while it is read gets this many attempts. */
const ATTEMPTS = 5
const readAt = promisify(read)

export interface OpenFile {
  size: number
  content: AsyncIterable<Uint8Array>
  /** As they were before the first byte was read. */
  stats?: Stats
  attributes: FileAttributes
  close(): void | Promise<void>
}

interface OpenOptions {
  /** For messages. */
  path: string
  /** Whether the file may be a link. */
  follows: boolean
  hasAttributes?: boolean | undefined
  warn(text: string): void
}

/**
 * Opens a file as it is now, so that it can be read to its end even if it is deleted meanwhile. It blocks to read a small one.
 * Something else that has taken the file's place counts as its absence.
 *
 * @returns undefined for a file that states a size of 0 although it has content, as those of /proc do
 */
export function openSteadily(file: string | Buffer, options: OpenOptions): OpenFile | undefined {
  const { path, follows, hasAttributes, warn } = options
  const gone = (): Error =>
    Object.assign(new Error(`ENOENT: it is no longer a file, ${path}`), { code: 'ENOENT', path })
  let fd: number
  try {
    fd = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK | (follows ? 0 : constants.O_NOFOLLOW))
  } catch (error) {
    throw /^(ELOOP|ENXIO)$/.test(codeOf(error)) ? gone() : error
  }
  let isKept = false
  try {
    for (let attempt = 1; ; attempt++) {
      const stats = fstatSync(fd)
      if (!stats.isFile()) throw gone()
      const { size } = stats
      const known = { size, stats, attributes: hasAttributes ? attributesOf(fstatSync(fd, { bigint: true })) : {} }
      isKept = size > SMALL_FILE_BYTES || attempt > ATTEMPTS
      if (isKept) return { ...known, content: readSteadily(fd, path, stats, warn), close: () => closeSync(fd) }
      const bytes = Buffer.allocUnsafe(size || 1)
      countBuffers(size)
      const count = readSync(fd, bytes, 0, bytes.length, 0)
      if (isTouched(stats, fstatSync(fd))) continue
      if (count === size) return { ...known, content: once(bytes.subarray(0, size)), close() {} }
      if (size === 0) return undefined
    }
  } finally {
    if (!isKept) closeSync(fd)
  }
}

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  if (bytes.length > 0) yield bytes
}

/**
 * Yields a file up to the size that it had. If the file was touched meanwhile, it is read again, and the last chunk
 * follows only if both reads agree. So a log that only grows can be added, and a mix of two states cannot.
 *
 * @throws {CodedError} E_FILE_CHANGED
 */
async function* readSteadily(
  fd: number,
  path: string,
  before: Stats,
  note: (text: string) => void,
): AsyncGenerator<Uint8Array> {
  const { size } = before
  let [done, sum] = [0, 0]
  for await (const chunk of readChunks(fd, size)) {
    done += chunk.byteLength
    sum = crc32(chunk, sum)
    const now = done === size ? fstatSync(fd) : before
    if (isTouched(before, now)) {
      if ((await sumChunks(fd, size)) !== sum) throw changed(path)
      if (now.size !== size)
        note(`${path} changed while it was read: it grew, and only its first ${size} bytes are added`)
    }
    yield chunk
  }
  if (done < size) throw changed(path)
}

/** Passes on the chunks of stdin. If that is a file, it cannot be read again, so a change is only reported. */
export async function* watchStdin(
  chunks: AsyncIterable<Uint8Array>,
  fd: number | undefined,
  note: (text: string) => void,
): AsyncGenerator<Uint8Array> {
  const before = fd === undefined ? undefined : fstatSync(fd)
  yield* chunks
  if (before?.isFile() && isTouched(before, fstatSync(fd!)))
    note('the file on stdin changed while it was read, so the added bytes may mix two of its states')
}

function isTouched(before: Stats, now: Stats): boolean {
  return before.ctimeMs !== now.ctimeMs || before.mtimeMs !== now.mtimeMs || before.size !== now.size
}

async function* readChunks(fd: number, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < size;) {
    const buffer = Buffer.allocUnsafeSlow(Math.min(CHUNK_BYTES, size - at))
    const { bytesRead } = await readAt(fd, buffer, 0, buffer.byteLength, at)
    if (bytesRead === 0) return
    at += bytesRead
    countBuffers(bytesRead)
    yield buffer.subarray(0, bytesRead)
  }
}

async function sumChunks(fd: number, size: number): Promise<number> {
  let sum = 0
  for await (const chunk of readChunks(fd, size)) sum = crc32(chunk, sum)
  return sum
}

function changed(path: string): CodedError {
  return new CodedError('E_FILE_CHANGED', `${path} changed while it was read`, {
    hint: 'add it again when nothing writes to it, or add a snapshot or an export of it',
  })
}
