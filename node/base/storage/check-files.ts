import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { readFile, rm } from 'node:fs/promises'
import { uptime } from 'node:os'
import { join } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { machineTime } from '../host/wall-clock.ts'
import { CHECKED_BYTES, isAsListed, LIST_FILE, readFileList, type FileList } from './file-list.ts'
import { writeFileDurable } from './files.ts'
import { firstSequenceOf, lastSequenceOf, readLog } from './log-check.ts'
import { readManifest, type Manifest } from './manifest.ts'
import { readMark, type Marked } from './sync-mark.ts'
import { hasBounds, isWholeTable } from './table-file.ts'

const SMALL_FILE_BYTES = 262_144
const FOREIGN =
  'is not the file that this database wrote: it was changed, or comes from another database or an earlier one'
const MANIFEST = /^MANIFEST-\d+$/

interface Found {
  directory: string
  names: string[]
  manifest: Manifest
  list: FileList | undefined
  /** Nobody has opened the database since the list was written. */
  isAsClosed: boolean
}

interface CheckOptions {
  /** How much of the newest tables is compared with its checksums. */
  checkedBytes?: number
  /** A lost CURRENT is not written again. */
  isReadOnly?: boolean
}

/**
 * Checks the files of a database before LevelDB opens them. LevelDB would skip what it cannot read, believe a file of another
 * database, and delete the tables that a damaged manifest no longer names. The only file that is ever rewritten here is CURRENT.
 *
 * @returns LevelDB's number of the last write that is there
 * @throws {CodedError} E_STORAGE_CORRUPT naming the file
 */
export async function checkFiles(directory: string, options: CheckOptions = {}): Promise<number> {
  const { checkedBytes = CHECKED_BYTES, isReadOnly = false } = options
  const mark = await readMark(directory)
  const names = readdirSync(directory).sort()
  const hasData = names.some((name) => /^\d+\.(log|ldb)$/.test(name)) || (mark?.sequence ?? 0) > 0
  if (!hasData && !names.includes('CURRENT')) {
    if (!isReadOnly && names.includes(LIST_FILE)) await rm(join(directory, LIST_FILE))
    return 0
  }
  const current = names.includes('CURRENT') ? readFileSync(join(directory, 'CURRENT'), 'latin1') : ''
  const manifests = names.filter((name) => MANIFEST.test(name))
  const named = manifests.find((name) => current === `${name}\n`)
  // CURRENT holds nothing but the name of the manifest, and there is only one unless LevelDB was killed while it opened.
  const name = named ?? (manifests.length === 1 ? manifests[0] : undefined)
  if (name === undefined) throw damage(directory, 'has lost its manifest, or the file CURRENT that names it')
  const [content, list] = [await readWhole(join(directory, name)), readFileList(directory)]
  const manifest = readManifest(content)
  if (manifest === undefined) throw damage(join(directory, name), 'is cut short or damaged')
  // LevelDB deletes the listed manifest when it has begun the next one, before any further write.
  const isNext = list !== undefined && name !== list.manifest && manifests.includes(list.manifest)
  if (!isAsListed(list, name, content) || (isNext && manifest.opened.lastSequence !== list.sequence))
    throw damage(join(directory, name), FOREIGN)
  const found = { directory, names, manifest, list, isAsClosed: manifests.join() === list?.manifest }
  await checkTables(found, mark?.isSuspect === true ? Infinity : checkedBytes)
  const sequence = await checkLogs(found, mark)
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

async function checkTables({ directory, manifest, list }: Found, budgetBytes: number): Promise<void> {
  const found = Array.from(manifest.tables, ([number, { size, bounds }]) => {
    const name = fileName(number, 'ldb')
    const file = join(directory, name)
    // There may be thousands, and a round trip through the thread pool takes ten times as long as the call.
    const stats = statSync(file, { throwIfNoEntry: false })
    if (stats === undefined) throw damage(file, 'is missing')
    if (stats.size !== size) throw damage(file, `has ${stats.size} bytes, but ${size} were written`)
    // A file that was copied back may have kept its old `mtime`.
    return { name, file, size, bounds, changedMs: stats.ctimeMs }
  })
  let checkedBytes = 0
  for (const { name, file, size, bounds } of found.sort((a, b) => b.changedMs - a.changedMs)) {
    if (checkedBytes >= budgetBytes) return
    const table = await readWhole(file)
    if (!isWholeTable(table)) throw damage(file, 'does not match its checksums')
    if (!(list?.files[name] ? isAsListed(list, name, table) : hasBounds(table, bounds))) throw damage(file, FOREIGN)
    checkedBytes += size
  }
}

async function checkLogs({ directory, names, manifest, list, isAsClosed }: Found, mark?: Marked): Promise<number> {
  const { logNumber, lastSequence, opened } = manifest
  let file = join(directory, fileName(logNumber, 'log'))
  if (logNumber > 0 && !names.includes(fileName(logNumber, 'log'))) throw damage(file, 'is missing')
  let [sequence, isTorn, unlisted] = [lastSequence, false, undefined as string | undefined]
  // The numbers that the next write may have. A later edit of the manifest may already count writes of its log.
  let [least, most] = [opened.lastSequence + 1, (logNumber === opened.logNumber ? opened : manifest).lastSequence + 1]
  for (const name of names.filter((one) => /^\d+\.log$/.test(one) && Number.parseInt(one, 10) >= logNumber)) {
    file = join(directory, name)
    const content = await readWhole(file)
    const log = readLog(content)
    if (log.damagedAt !== undefined) throw damage(file, `is damaged at byte ${log.damagedAt}`)
    if (!isAsListed(list, name, content)) unlisted = file
    isTorn = log.isTorn
    if (log.records.length === 0) continue
    const [first, last] = [firstSequenceOf(log.records[0]!), lastSequenceOf(log.records.at(-1)!)]
    // A power cut can take the end of a log that was never synced, and spare the next log.
    const mayFollowLoss = name !== fileName(logNumber, 'log') && first > most && isFromEarlierBoot(file)
    if (first < least || (first > most && !mayFollowLoss) || (isAsClosed && list!.files[name] === undefined))
      throw damage(file, FOREIGN)
    least = most = last + 1
    sequence = Math.max(sequence, last)
  }
  // A copy of a running node holds the database of an earlier moment, which is not damage.
  if (mark !== undefined && sequence < mark.sequence && !(mark.isLiveCopy && !isTorn))
    throw damage(file, `is cut short or overwritten: it ends at write ${sequence}, but ${mark.sequence} were synced`)
  if (unlisted !== undefined) throw damage(unlisted, FOREIGN)
  return sequence
}

/** The times of files come from the machine's clock, and not from that of the mesh. */
const isFromEarlierBoot = (file: string, now = machineTime()): boolean => statSync(file).ctimeMs < now - 1000 * uptime()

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
