import { statSync } from 'node:fs'
import { chmod } from 'node:fs/promises'
import { basename } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { ClassicLevel, type OpenOptions } from 'classic-level'
import type { Advice } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { declareFormat, writableVersion } from '../host/trial.ts'
import { checkFiles } from './check-files.ts'
import { unseal } from './checksum.ts'
import { directorySize } from './directory-size.ts'
import { spaceAt } from './disk-room.ts'
import { writeFileList } from './file-list.ts'
import { ensureDataDirectory } from './files.ts'
import { GroupCommit, type Commit } from './group-commit.ts'
import { GroupRead } from './group-read.ts'
import { InlineReads } from './inline-reads.ts'
import { runMigrations, type StoreName } from './migrate.ts'
import { writeDelayOf } from './slow-writes.ts'
import { RESTORE_HINT, storageError } from './storage-error.ts'
import { LevelBackedSublevel, openLevelSublevel, type Level, type LevelOperation } from './sublevel.ts'
import type { Sublevel, SublevelOptions, Write, WriteOptions } from './sublevel.ts'
import { SyncMark } from './sync-mark.ts'
import { flushDrive } from '../system/files.ts'
import { IS_WINDOWS } from '../system/system.ts'

/** Version of the data layout. A newer store is refused, an older one is migrated, none is ever downgraded. */
export const DATA_VERSION = 1
/** The node's own database gets this version when a pin first records parts (`node/files/content/pins/parts.ts`). */
export const VERSION_WITH_PARTS = 2
const META = 'kairos-meta'
const VERSION_KEY = 'version'

/** The node's database. Writes are durable by default, and every read is checked. */
export interface Database {
  /** The same object for the same name; options count at the first call. */
  sublevel(name: string, options?: SublevelOptions): Sublevel
  /** One atomic batch over several sublevels. */
  batch(parts: { sublevel: Sublevel; writes: Write[] }[], options?: WriteOptions): Promise<void>
  /**
   * Reads a snapshot of all rows, for a backup; {@link loadRows} writes them. Their checksums are checked, so a
   * database with a `selfChecked` sublevel cannot be read in this way.
   *
   * @param prefix - the prefix of the sublevels' names; a whole name ends in `!`
   */
  rows(prefix?: string): AsyncIterable<DatabaseRow>
  /** Returns the space of deleted rows between two keys to the file system. LevelDB alone may take long to do so. */
  compact(sublevel: Sublevel, from: Uint8Array, to: Uint8Array): Promise<void>
  /** Like `compact`, for all rows. */
  compactAll(): Promise<void>
  /** Waits for accepted writes. Idempotent. */
  close(): Promise<void>
}

/** The key is `!SUBLEVEL!KEY`. */
type DatabaseRow = readonly [key: Uint8Array, value: Uint8Array]

const SEPARATOR = 0x21
/** The open databases of this process, by directory. */
const OPENED = new Map<string, Database>()

/** A database that another part of the node has opened, and will close. @throws {CodedError} E_STORAGE_CLOSED */
export function openedAt(directory: string): Pick<Database, 'rows'> {
  const database = OPENED.get(directory)
  if (database === undefined) throw new CodedError('E_STORAGE_CLOSED', `the database in ${directory} is not open`)
  return database
}

/** Writes rows that `rows` has read from another database. */
export function loadRows(database: Database, rows: readonly DatabaseRow[]): Promise<void> {
  const parts = Map.groupBy(rows, ([key]) => splitKey(key).name)
  return database.batch(
    Array.from(parts, ([name, own]) => ({
      sublevel: database.sublevel(name),
      writes: own.map(([key, value]): Write => ({ type: 'put', key: splitKey(key).key, value })),
    })),
  )
}

function splitKey(prefixed: Uint8Array): { name: string; key: Uint8Array } {
  const end = prefixed.indexOf(SEPARATOR, 1)
  return { name: Buffer.from(prefixed.subarray(1, end)).toString(), key: prefixed.subarray(end + 1) }
}

/** LevelDB maps each open 2 MiB table into memory. With its default of 1000, a large database would use most of it. */
const MAX_OPEN_FILES = 64
/** A node has eight databases. With LevelDB's defaults, each would take 12 MiB in the course of hours or days. */
const MEMORY = { cacheSize: 1_048_576, writeBufferSize: 2_097_152 }
/** With less free space, a database takes a smaller write buffer, which makes its compactions need less room. */
const TIGHT_DISK = { freeBytes: 268_435_456, writeBufferSize: 1_048_576 }
/** All keys lie between these two, which no row has. */
const BOUNDS = [Buffer.of(0), Buffer.of(0xff)] as const
/** A database up to this size can be rewritten in one compaction, even on a nearly full disk. */
const REWRITTEN_BYTES = 8_388_608

export interface DatabaseOptions {
  /** Called once when the store can no longer be trusted (a failed write or fsync, a corrupt read): stop the node. */
  onFatal: (error: CodedError) => void
  /** Configuration key that names the directory, for hints. */
  configKey?: string
  /** What the operator is to do when this database is damaged: the hint of E_STORAGE_CORRUPT. */
  remedy?: string | Advice
  /** The newest data version that the caller can read, if it is above DATA_VERSION (see {@link setVersion}). */
  newestVersion?: number
  /** Runs the migrations of this store that are due. A restore leaves it out while it fills a new database with old rows. */
  migrations?: StoreName
  /** Spends up to one more flush a second, so that a file that was cut short is noticed after a power cut too. */
  flushesMark?: boolean
  /** LevelDB options that differ from the usual ones. */
  level?: Pick<OpenOptions, 'cacheSize' | 'compression' | 'maxOpenFiles' | 'writeBufferSize'>
}

/**
 * Opens the database, making it where there is none. Damage is refused, and the files stay as they are.
 *
 * @throws {CodedError} E_STORAGE_CORRUPT, E_DATA_VERSION, E_LOCKED, E_STORAGE_UNWRITABLE,
 *   E_DISK_FULL
 */
export async function openDatabase(directory: string, options: DatabaseOptions): Promise<Database> {
  await ensureDataDirectory(directory, options.configKey)
  // LevelDB lets everybody read its files. A file system without modes may still hold a store that has no secrets.
  if (!IS_WINDOWS && (statSync(directory).mode & 0o077) !== 0) await chmod(directory, 0o700).catch(() => undefined)
  const explain = (error: unknown) =>
    withRemedy(levelError(error, directory, options.configKey), directory, options.remedy)
  const sequence = await checkFiles(directory).catch((error: unknown) => Promise.reject(explain(error)))
  const isTight = spaceAt(directory).free < TIGHT_DISK.freeBytes
  const level: Level = new ClassicLevel(directory, {
    maxOpenFiles: MAX_OPEN_FILES,
    ...MEMORY,
    ...options.level,
    ...(isTight && { writeBufferSize: TIGHT_DISK.writeBufferSize }),
    keyEncoding: 'view',
    valueEncoding: 'view',
  })
  let mark: SyncMark | undefined
  let opened = false
  // While the database is opening, a failure is thrown and there is nothing to stop.
  const onFatal = (error: CodedError) => void (opened && options.onFatal(error))
  try {
    await level.open()
    if (isTight) await awaitCompactions(level)
    mark = await SyncMark.open(directory, sequence, options.flushesMark)
    const database = new LevelDatabase(level, mark, { explain, onFatal })
    declareFormat(USUAL_FORMAT, DATA_VERSION)
    const { newestVersion = options.migrations === 'node' ? VERSION_WITH_PARTS : undefined } = options
    if (newestVersion !== undefined) declareFormat(formatOf(directory), newestVersion)
    FORMATS.set(database, formatOf(directory))
    const isNew = await checkVersion(level, database, directory, newestVersion ?? DATA_VERSION)
    if (options.migrations !== undefined)
      await runMigrations(options.migrations, { database, directory, meta: database.sublevel(META), isNew })
    opened = true
    OPENED.set(directory, database)
    return database
  } catch (error) {
    await level.close()
    await mark?.close()
    throw explain(error)
  }
}

/**
 * Waits for the compactions that LevelDB begins when it opens. A read during one of them keeps its old files until the
 * next one ends, which doubles the room that they need. Compacting an empty range waits for the one that is under way.
 */
async function awaitCompactions(level: Level): Promise<void> {
  let tables: string
  do {
    tables = level.getProperty('leveldb.sstables')
    await level.compactRange(Buffer.of(0), Buffer.of(0))
  } while (tables !== level.getProperty('leveldb.sstables'))
}

interface Failures {
  explain: (error: unknown) => CodedError
  onFatal: (error: CodedError) => void
}

class LevelDatabase implements Database {
  readonly #level: Level
  readonly #mark: SyncMark
  readonly #failures: Failures
  readonly #group: GroupCommit<LevelOperation>
  readonly #pooled: GroupRead
  readonly #inline = new InlineReads()
  readonly #sublevels = new Map<string, LevelBackedSublevel>()
  #failed = false

  constructor(level: Level, mark: SyncMark, failures: Failures) {
    this.#mark = mark
    this.#level = level
    this.#failures = failures
    this.#pooled = new GroupRead({ one: (key) => level.get(key), many: (keys) => level.getMany(keys) })
    this.#group = new GroupCommit(
      (operations, sync) => this.#write(operations, sync),
      (error) => this.#fail(failures.explain(error)),
    )
  }

  sublevel(name: string, options?: SublevelOptions): Sublevel {
    return this.#open(name, options)
  }

  async batch(parts: { sublevel: Sublevel; writes: Write[] }[], options?: WriteOptions): Promise<void> {
    const prepared = parts.map(({ sublevel, writes }) => this.#open(sublevel.name).prepare(writes, options))
    await this.#group.commit({
      operations: prepared.flatMap(({ operations }) => operations),
      bytes: prepared.reduce((sum, { bytes }) => sum + bytes, 0),
      sync: options?.sync ?? true,
    })
  }

  async *rows(prefix = ''): AsyncGenerator<DatabaseRow> {
    const gte = Buffer.from(`!${prefix}`)
    try {
      for await (const [key, sealed] of this.#level.iterator({ gte, lt: Buffer.concat([gte, Buffer.of(0xff)]) }))
        yield [key as Uint8Array, unseal(splitKey(key as Uint8Array).key, sealed)]
    } catch (error) {
      throw this.#readFailed(error)
    }
  }

  async compact({ name }: Sublevel, from: Uint8Array, to: Uint8Array): Promise<void> {
    const prefix = Buffer.from(`!${name}!`)
    await this.#level.compactRange(Buffer.concat([prefix, from]), Buffer.concat([prefix, to]))
    // The old files stay if a read was using them, and only the next compaction removes them (workarounds.md).
    await this.#level.compactRange(BOUNDS[0], BOUNDS[0])
  }

  /** One pass may leave deleted rows behind (workarounds.md). */
  async compactAll(): Promise<void> {
    const compact = (): Promise<void> =>
      this.#level.compactRange(...BOUNDS).catch((error: unknown) => Promise.reject(this.#failures.explain(error)))
    await compact()
    if ((await directorySize(this.#level.location)) <= REWRITTEN_BYTES)
      await this.#group.commit({ operations: BOUNDS.map((key) => ({ type: 'del', key })), bytes: 2, sync: true })
    await compact()
  }

  async close(): Promise<void> {
    if (OPENED.get(this.#level.location) === this) OPENED.delete(this.#level.location)
    await this.#group.close()
    const isOpen = this.#level.status === 'open'
    await this.#level.close()
    // A full disk must not fail the stop, and the files of a database that has failed prove nothing.
    if (isOpen && !this.#failed) await writeFileList(this.#level.location, this.#mark.written).catch(() => undefined)
    await this.#mark.close()
  }

  #open(name: string, options?: SublevelOptions): LevelBackedSublevel {
    const known = this.#sublevels.get(name)
    if (known !== undefined) return known
    const host = {
      commit: (commit: Commit<LevelOperation>) => this.#group.commit(commit),
      read: (key: Uint8Array) =>
        this.#inline.run(
          () => this.#level.getSync(key),
          () => this.#pooled.get(key),
        ),
      readSync: (key: Uint8Array) => this.#level.getSync(key),
      readFailed: (error: unknown) => this.#readFailed(error),
      explain: this.#failures.explain,
    }
    const opened = new LevelBackedSublevel(name, openLevelSublevel(this.#level, name), host, options)
    this.#sublevels.set(name, opened)
    return opened
  }

  async #write(operations: LevelOperation[], sync: boolean): Promise<void> {
    const delayMs = writeDelayOf(this.#level.location)
    if (delayMs > 0) await delay(delayMs)
    try {
      await this.#level.batch(operations, { sync })
      if (sync && flushDrive !== undefined) await flushDrive(this.#level.location)
      this.#mark.wrote(operations.length, sync)
    } catch (error) {
      throw this.#failures.explain(error)
    }
  }

  #readFailed(error: unknown): CodedError {
    const explained = this.#failures.explain(error)
    if (explained.code === 'E_STORAGE_CORRUPT' || explained.code === 'E_STORAGE_IO') this.#fail(explained)
    return explained
  }

  #fail(error: CodedError): void {
    if (this.#failed) return
    this.#failed = true
    if (error.code === 'E_STORAGE_CORRUPT') this.#mark.suspect()
    this.#failures.onFatal(error)
  }
}

/** The format of every database without a version of its own, also of one that this process has not opened. */
const USUAL_FORMAT = 'database'
/** The name of each open database's format. */
const FORMATS = new WeakMap<Database, string>()
const formatOf = (directory: string): string => `database ${basename(directory)}`

/**
 * Sets the data version of one database durably. Releases that do not know the version refuse to open it. A migration
 * calls this first, so one that does not wait for the end of a trial fails before it has changed anything.
 *
 * @throws {CodedError} E_UPDATE_TRIAL
 */
export async function setVersion(database: Database, version: number): Promise<void> {
  const format = FORMATS.get(database) ?? ''
  if (writableVersion(format, version, USUAL_FORMAT) < version)
    throw new CodedError('E_UPDATE_TRIAL', `the ${format} cannot get version ${version} while this release is on trial`)
  const [meta, value] = [database.sublevel(META), Buffer.from(String(version))]
  if (!value.equals((await meta.get(VERSION_KEY))!)) await meta.put(VERSION_KEY, value)
}

/** Returns a function that gives a database a version when it is first needed. It answers false while a trial forbids that. */
export function versionOnDemand(database: Database, version: number): () => Promise<boolean> {
  let isSet = false
  return async () => {
    if (isSet) return true
    if (writableVersion(FORMATS.get(database) ?? '', version, USUAL_FORMAT) < version) return false
    await setVersion(database, version)
    return (isSet = true)
  }
}

/** @returns whether the database is new */
async function checkVersion(level: Level, database: Database, directory: string, newest: number): Promise<boolean> {
  const meta = database.sublevel(META)
  const stored = await meta.get(VERSION_KEY)
  if (stored === undefined) {
    if ((await level.keys({ limit: 1 }).all()).length > 0) throw corrupt(directory, 'it is not a store of Kairos')
    await meta.put(VERSION_KEY, Buffer.from(String(writableVersion(formatOf(directory), DATA_VERSION, USUAL_FORMAT))))
    return true
  }
  const version = Number(Buffer.from(stored).toString())
  if (!Number.isInteger(version) || version < 1) throw corrupt(directory, 'its version record is not a number')
  if (version > newest) {
    throw new CodedError(
      'E_DATA_VERSION',
      `${directory} was written by a newer release (data version ${version}, this one reads up to ${newest})`,
      { hint: 'install that release again; data is never downgraded' },
    )
  }
  return false
}

function corrupt(directory: string, why: string, cause?: unknown): CodedError {
  return new CodedError('E_STORAGE_CORRUPT', `the database in ${directory} is corrupt: ${why}`, { cause })
}

function withRemedy(error: CodedError, directory: string, hint: string | Advice = RESTORE_HINT): CodedError {
  return error.code === 'E_STORAGE_CORRUPT'
    ? new CodedError(error.code, error.message, {
        hint,
        details: { kind: 'damaged-database', subject: directory },
        cause: error.cause,
      })
    : error
}

/** What LevelDB says of a table that was cut short or deleted while the database was open. */
const LOST_TABLE = /\.(ldb|sst): (Invalid argument|No such file)/

/** LevelDB gives the system's text, not its number. */
const ERRNO_BY_TEXT: [text: string, errno: string][] = [
  ['No space left on device', 'ENOSPC'],
  ['Disk quota exceeded', 'EDQUOT'],
  ['Permission denied', 'EACCES'],
  ['Read-only file system', 'EROFS'],
]

/** LevelDB's own errors; opening wraps the reason in `cause`. */
function levelError(error: unknown, directory: string, configKey?: string): CodedError {
  if (error instanceof CodedError) return error
  const { code, cause } = error as { code?: string; cause?: unknown }
  if (code === 'LEVEL_DATABASE_NOT_OPEN' && cause !== undefined) return levelError(cause, directory, configKey)
  if (code === 'LEVEL_DATABASE_NOT_OPEN' || code === 'LEVEL_ITERATOR_NOT_OPEN') {
    return new CodedError('E_STORAGE_CLOSED', 'the database is closed', { cause: error })
  }
  if (code === 'LEVEL_LOCKED') {
    return new CodedError('E_LOCKED', `another process has opened ${directory}`, {
      hint: 'stop the other node, or choose another directory with --path',
      cause: error,
    })
  }
  // oxlint-disable-next-line kairos/no-english-match -- the text is from LevelDB
  if (code === 'LEVEL_CORRUPTION' || LOST_TABLE.test(messageOf(error)))
    return corrupt(directory, messageOf(error), error)
  const errno = ERRNO_BY_TEXT.find(([text]) => messageOf(error).includes(text))?.[1]
  return storageError(errno === undefined ? error : { code: errno }, directory, configKey)
}
