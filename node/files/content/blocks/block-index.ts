import { join } from 'node:path'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { openDatabase, setVersion, type Database } from '../../../base/storage/database.ts'
import { directorySize } from '../../../base/storage/directory-size.ts'
import { roomFor } from '../../../base/storage/disk-room.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import type { Range } from './pack-format.ts'
import { decodeRow, encodeRow, type Row } from './row.ts'

/** The index lies beside the packs. */
export const INDEX_DIRECTORY = 'index'
const MIB = 1_048_576
/** An idle node keeps this much in memory at most, and maps 38 table files of 2 MiB. */
const LEVEL = { cacheSize: 2 * MIB, writeBufferSize: 4 * MIB, maxOpenFiles: 48, compression: false }
const VERSION_WITH_PACKS = 2
/** Deleted blocks are worth a compaction from this size on, if they are also this share of the database. */
const COMPACTED_FROM = { bytes: 8 * MIB, share: 1 / 4 }
/** A compaction cannot be interrupted, so it goes in steps of about this size. */
const COMPACTED_AT_ONCE_BYTES = 64 * MIB

export interface Totals {
  bytes: number
  blocks: number
  /** The growth of the blocks in the database itself. An old store lacks this count and the next. */
  innerBytes?: number
  /** The blocks that were deleted from the database itself since its last compaction. */
  staleBytes?: number
}

/** The size and the times of a file. It is empty if the file cannot be found. */
export type Stamp = readonly [bytes?: number, modifiedMs?: number, changedMs?: number]

/** What the index knows of one pack. The counts are bytes. */
export interface PackEntry {
  /** The blocks that rows point to. */
  live: number
  /** Deleted blocks and the remains of failed writes. */
  dead: number
  /** The part of `dead` that is overwritten with zeros. */
  erased: number
  /** The blocks up to here have rows. A sealed pack has no such mark. */
  indexed: number | undefined
  /** These parts could not be read for indexing. They are kept, and each start tries them again. */
  unread: Range[]
  /** The sealed file as the store has left it. Earlier releases recorded none. */
  stamp?: Stamp
  /** Some of its blocks were damaged or missing, and may return with a copy of the pack. */
  hasLost?: true
}

/** See last-run.ts. */
export interface Run {
  name?: string
  directories?: string
}

interface CommitOptions {
  /** Called in the same step in which the totals count the change. */
  onAccepted?: (() => void) | undefined
  /** An undefined entry is deleted. */
  packs?: [pack: number, entry: PackEntry | undefined][]
  /** A commit of these changes has failed, so some may be there already. */
  isRepeated?: boolean
}

/**
 * `adopting`: files that may have no row are being indexed, so the totals are incomplete. `open`: the index is
 * complete, except for a file whose row a crash prevented. `closed`: the index is complete.
 */
export type State = 'adopting' | 'open' | 'closed'

interface Opened {
  database: Database
  rows: Sublevel
  packed: Sublevel
  checksums: Sublevel
  packs: Sublevel
  meta: Sublevel
}

export interface BlockIndexInit {
  onFatal: (error: CodedError) => void
  /** Whether the disk has room again. */
  canReopen: () => Promise<boolean>
}

export interface Change {
  key: Uint8Array
  /** Undefined deletes the row. */
  row: Row | undefined
  before: Row | undefined
  /** The block itself, when the row says that it is packed. */
  bytes?: Uint8Array
  /** The change need not be synced, because a later commit will do that. */
  isDeferred?: boolean
}

/**
 * A row for every block of the store, the small blocks that are in no pack, and the
 * totals, which change in the same batch as the rows. Keys are multihashes.
 */
export class BlockIndex {
  readonly #path: string
  readonly #init: BlockIndexInit
  #opened: Promise<Opened>
  #totals: Totals = { bytes: 0, blocks: 0 }
  /** The totals that are known to be on disk. */
  #durable: Totals = this.#totals
  /** The last write found the disk full; the database can still be read. */
  #isFull = false
  /** It was closed, and the disk too full to open it again. */
  #isLost = false

  constructor(path: string, init: BlockIndexInit) {
    this.#path = join(path, INDEX_DIRECTORY)
    this.#init = init
    this.#opened = this.#open()
    this.#opened.catch(() => undefined)
  }

  /** The totals including pending writes. */
  get totals(): Readonly<Totals> {
    return this.#totals
  }

  /** @returns the state in which the index was left; undefined for a new index */
  async state(): Promise<State | undefined> {
    const { meta } = await this.#readable()
    const state = await meta.get('state')
    return state === undefined ? undefined : (Buffer.from(state).toString() as State)
  }

  async setState(state: State, run?: Run): Promise<void> {
    const { meta } = await this.#writable()
    await meta.batch([
      { type: 'put', key: 'state', value: Buffer.from(state) },
      ...(run ? [jsonWrite('run', run)] : []),
    ])
  }

  async lastRun(): Promise<Run> {
    return JSON.parse(Buffer.from((await (await this.#readable()).meta.get('run')) ?? '{}').toString())
  }

  /** Whether blocks may have been lost, and nobody has compared the pins with the store since. */
  async isUnchecked(): Promise<boolean> {
    return (await this.#readable()).meta.has('unchecked')
  }

  async setUnchecked(isUnchecked: boolean): Promise<void> {
    const { meta } = await this.#writable()
    await (isUnchecked ? meta.put('unchecked', new Uint8Array()) : meta.del('unchecked'))
  }

  async row(key: Uint8Array): Promise<Row | undefined> {
    const { rows } = await this.#readable()
    const encoded = await rows.get(key)
    return encoded === undefined ? undefined : decodeRow(encoded)
  }

  /** @returns null when the database finds it damaged; the caller checks its hash */
  async packed(key: Uint8Array): Promise<Uint8Array | undefined | null> {
    return (await this.#readable()).packed.get(key).catch(nullIfDamaged)
  }

  /** Records in the version of the index that the store has packs. */
  async allowPacks(): Promise<void> {
    await setVersion((await this.#writable()).database, VERSION_WITH_PACKS)
  }

  async *packEntries(): AsyncGenerator<[pack: number, entry: PackEntry]> {
    for await (const [key, value] of (await this.#readable()).packs.entries())
      yield [Number(Buffer.from(key).toString()), JSON.parse(Buffer.from(value).toString())]
  }

  /** Removes deleted blocks from the files of the database. @returns false if the disk has no room for that */
  async compact(isThorough: boolean, signal: AbortSignal): Promise<boolean> {
    const { staleBytes = 0 } = this.#totals
    if (staleBytes < (isThorough ? 1 : COMPACTED_FROM.bytes)) return true
    if (!(await this.#init.canReopen())) return false
    const size = await directorySize(this.#path)
    if (!isThorough && staleBytes < size * COMPACTED_FROM.share) return true
    const { database, packed } = await this.#writable()
    const step = Math.ceil((256 * COMPACTED_AT_ONCE_BYTES) / size)
    // Nearly all keys are SHA-256 hashes.
    for (let byte = step; byte < 256; byte += step) {
      if (roomFor('databases', this.#path) < 0) return false
      await database.compact(packed, Buffer.of(0x12, 32, byte - step), Buffer.of(0x12, 32, byte))
      signal.throwIfAborted()
    }
    await database.compactAll()
    this.#totals = { ...this.#totals, staleBytes: this.#totals.staleBytes! - staleBytes }
    await this.commit([])
    return true
  }

  /** In the order of the multihashes' bytes. */
  async list(after: Uint8Array | undefined, limit: number): Promise<{ key: Uint8Array; row: Row }[]> {
    const { rows } = await this.#readable()
    const listed: { key: Uint8Array; row: Row }[] = []
    for await (const [key, encoded] of rows.entries({ limit, ...(after !== undefined && { gt: after }) })) {
      listed.push({ key, row: decodeRow(encoded) })
    }
    return listed
  }

  /**
   * Resolves when the rows and their totals are on disk, all or none.
   *
   * @throws {CodedError} E_DISK_FULL when the rows may or may not be there; E_STORAGE_*
   */
  async commit(changes: readonly Change[], options: CommitOptions = {}): Promise<void> {
    try {
      await this.#write(options.isRepeated === true ? await this.#rebase(changes) : changes, options)
    } catch (error) {
      const isFull = error instanceof CodedError && error.code === 'E_DISK_FULL'
      if (!isFull || !(await this.#init.canReopen())) throw error
      // The failure may have been an earlier one in the background, and the disk may have room by now.
      await this.#write(await this.#rebase(changes), options)
    }
  }

  async #write(changes: readonly Change[], { onAccepted, packs = [] }: CommitOptions): Promise<void> {
    const opened = await this.#writable()
    onAccepted?.()
    const totals = changes.reduce(counted, this.#totals)
    this.#totals = totals
    const sync = changes.length === 0 || changes.some(({ isDeferred }) => isDeferred !== true)
    try {
      await opened.database.batch(
        [
          { sublevel: opened.rows, writes: changes.map(rowWrite) },
          { sublevel: opened.packed, writes: changes.flatMap(packedWrite) },
          { sublevel: opened.checksums, writes: changes.flatMap(checksumWrite) },
          { sublevel: opened.packs, writes: packs.map(([pack, entry]) => jsonWrite(String(pack), entry)) },
          { sublevel: opened.meta, writes: [jsonWrite('totals', totals)] },
        ],
        { sync },
      )
      this.#durable = totals
    } catch (error) {
      // All later writes fail too.
      this.#totals = this.#durable
      throw error
    }
  }

  /** Lets changes start from the rows that are there now, so that none counts twice. */
  async #rebase(changes: readonly Change[]): Promise<Change[]> {
    await this.#writable()
    return Promise.all(changes.map(async (change) => ({ ...change, before: await this.row(change.key) })))
  }

  async close(): Promise<void> {
    const opened = await this.#opened.catch(() => undefined)
    await opened?.database.close()
  }

  async #open(): Promise<Opened> {
    const onFatal = (error: CodedError): void => {
      if (error.code === 'E_DISK_FULL') this.#isFull = true
      else this.#init.onFatal(error)
    }
    const options = { onFatal, configKey: 'content.path', level: LEVEL, newestVersion: VERSION_WITH_PACKS }
    const database = await openDatabase(this.#path, options)
    const meta = database.sublevel('meta')
    const totals = await meta.get('totals').catch(async (error: unknown) => {
      await database.close()
      throw error
    })
    this.#durable = totals === undefined ? { bytes: 0, blocks: 0 } : JSON.parse(Buffer.from(totals).toString())
    this.#totals = this.#durable
    // A block needs no checksum: it is checked by its hash, and a damaged one can be fetched again.
    const packed = database.sublevel('packed', { selfChecked: true })
    // Earlier releases kept a checksum for each file here. It goes with the file.
    const checksums = database.sublevel('checksums', { selfChecked: true })
    return { database, meta, packed, checksums, rows: database.sublevel('rows'), packs: database.sublevel('packs') }
  }

  #readable(): Promise<Opened> {
    return this.#isLost ? this.#writable() : this.#opened
  }

  /**
   * After a full disk, the database's log ends in a torn record, and nothing may be written after it. Reopening starts
   * a new log and reloads the totals from disk.
   */
  #writable(): Promise<Opened> {
    if (this.#isFull || this.#isLost) {
      this.#isFull = this.#isLost = false
      this.#opened = this.#reopen(this.#opened)
      this.#opened.catch(() => (this.#isLost = true))
    }
    return this.#opened
  }

  async #reopen(broken: Promise<Opened>): Promise<Opened> {
    const opened = await broken.catch(() => undefined)
    if (opened !== undefined && !(await this.#init.canReopen())) {
      // It refuses writes as before, and is still read.
      this.#isFull = true
      return opened
    }
    await opened?.database.close()
    return this.#open()
  }
}

function nullIfDamaged(error: unknown): null {
  if (error instanceof CodedError && error.code === 'E_STORAGE_CORRUPT') return null
  throw error
}

export const isInner = (row: Row | undefined): boolean => row?.packed === true && row.place === undefined

export function counted({ bytes, blocks, innerBytes = 0, staleBytes = 0 }: Totals, { row, before }: Change): Totals {
  const growth = (isInner(row) ? row!.bytes : 0) - (isInner(before) ? before!.bytes : 0)
  return {
    bytes: bytes + (row?.bytes ?? 0) - (before?.bytes ?? 0),
    blocks: blocks + (row === undefined ? 0 : 1) - (before === undefined ? 0 : 1),
    innerBytes: Math.max(0, innerBytes + growth),
    staleBytes: staleBytes + Math.max(0, -growth),
  }
}

function rowWrite({ key, row }: Change): Write {
  return row === undefined ? { type: 'del', key } : { type: 'put', key, value: encodeRow(row) }
}

function packedWrite({ key, row, before, bytes }: Change): Write[] {
  if (bytes !== undefined && row?.packed === true) return [{ type: 'put', key, value: bytes }]
  return isInner(before) && !isInner(row) ? [{ type: 'del', key }] : []
}

function checksumWrite({ key, row, before }: Change): Write[] {
  return before?.packed === false && row?.packed !== false ? [{ type: 'del', key }] : []
}

function jsonWrite(key: string, value: object | undefined): Write {
  return value === undefined ? { type: 'del', key } : { type: 'put', key, value: Buffer.from(JSON.stringify(value)) }
}
