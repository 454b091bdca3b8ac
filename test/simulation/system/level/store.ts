/**
 * Stands in for LevelDB, whose threads and system calls cannot be reached from JavaScript. It keeps a log, one table and a
 * manifest in LevelDB's format on the simulated disk, so the disk's faults and the node's own checks of those files apply.
 */
import { constants } from 'node:fs'
import { lastSequenceOf, readLog } from '../../../../node/base/storage/log-check.ts'
import { readManifest } from '../../../../node/base/storage/manifest.ts'
import { readablePuts } from '../../../../node/base/storage/table-file.ts'
import type { Inode } from '../disk/inode.ts'
import { OpenFile, OVERWRITE } from '../disk/open-file.ts'
import { checkReadable, list, lookUp, remove, rename } from '../disk/tree.ts'
import { currentTask, unsimulated } from '../kernel.ts'
import { decodeBatch, encodeBatch, encodeManifest, encodeRecord, encodeTable, type Row, type Write } from './format.ts'

const MAX_LOG_BYTES = 4_194_304
const NUMBERED_FILE = /^(MANIFEST-\d+|\d+\.(log|ldb))$/

/** The value of a row from the table is a view of that file, as with `mmap`, so later damage shows in it. */
export type StoredRow = Row & { table?: OpenFile }

const locks = new Set<Inode>()
const padded = (number: number): string => String(number).padStart(6, '0')

export const levelError = (code: string, message: string): Error => Object.assign(new Error(message), { code })

/** @returns the place of the first row whose key is not smaller */
export function findPlace(rows: Row[], key: string): number {
  let [low, high] = [0, rows.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (rows[middle]!.key < key) low = middle + 1
    else high = middle
  }
  return low
}

export function readValue({ table, value }: StoredRow): Buffer {
  if (table !== undefined) checkReadable(table.place, 'read')
  return value
}

export class Store {
  directory = ''
  /** Sorted by key. */
  rows: StoredRow[] = []
  #sequence = 0
  #log: OpenFile | undefined
  #lock: Inode | undefined

  open(directory: string): void {
    this.directory = directory
    const lock = this.#file('LOCK', constants.O_RDWR | constants.O_CREAT).place.inode
    if (locks.has(lock)) throw levelError('LEVEL_LOCKED', `IO error: lock ${directory}/LOCK: already held by process`)
    this.rows = []
    if (lookUp(`${directory}/CURRENT`) !== undefined) this.#recover()
    this.#writeVersion()
    this.#lock = lock
    locks.add(lock)
    currentTask().held.set(this, () => locks.delete(lock))
  }

  close(): void {
    currentTask().held.delete(this)
    if (this.#lock !== undefined) locks.delete(this.#lock)
    this.#lock = undefined
  }

  get(key: string): Buffer | undefined {
    const row = this.rows[findPlace(this.rows, key)]
    return row?.key === key ? readValue(row) : undefined
  }

  /** Readers see these writes only after `apply`, and nothing else may be written in between. */
  append(writes: Write[]): void {
    if (this.#logBytes > MAX_LOG_BYTES) this.compact()
    this.#log!.write(encodeRecord(encodeBatch(writes, this.#sequence + 1), this.#logBytes))
    this.#sequence += writes.length
  }

  sync(): void {
    this.#log!.sync()
  }

  apply(writes: Iterable<Write>): void {
    for (const { key, value } of writes) {
      const place = findPlace(this.rows, key)
      const replaced = this.rows[place]?.key === key ? 1 : 0
      if (value === undefined) this.rows.splice(place, replaced)
      else this.rows.splice(place, replaced, { key, value })
    }
  }

  compact(): void {
    if (this.#logBytes > 0) this.#writeVersion()
  }

  get #logBytes(): number {
    return this.#log!.place.inode.size
  }

  #file(name: string, flags?: number): OpenFile {
    return new OpenFile(`${this.directory}/${name}`, flags)
  }

  #writeSynced(name: string, bytes: Uint8Array): OpenFile {
    const file = this.#file(name, OVERWRITE)
    file.write(bytes)
    file.sync()
    return file
  }

  #loadTable(table: OpenFile): void {
    const puts = readablePuts(table.place.inode.bytes)
    this.rows = Array.from(puts, ([key, value]) => ({ key: key.toString('latin1'), value, table }))
  }

  #recover(): void {
    const manifest = readManifest(this.#file(this.#file('CURRENT').read().toString().trim()).read())
    if (manifest === undefined) throw levelError('LEVEL_CORRUPTION', 'Corruption: checksum mismatch')
    if (lookUp(`${this.directory}/LOG`) !== undefined) unsimulated('a database that the real LevelDB has written')
    for (const number of manifest.tables.keys()) this.#loadTable(this.#file(`${padded(number)}.ldb`))
    this.#sequence = manifest.lastSequence
    for (const batch of readLog(this.#file(`${padded(manifest.logNumber)}.log`).read()).records) {
      this.apply(decodeBatch(batch))
      this.#sequence = Math.max(this.#sequence, lastSequenceOf(batch))
    }
  }

  /** Moves all rows into a new table, and begins a new log. */
  #writeVersion(): void {
    const old = list(this.directory).filter(([name]) => NUMBERED_FILE.test(name))
    const number = 1 + Math.max(0, ...old.map(([name]) => Number(/\d+/.exec(name)![0])))
    const [manifestName, logNumber] = [`MANIFEST-${padded(number + 1)}`, number + 2]
    const { rows } = this
    // This comes first, so that a full disk refuses before there is a file that would count as data.
    this.#writeSynced('CURRENT.new', Buffer.from(`${manifestName}\n`))
    const tableFile = rows.length === 0 ? undefined : this.#writeSynced(`${padded(number)}.ldb`, encodeTable(rows))
    const table = { number, rows, bytes: tableFile?.place.inode.size ?? 0 }
    this.#writeSynced(manifestName, encodeManifest({ logNumber, sequence: this.#sequence, table }))
    const log = this.#file(`${padded(logNumber)}.log`, OVERWRITE)
    rename(`${this.directory}/CURRENT.new`, `${this.directory}/CURRENT`)
    this.#file('.').sync()
    this.#log = log
    if (tableFile !== undefined) this.#loadTable(tableFile)
    for (const [name] of old) remove(`${this.directory}/${name}`, 'unlink')
  }
}
