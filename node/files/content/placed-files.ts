// `get` on the node's own machine lets the node write large files itself, which saves three copies of each byte. The
// command names its hidden directory, and moves each file from there to its place.
import { lstat, statfs, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { CodedError, plainReasonOf } from '../../../protocols/shared/errors.ts'
import { afterSending } from '../../base/host/block-buffers.ts'
import { isOwnerOnSocket, type Call } from '../../base/http/serve.ts'
import { hasDirectIo, isLocalFileSystem } from '../../base/system/direct-io.ts'
import { QuickerWrites } from './quicker-writes.ts'
import { identityOf, PLACED_STEP_BYTES } from './tar/placed.ts'
import { tarError } from './tar/header.ts'
import type { TarEntry } from './tar/write.ts'
import { writingSparse } from './write-file.ts'

const PLACED_FROM_BYTES = 4 * 1_048_576

/** A slow disk holds a thread of the pool, which the cell's log needs too. So the node places files for one call at a time. */
let isTaken = false

interface Offer {
  into?: string | undefined
  intoId?: string | undefined
}

/** Writes the large files of an archive into the caller's directory. If the node may not or cannot, the entries pass unchanged. */
export async function* placeLargeFiles(
  entries: AsyncIterable<TarEntry>,
  { into, intoId }: Offer,
  call: Pick<Call, 'caller' | 'outgoing'>,
): AsyncIterable<TarEntry> {
  let type: Promise<number | undefined> | undefined
  let count = 0
  for await (const entry of entries) {
    const isLarge = entry.type === 'file' && entry.size >= PLACED_FROM_BYTES
    const fileSystem = isLarge && isOwnerOnSocket(call) ? await (type ??= findFileSystem(into!, intoId)) : undefined
    if (fileSystem === undefined || isTaken) {
      yield entry
      continue
    }
    isTaken = true
    try {
      const content = place(entry, join(into!, String(count++)), hasDirectIo(fileSystem))
      yield { ...entry, placedBytes: entry.size, size: Math.floor(entry.size / PLACED_STEP_BYTES) + 1, content }
    } finally {
      isTaken = false
    }
  }
}

/**
 * The file must get the owner that the command would give it, and a network drive could stop the node.
 *
 * @returns the type of the file system, if the node may write to this directory
 */
async function findFileSystem(path: string, identity: string | undefined): Promise<number | undefined> {
  const found = await lstat(path, { bigint: true }).catch(() => undefined)
  if (found?.isDirectory() !== true || identityOf(found) !== identity) return undefined
  if (Number(found.uid) !== process.geteuid?.() || (found.mode & 0o077n) !== 0n) return undefined
  const { type } = await statfs(path)
  if (!isLocalFileSystem(type)) return undefined
  // A confined service sees directories to which it cannot write.
  return writeFile(join(path, 'probe'), '', { flag: 'wx' }).then(
    () => type,
    () => undefined,
  )
}

/** Yields a byte for each step that is written, and a last one when the file is complete and closed. */
async function* place({ path, size, content }: TarEntry, file: string, mayBypass: boolean): AsyncIterable<Uint8Array> {
  using writes = new QuickerWrites(file, mayBypass)
  let written = 0
  const steps = (bytes: number): number => Math.floor(bytes / PLACED_STEP_BYTES)
  try {
    for await (const chunk of writingSparse(file, content && oneAhead(content), 0o600, writes.write)) {
      const before = written
      written += chunk.length
      afterSending(chunk)?.()
      if (steps(written) > steps(before)) yield new Uint8Array(steps(written) - steps(before))
    }
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).path !== file) throw cause
    throw new CodedError('E_IO', `${path} cannot be saved in ${dirname(dirname(file))}: ${plainReasonOf(cause)}`, {
      hint: 'free some space, or choose another path',
    })
  }
  if (written !== size) throw tarError(`${path} does not have the ${size} bytes that it states`)
  yield new Uint8Array(1)
}

/** Prepares the next chunk while one is written. */
const oneAhead = (chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> =>
  Readable.from(chunks, { highWaterMark: 2 })
