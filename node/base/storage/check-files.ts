import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { writeFileDurable } from './files.ts'
import { lastSequenceOf, readLog } from './log-check.ts'
import { readManifest, type Manifest } from './manifest.ts'
import { readMark, type Marked } from './sync-mark.ts'
import { isWholeTable } from './table-file.ts'

/** A start reads the tables that were changed last, up to this size; reading all of a large database would take minutes. */
const CHECKED_BYTES = 4_194_304
const SMALL_FILE_BYTES = 262_144
const MANIFEST = /^MANIFEST-\d+$/

interface CheckOptions {
  /** How much of the newest tables is compared with its checksums. */
  checkedBytes?: number
  /** A lost CURRENT is not written again. */
  isReadOnly?: boolean
}

/**
 * Checks the files of a database before LevelDB opens them. LevelDB would skip what it cannot read, and delete the
 * tables that a damaged manifest no longer names. The only file that is ever rewritten here is CURRENT.
 *
 * @returns LevelDB's number of the last write that is there
 * @throws {CodedError} E_STORAGE_CORRUPT naming the file
 */
export async function checkFiles(directory: string, options: CheckOptions = {}): Promise<number> {
  const { checkedBytes = CHECKED_BYTES, isReadOnly = false } = options
  const mark = await readMark(directory)
  const names = readdirSync(directory).sort()
  const hasData = names.some((name) => /^\d+\.(log|ldb)$/.test(name)) || (mark?.sequence ?? 0) > 0
  if (!hasData && !names.includes('CURRENT')) return 0
  const current = names.includes('CURRENT') ? readFileSync(join(directory, 'CURRENT'), 'latin1') : ''
  const manifests = names.filter((name) => MANIFEST.test(name))
  const named = manifests.find((name) => current === `${name}\n`)
  // CURRENT holds nothing but the name of the manifest, and there is only one unless LevelDB was killed while it opened.
  const name = named ?? (manifests.length === 1 ? manifests[0] : undefined)
  if (name === undefined) throw damage(directory, 'has lost its manifest, or the file CURRENT that names it')
  const manifest = readManifest(await readWhole(join(directory, name)))
  if (manifest === undefined) throw damage(join(directory, name), 'is cut short or damaged')
  await checkTables(directory, manifest, mark?.isSuspect === true ? Infinity : checkedBytes)
  const sequence = await checkLogs(directory, names, manifest, mark)
  if (named === undefined && !isReadOnly) await writeFileDurable(join(directory, 'CURRENT'), `${name}\n`)
  return sequence
}

/** Names the tables that LevelDB would delete when it opens. @returns none if the manifest is damaged or in doubt */
export function findStrayTables(directory: string): string[] {
  const names = existsSync(directory) ? readdirSync(directory) : []
  const manifests = names.filter((name) => MANIFEST.test(name))
  const manifest = manifests.length === 1 ? readManifest(readFileSync(join(directory, manifests[0]!))) : undefined
  return names.filter((name) => /^\d+\.ldb$/.test(name) && manifest?.tables.has(Number.parseInt(name, 10)) === false)
}

async function checkTables(directory: string, { tables }: Manifest, budgetBytes: number): Promise<void> {
  const found = Array.from(tables, ([number, size]) => {
    const file = join(directory, fileName(number, 'ldb'))
    // There may be thousands, and a round trip through the thread pool takes ten times as long as the call.
    const stats = statSync(file, { throwIfNoEntry: false })
    if (stats === undefined) throw damage(file, 'is missing')
    if (stats.size !== size) throw damage(file, `has ${stats.size} bytes, but ${size} were written`)
    return { file, size, changedMs: stats.mtimeMs }
  })
  let checkedBytes = 0
  for (const { file, size } of found.sort((a, b) => b.changedMs - a.changedMs)) {
    if (checkedBytes >= budgetBytes) return
    if (!isWholeTable(await readWhole(file))) throw damage(file, 'does not match its checksums')
    checkedBytes += size
  }
}

async function checkLogs(directory: string, names: string[], manifest: Manifest, mark?: Marked): Promise<number> {
  const { logNumber } = manifest
  let file = join(directory, fileName(logNumber, 'log'))
  if (logNumber > 0 && !names.includes(fileName(logNumber, 'log'))) throw damage(file, 'is missing')
  let [sequence, isTorn] = [manifest.lastSequence, false]
  for (const name of names.filter((one) => /^\d+\.log$/.test(one) && Number.parseInt(one, 10) >= logNumber)) {
    file = join(directory, name)
    const log = readLog(await readWhole(file))
    if (log.damagedAt !== undefined) throw damage(file, `is damaged at byte ${log.damagedAt}`)
    if (log.records.length > 0) sequence = Math.max(sequence, lastSequenceOf(log.records.at(-1)!))
    isTorn = log.isTorn
  }
  // A copy of a running node holds the database of an earlier moment, which is not damage.
  if (mark === undefined || sequence >= mark.sequence || (mark.isLiveCopy && !isTorn)) return sequence
  throw damage(file, `is cut short or overwritten: it ends at write ${sequence}, but ${mark.sequence} were synced`)
}

/** A start reads dozens of small files, and `readFile` makes four round trips through the thread pool for each. */
async function readWhole(file: string): Promise<Buffer> {
  return statSync(file).size <= SMALL_FILE_BYTES ? readFileSync(file) : readFile(file)
}

function fileName(number: number, extension: string): string {
  return `${String(number).padStart(6, '0')}.${extension}`
}

function damage(path: string, what: string): CodedError {
  return new CodedError('E_STORAGE_CORRUPT', `${path} ${what}`)
}
