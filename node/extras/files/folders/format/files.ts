/** Has the cipher thread read and write large files itself, so that their plaintext never passes through the main thread. */
import { randomBytes } from 'node:crypto'
import { BoundedMap } from '../../../../../protocols/shared/bounded.ts'
import type { Keyring } from './access.ts'
import type { ChunkOptions, CutPiece } from './cipher-jobs.ts'
import { begin } from './cipher-thread.ts'
import type { Digests, Reading } from './file-jobs.ts'
import type { Piece } from './listing.ts'
import { readAhead } from './pieces.ts'
import { getLeaves, type Get } from './unixfs.ts'

/** A smaller file is not worth the start of the thread. */
export const STREAMED_FROM_BYTES = 262_144
const MAX_CHECKSUMS = 8192
/** The thread gets its next piece before it has finished the current one. */
const STEPS_AT_ONCE = 2

export interface LargeFile {
  size: number
  signal: AbortSignal | undefined
  open(): Promise<{ fd: number; close(): Promise<void> }>
  /** Is called after the reading, and throws if the file has changed meanwhile. */
  check(size: number): Promise<void>
}

/** The key never leaves the process, so nobody can choose other content with the same checksum. */
const checksumKey = randomBytes(16)
/** The checksums of recently hashed content, by its hash. The oldest comes first. */
const checksums = new BoundedMap<string, string>(MAX_CHECKSUMS)

const readingOf = (fd: number, { size }: LargeFile, isHashed: boolean): Reading => ({ fd, size, isHashed, checksumKey })

/** @returns the SHA-256 of the file, in hexadecimal */
export async function hashFile(file: LargeFile): Promise<string> {
  const handle = await file.open()
  const job = begin('hashFile', readingOf(handle.fd, file, true), file.size)
  let digests: Digests | undefined
  try {
    while (digests === undefined) {
      file.signal?.throwIfAborted()
      digests = await job.step([], false)
    }
  } finally {
    job.close()
    await handle.close()
  }
  await file.check(digests.size)
  checksums.renew(digests.hash, digests.checksum)
  return digests.hash
}

/**
 * Cuts and encrypts a file, and throws the failure at the end unless it has the expected content. A file's time does not
 * prove that, because a program can write through a mapping. Content that was just hashed is recognised by its checksum.
 */
export async function* cutFile(
  file: LargeFile,
  cutting: ChunkOptions,
  expected: { size: number; hash: string; failure(): Error },
): AsyncGenerator<CutPiece> {
  const checksum = checksums.get(expected.hash)
  checksums.delete(expected.hash)
  const handle = await file.open()
  const job = begin('cutFile', { reading: readingOf(handle.fd, file, checksum === undefined), cutting }, file.size)
  let next = job.step([], false)
  let digests: Digests | undefined
  try {
    while (digests === undefined) {
      const step = await next
      file.signal?.throwIfAborted()
      digests = step.digests
      // A failure is thrown when the step is due.
      if (digests === undefined) (next = job.step([], false)).catch(() => undefined)
      yield* step.pieces
    }
  } finally {
    await Promise.allSettled([next])
    job.close()
    await handle.close()
  }
  await file.check(digests.size)
  const isSame = checksum === undefined ? digests.hash === expected.hash : digests.checksum === checksum
  if (!isSame || digests.size !== expected.size) throw expected.failure()
}

export interface FileTarget {
  /** It must stay open until the call has ended. */
  fd: number
  size: number
  onBytes(bytes: number): void
}

/** Fetches pieces while the thread decrypts and writes the earlier ones. The caller checks the size and hash of the result. */
export async function writePiecesTo(
  get: Get,
  { identities }: Keyring,
  pieces: readonly Piece[],
  { fd, size, onBytes }: FileTarget,
): Promise<{ size: number; hash: string }> {
  const job = begin('writeFile', { fd, size, keys: pieces.map(({ key }) => key ?? identities) }, size)
  const steps: Promise<void>[] = []
  let written = 0
  const write = async (leaves: Uint8Array[]): Promise<void> => {
    const step = await job.step(leaves, false)
    for (const leaf of leaves) get.release?.(leaf)
    onBytes(step.size - written)
    written = step.size
  }
  try {
    for await (const leaves of readAhead(pieces, ({ cid }) => getLeaves(get, cid))) {
      if (steps.length === STEPS_AT_ONCE) await steps.shift()
      if (written > size) break
      steps.push(write(leaves))
      // A failure is thrown when the step is due.
      steps.at(-1)!.catch(() => undefined)
    }
    await Promise.all(steps)
    return await job.step([], true)
  } finally {
    await Promise.allSettled(steps)
    job.close()
  }
}
