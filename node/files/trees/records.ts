import { createHash } from 'node:crypto'
import { appendFileSync, existsSync, mkdirSync, readFileSync, realpathSync, renameSync, writeFileSync } from 'node:fs'
import { open, readdir, rm, stat } from 'node:fs/promises'
import { basename, dirname, isAbsolute, join, resolve } from 'node:path'
import { crc32 } from 'node:zlib'
import { orUndefined } from '../../../protocols/shared/errors.ts'
import { findHome } from '../../base/system/names.ts'
import type { TreeEntry } from '../content/index.ts'

const FORMAT = 1
const LINE_ENTRIES = 4096
const DAY_MS = 86_400_000
/** A directory may be away with its disk, so its record stays this long after its last use. */
const ABSENT_MS = 90 * DAY_MS
const HEADER_BYTES = 16_384
/** A record is written anew once its amendments have this share of its entries. */
const AMENDED_SHARE = 1 / 8

/** An entry of a stored tree. Its stamp is that of the local file at a time when it had these bytes, or else empty. */
export interface Known extends TreeEntry {
  stamp: string
  /** As an add has reported it. */
  dagSize?: number
}

/** A whole tree by the paths below its root, a directory before what it holds. */
export type Listing = Map<string, Known>

export interface TreeRecord {
  entries: Listing
  /** What else a `get` has put at a path, or was about to put there. */
  others: [path: string, entry: Known][]
  /** The options that decided the CIDs of an add. */
  layout?: string | undefined
}

/** Who keeps records. */
export interface Keeper {
  env: NodeJS.ProcessEnv
  /** Tells the nodes apart that this user adds to. */
  node: string
  /** Serves a user whose home cannot be written. */
  nodeDirectory?: string | undefined
}

type Row = [path: string, type: Known['type'], cid: string, size: number, stamp: string, more?: Partial<Known>]
/** It turns the tree with the root `base` into another. */
type Amendment = { base: string; changed: Row[]; removed: string[] }
type Line =
  | { format: number; path: string; layout?: string | undefined }
  | { entries: Row[] }
  | { others: Row[] }
  | Amendment

/**
 * The record of what the last `add` has read in one directory, or of what `get` has written there. It is a file of checksummed
 * lines in the user's own state directory, so that the tree itself stays as it is. Damage only loses records.
 */
export class RecordFile {
  readonly #path: string
  readonly #name: string
  readonly #directories: string[]
  #loadedFrom: string | undefined
  #amendedRows = 0

  constructor({ env, node, nodeDirectory }: Keeper, kind: 'read' | 'written', path: string) {
    const real = (given: string): string | undefined => orUndefined(() => realpathSync.native(given))
    this.#path = real(path) ?? resolve(real(dirname(path)) ?? dirname(path), basename(path))
    const key = JSON.stringify([this.#path, kind === 'read' ? node : ''])
    this.#name = `${createHash('sha256').update(key).digest('hex').slice(0, 32)}.${kind}`
    const [given = '', home] = [env['XDG_STATE_HOME'], findHome(env)]
    const state = isAbsolute(given) ? given : home && join(home, '.local', 'state')
    const own = nodeDirectory !== undefined && existsSync(nodeDirectory) ? [join(nodeDirectory, 'trees')] : []
    this.#directories = [...(state ? [join(state, 'kairos', 'trees')] : []), ...own]
  }

  load(): TreeRecord | undefined {
    const file = this.#directories.map((directory) => join(directory, this.#name)).find(existsSync)
    const bytes = orUndefined(() => readFileSync(file!)) ?? Buffer.of()
    const record: TreeRecord = { entries: new Map(), others: [] }
    let at = 0
    // A kill can tear only a line that was being appended, which has no end.
    for (let end; (end = bytes.indexOf('\n', at)) >= 0; at = end + 1) {
      const line = parseLine(bytes.subarray(at, end))
      if (line === undefined || ('format' in line && line.format !== FORMAT)) return undefined
      if ('format' in line) record.layout = line.layout
      else if ('entries' in line) for (const row of line.entries) record.entries.set(row[0], entryOf(row))
      else if ('base' in line) this.#apply(line, record.entries)
      else for (const row of line.others) record.others.push([row[0], entryOf(row)])
    }
    if (at === 0 || !isWhole(bytes)) return undefined
    if (at === bytes.length) this.#loadedFrom = file
    return record
  }

  /** Two commands may have amended the same tree at once. The later amendment then fits no longer. */
  #apply({ base, changed, removed }: Amendment, entries: Listing): void {
    this.#amendedRows += changed.length + removed.length
    if (entries.get('')?.cid !== base) return
    for (const path of removed) entries.delete(path)
    for (const row of changed) entries.set(row[0], entryOf(row))
  }

  /**
   * Appends a small change to the entries that were loaded.
   *
   * @returns false if the record must be saved instead
   */
  amend(loaded: Listing, changed: [string, Known][], removed: string[]): boolean {
    const [file, rows] = [this.#loadedFrom, this.#amendedRows + changed.length + removed.length]
    if (file === undefined || rows > loaded.size * AMENDED_SHARE) return false
    const line = lineOf({ base: loaded.get('')!.cid!, changed: changed.map(rowOf), removed })
    return orUndefined(() => (appendFileSync(file, line, { mode: 0o600 }), true)) ?? false
  }

  /** @returns false if no directory takes it */
  async save({ entries, others, layout }: TreeRecord): Promise<boolean> {
    for (const directory of this.#directories) {
      const file = join(directory, this.#name)
      const temporary = `${file}.${crypto.randomUUID()}`
      try {
        mkdirSync(directory, { recursive: true, mode: 0o700 })
        writeFileSync(temporary, lineOf({ format: FORMAT, path: this.#path, layout }), { mode: 0o600 })
        appendRows(temporary, 'entries', entries)
        appendRows(temporary, 'others', others)
        appendFileSync(temporary, END)
        renameSync(temporary, file)
      } catch {
        await rm(temporary, { force: true }).catch(() => undefined)
        continue
      }
      this.#loadedFrom = file
      await prune(directory).catch(() => undefined)
      return true
    }
    return false
  }

  /** Adds to the `others` of a record, and spares a large one from being written again. */
  async extend(record: TreeRecord, others: TreeRecord['others']): Promise<void> {
    const file = this.#loadedFrom
    if (file === undefined) await this.save({ ...record, others: [...record.others, ...others] })
    else orUndefined(() => appendRows(file, 'others', others))
  }
}

const lineOf = (line: Line): string => {
  const json = JSON.stringify(line)
  return `${crc32(json).toString(16).padStart(8, '0')}${json}\n`
}

/** This line follows the entries. A listing that was cut short would pass for a smaller tree without it. */
const END = lineOf({ entries: [] })
const isWhole = (bytes: Buffer): boolean => bytes.lastIndexOf(END) >= 0

function parseLine(bytes: Buffer): Line | undefined {
  const json = bytes.subarray(8)
  const isSound = json.length > 0 && Number(`0x${bytes.toString('latin1', 0, 8)}`) === crc32(json)
  return isSound ? (JSON.parse(json.toString()) as Line) : undefined
}

function entryOf(row: Row): Known {
  const entry = { type: row[1], cid: row[2], size: row[3], stamp: row[4] }
  return row[5] === undefined ? entry : Object.assign(entry, row[5])
}

function rowOf([path, { type, cid = '', size, stamp, link, mode, mtime, dagSize }]: [string, Known]): Row {
  const row: Row = [path, type, cid, size, stamp]
  if ((link ?? mode ?? mtime ?? dagSize) !== undefined) row.push({ link, mode, mtime, dagSize } as Partial<Known>)
  return row
}

function appendRows(file: string, kind: 'entries' | 'others', entries: Iterable<[string, Known]>): void {
  const rows: Row[] = []
  const flush = (): void => appendFileSync(file, lineOf({ [kind]: rows.splice(0) } as Line))
  for (const entry of entries) if (rows.push(rowOf(entry)) === LINE_ENTRIES) flush()
  if (rows.length > 0) flush()
}

/** Once a day, removes the old records of paths that no longer exist. */
async function prune(directory: string): Promise<void> {
  const ageOf = async (name: string): Promise<number> => Date.now() - (await stat(join(directory, name))).mtimeMs
  if ((await ageOf('pruned').catch(() => Infinity)) < DAY_MS) return
  writeFileSync(join(directory, 'pruned'), '')
  for (const name of await readdir(directory)) {
    // Only a record of `get` cannot be made again.
    if ((await ageOf(name)) < (name.endsWith('.written') ? ABSENT_MS : 7 * DAY_MS)) continue
    await using file = await open(join(directory, name))
    const { buffer } = await file.read(Buffer.alloc(HEADER_BYTES))
    const header = parseLine(buffer.subarray(0, Math.max(0, buffer.indexOf('\n'))))
    const isUsed = /\.(read|written)$/.test(name) && header !== undefined && 'path' in header && existsSync(header.path)
    if (!isUsed) await rm(join(directory, name))
  }
}
