// Writes and reads the file of one block, through the page cache or directly (page-cache.ts).
import { constants } from 'node:fs'
import { open, type FileHandle } from 'node:fs/promises'
import { phrase, RESTART } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { freeBuffer, isPooled, PAGE_BYTES, takeBuffer } from '../../../base/host/block-buffers.ts'

const { O_CREAT, O_DIRECT, O_EXCL, O_RDONLY, O_WRONLY } = constants
const FILE_MODE = 0o600
/** With these errors a direct write has refused the bytes, whereas with others the disk has lost them. */
const REFUSALS = ['EINVAL', 'ENOSPC', 'EDQUOT', 'EFBIG']

const inPages = (bytes: number): number => Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES

/** Makes a new file, and resolves when its bytes survive a power cut. @throws {CodedError} E_STORAGE_SYNC */
export async function writeSynced(path: string, bytes: Uint8Array, isDirect: boolean): Promise<void> {
  const handle = await open(path, isDirect ? O_WRONLY | O_CREAT | O_EXCL | O_DIRECT : 'wx', FILE_MODE)
  try {
    await (isDirect ? writePages(handle, bytes) : writeAll(handle, bytes))
    await handle.sync().catch(syncFailed)
  } finally {
    await handle.close()
  }
}

async function writeAll(handle: FileHandle, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length;) at += (await handle.write(bytes, at)).bytesWritten
}

async function writePages(handle: FileHandle, bytes: Uint8Array): Promise<void> {
  const { length } = bytes
  const isAligned = isPooled(bytes) && bytes.byteOffset % PAGE_BYTES === 0 && length % PAGE_BYTES === 0
  const pages = isAligned ? bytes : takeBuffer(inPages(length))
  if (!isAligned) pages.fill(0, length).set(bytes)
  try {
    await writeAll(handle, pages)
    if (pages.length > length) await handle.truncate(length)
  } catch (error) {
    throw REFUSALS.includes(codeOf(error)) ? error : syncFailed(error)
  } finally {
    if (!isAligned) freeBuffer(pages)
  }
}

/** @returns memory that may be pooled, or null if the file has another size */
export async function readWhole(path: string, size: number, isDirect: boolean): Promise<Uint8Array | null> {
  const handle = await open(path, isDirect ? O_RDONLY | O_DIRECT : 'r')
  try {
    // Reading one extra byte detects a longer file without another call.
    const buffer = takeBuffer(isDirect ? inPages(size + 1) : size + 1)
    let at = 0
    while (at < size) {
      const { bytesRead } = await handle.read(buffer, at, buffer.length - at, at)
      at += bytesRead
      // A direct read that ends inside a page has reached the end of the file.
      if (bytesRead === 0 || (isDirect && at % PAGE_BYTES !== 0)) break
    }
    return at === size ? buffer.subarray(0, size) : null
  } finally {
    await handle.close()
  }
}

/** After a failed sync the kernel drops the data that it could not write, and no later sync reports the loss. */
export function syncFailed(cause: unknown): never {
  throw new CodedError('E_STORAGE_SYNC', `a write to the disk failed: ${messageOf(cause)}`, {
    hint: phrase('check the disk and the system log, then start the node again', RESTART),
    cause,
  })
}
