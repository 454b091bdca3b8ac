import { closeSync, constants, fstatSync, openSync, readSync, type Stats } from 'node:fs'
import { open, type FileHandle } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { countBuffers } from '../../base/host/heap.ts'
import { SMALL_FILE_BYTES } from './turns.ts'

const CHUNK_BYTES = 1_048_576

/**
 * Yields a file up to the size that was listed. If the file was touched meanwhile, it is read again, and the last chunk
 * follows only if both reads agree. So a log that only grows can be added, and a mix of two states cannot.
 *
 * @throws {CodedError} E_FILE_CHANGED
 */
export async function* readSteadily(
  path: string,
  listed: Stats,
  note: (text: string) => void,
): AsyncGenerator<Uint8Array> {
  const { size } = listed
  if (size === 0) return
  const whole = size <= SMALL_FILE_BYTES ? readUntouched(path, listed) : undefined
  if (whole !== undefined) return yield whole
  const file = await open(path)
  try {
    let [read, sum] = [0, 0]
    for await (const chunk of readChunks(file, size)) {
      read += chunk.byteLength
      sum = crc32(chunk, sum)
      const now = read === size ? await file.stat() : listed
      if (isTouched(listed, now)) {
        const isCut = now.size !== size
        if ((isCut && now.ino !== listed.ino) || (await sumChunks(file, size)) !== sum) throw changed(path)
        if (isCut) note(`${path} changed while it was read: it grew, and only its first ${size} bytes are added`)
      }
      yield chunk
    }
    if (read < size) throw changed(path)
  } finally {
    await file.close()
  }
}

/** Blocks to read a small file. @returns undefined if the file has changed or anything fails; the careful read then decides */
function readUntouched(path: string, listed: Stats): Uint8Array | undefined {
  let file: number | undefined
  try {
    // A pipe may have taken the file's place.
    file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    const bytes = Buffer.allocUnsafe(listed.size)
    countBuffers(bytes.length)
    const isWhole = readSync(file, bytes, 0, bytes.length, 0) === bytes.length
    return isWhole && !isTouched(listed, fstatSync(file)) ? bytes : undefined
  } catch {
    return undefined
  } finally {
    if (file !== undefined) closeSync(file)
  }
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
  return (['ino', 'size', 'mtimeMs', 'ctimeMs'] as const).some((key) => before[key] !== now[key])
}

async function* readChunks(file: FileHandle, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < size;) {
    const buffer = Buffer.allocUnsafeSlow(Math.min(CHUNK_BYTES, size - at))
    const { bytesRead } = await file.read(buffer, 0, buffer.byteLength, at)
    if (bytesRead === 0) return
    at += bytesRead
    countBuffers(bytesRead)
    yield buffer.subarray(0, bytesRead)
  }
}

async function sumChunks(file: FileHandle, size: number): Promise<number> {
  let sum = 0
  for await (const chunk of readChunks(file, size)) sum = crc32(chunk, sum)
  return sum
}

function changed(path: string): CodedError {
  return new CodedError('E_FILE_CHANGED', `${path} changed while it was read`, {
    hint: 'add it again when nothing writes to it, or add a snapshot or an export of it',
  })
}
