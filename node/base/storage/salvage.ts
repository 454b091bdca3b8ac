import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { putsOf, readLog } from './log-check.ts'
import { readablePuts } from './table-file.ts'

export interface SalvagedFile {
  file: string
  entries: [key: Buffer, value: Buffer][]
}

/**
 * Reads what is left of one sublevel in the files of a damaged database, without LevelDB. Values that were deleted or
 * replaced come too, and some may be damaged, so this suits only values that the caller can check by their key.
 */
export async function* salvage(directory: string, sublevel: string): AsyncGenerator<SalvagedFile> {
  const prefix = Buffer.from(`!${sublevel}!`)
  for (const name of await readdir(directory)) {
    if (!/^\d+\.(log|ldb)$/.test(name)) continue
    const file = join(directory, name)
    const bytes = await readFile(file)
    const puts = name.endsWith('.ldb')
      ? [...readablePuts(bytes)]
      : readLog(bytes).records.flatMap((batch) => [...putsOf(batch)])
    const own = puts.filter(([key]) => prefix.equals(key.subarray(0, prefix.length)))
    yield { file, entries: own.map(([key, value]) => [key.subarray(prefix.length), value]) }
  }
}
