import { stampOf } from '../../../../base/storage/stamps.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { cutFile, hashed, hashFile, STREAMED_FROM_BYTES, type CutContent, type LargeFile } from '../format/index.ts'
import type { Disk, Facts } from './disk.ts'
import type { StoredFile, VersionReader } from './ports.ts'

const PARALLEL = 64
/** The store holds a file in memory in pieces. Two files may each have 16 MiB of them under way. */
const PIECE_BYTES = 16 * 1024 * 1024

/** The disk no longer has what the scan saw. The path is scanned and planned again. */
export class Changed extends Error {
  constructor() {
    super('it changed while it was being synced')
  }
}

export const timeOfStamp = (stamp: string): number | undefined =>
  stamp === '' ? undefined : Number(stamp.split(':')[2])

/** Content that the cipher thread can read by itself, if it has a `file`. */
type FileContent = AsyncIterable<Uint8Array> & { file?: LargeFile }

const mismatch = (): Error => new Error('the stored content does not match its hash')

/** Reads a file or the target of a link, and throws `Changed` at the end unless it still has the given facts. */
export function readUnchanged(disk: Disk, path: string, facts: Facts, signal?: AbortSignal): FileContent {
  const check = async (size: number): Promise<void> => {
    const after = await disk.stat(path)
    if (size > facts.size || after === undefined || stampOf(after) !== stampOf(facts)) throw new Changed()
  }
  async function* read(): AsyncGenerator<Uint8Array> {
    let size = 0
    for await (const chunk of facts.kind === 'link' ? [await disk.readLink(path)] : disk.read(path, facts.size)) {
      signal?.throwIfAborted()
      size += chunk.length
      if (size > facts.size) throw new Changed()
      yield chunk
    }
    await check(size)
  }
  if (disk.open === undefined || facts.kind !== 'file' || facts.size < STREAMED_FROM_BYTES) return read()
  return Object.assign(read(), { file: { size: facts.size, signal, open: () => disk.open!(path), check } })
}

/** Returns what `disk.create` takes to write a stored file. It throws unless the content has its size and hash. */
export function contentOf(
  { disk, reader }: { disk: Disk; reader: Omit<VersionReader, 'list'> },
  file: StoredFile,
  signal: AbortSignal,
  onBytes: (bytes: number) => void = () => undefined,
): Parameters<Disk['create']>[1] {
  if (disk.open === undefined || reader.readInto === undefined || file.size < STREAMED_FROM_BYTES)
    return counted(verified(reader.read(file, signal), file), onBytes)
  return async (fd) => {
    const { size, hash } = await reader.readInto!(file, signal, { fd, size: file.size, onBytes })
    if (size !== file.size || hash !== file.hash) throw mismatch()
  }
}

export async function hashOf(content: FileContent): Promise<string> {
  if (content.file !== undefined) return hashFile(content.file)
  let found = ''
  for await (const _ of hashed(content, (hash) => (found = hash))) continue
  return found
}

/** Passes content on, and throws unless it has the expected size and hash. */
export function verified(
  content: FileContent,
  expected: { size: number; hash: string },
  failure = mismatch,
): CutContent {
  async function* read(): AsyncGenerator<Uint8Array> {
    let [size, found] = [0, '']
    for await (const chunk of hashed(content, (hash) => (found = hash))) {
      size += chunk.length
      if (size > expected.size) throw failure()
      yield chunk
    }
    if (size !== expected.size || found !== expected.hash) throw failure()
  }
  const { file } = content
  const passed: CutContent = read()
  if (file !== undefined) passed.cut = (cutting) => cutFile(file, cutting, { ...expected, failure })
  return passed
}

/** Passes content on, and reports the length of each chunk or piece. */
export function counted(content: CutContent, onBytes: (bytes: number) => void): CutContent {
  async function* count<Part>(parts: AsyncIterable<Part>, sizeOf: (part: Part) => number): AsyncGenerator<Part> {
    for await (const part of parts) {
      onBytes(sizeOf(part))
      yield part
    }
  }
  const { cut } = content
  const passed: CutContent = count(content, ({ length }) => length)
  if (cut !== undefined) passed.cut = (cutting) => count(cut(cutting), ({ size }) => size)
  return passed
}

/** Runs a few tasks at a time. After a failure it starts no more, and throws once none is running. */
export async function inParallel<Item>(items: Item[], task: (item: Item) => Promise<void>): Promise<void> {
  const errors: unknown[] = []
  let next = 0
  const work = async (): Promise<void> => {
    while (next < items.length && errors.length === 0)
      await task(items[next++]!).catch((error: unknown) => errors.push(error))
  }
  await Promise.all(Array.from({ length: Math.min(PARALLEL, items.length) }, work))
  if (errors.length > 0) throw errors[0]
}

/** Lets many small files be transferred at once, but few large ones. */
export class TransferBudget {
  readonly #bytes = new Semaphore(2 * PIECE_BYTES)

  run<T>(size: number, task: () => Promise<T>): Promise<T> {
    return size === 0 ? task() : this.#bytes.run(task, undefined, Math.min(size, PIECE_BYTES))
  }
}
