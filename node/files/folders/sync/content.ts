import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { hashed } from '../format/index.ts'
import type { Disk, Facts } from './disk.ts'

/** The coarsest file times in use, those of FAT, count in steps of two seconds. */
const RACY_MS = 2000
const PARALLEL = 64
/** The store holds a file in memory in pieces. Two files may each have 16 MiB of them under way. */
const PIECE_BYTES = 16 * 1024 * 1024

/** The disk no longer has what the scan saw. The path is scanned and planned again. */
export class Changed extends Error {
  constructor() {
    super('it changed while it was being synced')
  }
}

export const stampOf = (facts: Facts): string => [facts.size, facts.ino, facts.mtimeMs, facts.ctimeMs].join(':')

/** A file that was modified just now can change again without getting a new time, so its stamp proves nothing. */
export const trustedStamp = (facts: Facts, now: number): string =>
  Math.abs(now - facts.mtimeMs) <= RACY_MS ? '' : stampOf(facts)

/** Reads a file or the target of a link, and throws `Changed` at the end unless it still has the given facts. */
export async function* readUnchanged(
  disk: Disk,
  path: string,
  facts: Facts,
  signal?: AbortSignal,
): AsyncGenerator<Uint8Array> {
  let size = 0
  for await (const chunk of facts.kind === 'link' ? [await disk.readLink(path)] : disk.read(path, facts.size)) {
    signal?.throwIfAborted()
    size += chunk.length
    if (size > facts.size) throw new Changed()
    yield chunk
  }
  const after = await disk.stat(path)
  if (after === undefined || stampOf(after) !== stampOf(facts)) throw new Changed()
}

export async function hashOf(content: AsyncIterable<Uint8Array>): Promise<string> {
  let found = ''
  for await (const _ of hashed(content, (hash) => (found = hash))) continue
  return found
}

/** Passes content on, and throws unless it has the expected size and hash. */
export async function* verified(
  content: AsyncIterable<Uint8Array>,
  expected: { size: number; hash: string },
  failure: () => Error = () => new Error('the stored content does not match its hash'),
): AsyncGenerator<Uint8Array> {
  let [size, found] = [0, '']
  for await (const chunk of hashed(content, (hash) => (found = hash))) {
    size += chunk.length
    if (size > expected.size) throw failure()
    yield chunk
  }
  if (size !== expected.size || found !== expected.hash) throw failure()
}

/** Passes content on, and reports the length of each chunk. */
export async function* counted(
  content: AsyncIterable<Uint8Array>,
  onBytes: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of content) {
    onBytes(chunk.length)
    yield chunk
  }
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
