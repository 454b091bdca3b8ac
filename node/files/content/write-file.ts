import { closeSync, ftruncateSync, openSync, write, writeSync } from 'node:fs'
import { promisify } from 'node:util'
import { SMALL_FILE_BYTES } from './turns.ts'

const PAGE_BYTES = 4096
const ZEROS = Buffer.alloc(PAGE_BYTES)
const writeAt = promisify(write)

/** @returns how many of the bytes it has written */
export type WritePart = (fd: number, bytes: Uint8Array, position: number) => number | Promise<number>

const blocking: WritePart = (fd, bytes, position) => writeSync(fd, bytes, 0, bytes.length, position)
export const inPool: WritePart = async (fd, bytes, position) =>
  (await writeAt(fd, bytes, 0, bytes.length, position)).bytesWritten

export interface NewFile {
  size: number
  content?: AsyncIterable<Uint8Array> | undefined
}

/**
 * Writes a file that must not exist yet. Pages of zeros become holes, so that a disk image takes no more room than its data.
 *
 * @param mayBlock - blocking is several times faster. A command may always block, and a node only for a small file.
 */
export async function writeSparse(
  path: string | Buffer,
  file: NewFile,
  mode: number,
  mayBlock: boolean | 'always',
): Promise<void> {
  const blocks = mayBlock === 'always' || (mayBlock && file.size <= SMALL_FILE_BYTES)
  for await (const _ of writingSparse(path, file.content, mode, blocks ? blocking : inPool)) continue
}

/** As `writeSparse`. Yields each chunk when it is written. */
export async function* writingSparse(
  path: string | Buffer,
  content: NewFile['content'],
  mode: number,
  writePart: WritePart,
): AsyncGenerator<Uint8Array> {
  const fd = openSync(path, 'wx', mode)
  try {
    let [offset, end] = [0, 0]
    for await (const chunk of content ?? []) {
      for (let [from, to] of dataIn(chunk, offset)) {
        while (from < to) from += await writePart(fd, chunk.subarray(from, to), offset + from)
        end = offset + to
      }
      offset += chunk.length
      yield chunk
    }
    if (end < offset) ftruncateSync(fd, offset)
  } catch (error) {
    // An error of a descriptor does not name its file.
    throw error instanceof Error && 'syscall' in error ? Object.assign(error, { path: String(path) }) : error
  } finally {
    closeSync(fd)
  }
}

/** @returns the ranges of a chunk that are not zeros, cut where the pages of the file end */
function dataIn(chunk: Uint8Array, offset: number): [from: number, to: number][] {
  const ranges: [number, number][] = []
  for (let from = 0, to = 0; from < chunk.length; from = to) {
    to = Math.min(chunk.length, from + PAGE_BYTES - ((offset + from) % PAGE_BYTES))
    if (chunk[from] === 0 && chunk[to - 1] === 0 && ZEROS.compare(chunk, from, to, 0, to - from) === 0) continue
    const last = ranges.at(-1)
    if (last?.[1] === from) last[1] = to
    else ranges.push([from, to])
  }
  return ranges
}
