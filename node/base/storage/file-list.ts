// LevelDB numbers its files from one in every database, and nothing in a file says to which database it belongs. So a
// database lists its files when it closes. LevelDB never changes them afterwards and never uses a number twice, so the
// list stays true through a crash, and through the run of a release that does not know it.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { readManifest } from './manifest.ts'
import { marked, unmarked } from './mark.ts'

/** LevelDB leaves a file of this name alone. */
export const LIST_FILE = 'FILES'
/** A start reads the tables that were changed last, up to this size; reading all of a large database would take minutes. */
export const CHECKED_BYTES = 4_194_304
const KEY = Buffer.from(LIST_FILE)

export interface FileList {
  manifest: string
  /** LevelDB's number of the last write. */
  sequence: number
  /** All logs, the manifest, and the tables that were among the newest at some close. */
  files: Record<string, [bytes: number, crc: number]>
}

/** @returns undefined when the list is missing or damaged; it then proves nothing */
export function readFileList(directory: string): FileList | undefined {
  try {
    return JSON.parse(Buffer.from(unmarked(KEY, readFileSync(join(directory, LIST_FILE)))!).toString()) as FileList
  } catch {
    return undefined
  }
}

/** Whether a file begins with the bytes that it had at the close. A file that is not listed passes. */
export function isAsListed(list: FileList | undefined, name: string, content: Buffer): boolean {
  const [bytes, crc] = list?.files[name] ?? [0, 0]
  return content.length >= bytes && crc32(content.subarray(0, bytes)) === crc
}

/** Call it after LevelDB has closed. If it fails, the earlier list stays true. */
export async function writeFileList(directory: string, sequence: number): Promise<void> {
  const manifest = readFileSync(join(directory, 'CURRENT'), 'latin1').trim()
  const { tables } = readManifest(readFileSync(join(directory, manifest)))!
  const [earlier, files] = [readFileList(directory)?.files ?? {}, {} as FileList['files']]
  const add = (name: string): number => {
    const content = readFileSync(join(directory, name))
    files[name] = [content.length, crc32(content)]
    return content.length
  }
  add(manifest)
  let tableBytes = 0
  for (const name of readdirSync(directory).sort().reverse()) {
    if (/^\d+\.log$/.test(name)) {
      // LevelDB does not sync its log when it closes, and a power cut must not take bytes that the list has.
      const log = await open(join(directory, name), 'r+')
      await log.datasync().finally(() => log.close())
      add(name)
    }
    // A table that the manifest lacks is left from an unfinished compaction, and its number is used again.
    if (!name.endsWith('.ldb') || !tables.has(Number.parseInt(name, 10))) continue
    if (name in earlier) files[name] = earlier[name]!
    else if (tableBytes < CHECKED_BYTES) tableBytes += add(name)
  }
  const text = JSON.stringify({ manifest, sequence, files } satisfies FileList)
  writeFileSync(join(directory, LIST_FILE), marked(KEY, Buffer.from(text)), { mode: 0o600 })
}
