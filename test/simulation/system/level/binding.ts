/** Takes the place of the native module of `classic-level`. The library's JavaScript runs as it is. */
import { drawDiskDelayMs, enterDiskCall } from '../disk/node-fs.ts'
import { currentTask, later, unsimulated } from '../kernel.ts'
import type { Write } from './format.ts'
import { findPlace, levelError, readValue, Store, type StoredRow } from './store.ts'

type Bytes = string | Uint8Array
type Range = Partial<Record<'gt' | 'gte' | 'lt' | 'lte', Bytes>> & { reverse?: boolean; limit?: number }
type Options = Range & Record<string, any>

const VALUE_AS_BUFFER = 4
const ITERATOR_ENDED = 1
const HIGH_WATER_BYTES = 16_384
/** LevelDB reports the C library's text for an error. */
const ERROR_TEXTS: Record<string, string> = {
  EACCES: 'Permission denied',
  EIO: 'Input/output error',
  ENOENT: 'No such file or directory',
  ENOSPC: 'No space left on device',
  EROFS: 'Read-only file system',
}

interface Cursor {
  store: Store
  /** A snapshot of the range, in the order of reading. */
  rows: StoredRow[]
  place: number
  left: number
  flags: Uint8Array
  options: Options
}

const toKey = (key: Bytes): string => Buffer.from(key).toString('latin1')
const decode = (bytes: Buffer | undefined, isText: boolean) => bytes && (isText ? bytes.toString() : Buffer.from(bytes))
const readLimit = ({ limit = -1 }: Range): number => (limit < 0 ? Infinity : limit)

function callNow<T>(store: Store, work: () => T): T {
  enterDiskCall()
  try {
    return work()
  } catch (error) {
    const { errno, code = '', path = store.directory } = error as NodeJS.ErrnoException
    throw errno === undefined ? error : levelError('LEVEL_IO_ERROR', `IO error: ${path}: ${ERROR_TEXTS[code] ?? code}`)
  }
}

function callLater<T>(store: Store, work: () => T, isSync = false): Promise<T> {
  return later(drawDiskDelayMs(isSync), 'database', () => callNow(store, work))
}

const lastChanges = new WeakMap<Store, Promise<void>>()

/** LevelDB has one writer at a time. */
function inTurn(store: Store, change: () => Promise<void>): Promise<void> {
  const done = lastChanges.get(store)?.then(change, change) ?? change()
  lastChanges.set(store, done)
  return done
}

function write(store: Store, writes: Write[], { sync }: Options): Promise<void> {
  if (sync === true) currentTask().machine.meter.counts.syncs++
  return inTurn(store, async () => {
    if (writes.length === 0) return
    await callLater(store, () => store.append(writes))
    if (sync === true) await callLater(store, () => store.sync(), true)
    store.apply(writes)
  })
}

function selectRange({ rows }: Store, { gt, gte, lt, lte, reverse }: Range): StoredRow[] {
  const before = (key?: Bytes) => (key === undefined ? undefined : findPlace(rows, toKey(key)))
  const behind = (key?: Bytes) => (key === undefined ? undefined : findPlace(rows, `${toKey(key)}\0`))
  const selected = rows.slice(before(gte) ?? behind(gt), behind(lte) ?? before(lt))
  return reverse === true ? selected.reverse() : selected
}

function readEntries(cursor: Cursor, most: number): unknown[] {
  const { keys, values, keyEncoding, valueEncoding, highWaterMarkBytes = HIGH_WATER_BYTES } = cursor.options
  const entries: unknown[] = []
  for (let bytes = 0; entries.length < most && bytes <= highWaterMarkBytes; cursor.left--) {
    const row = cursor.rows[cursor.place++]
    if (row === undefined || cursor.left === 0) {
      cursor.flags[0] = ITERATOR_ENDED
      break
    }
    const stored = readValue(row)
    const [key, value] = [keys ? Buffer.from(row.key, 'latin1') : undefined, values ? stored : undefined]
    entries.push([decode(key, keyEncoding === 'utf8'), decode(value, valueEncoding === 'utf8')])
    bytes += (key?.length ?? 0) + (value?.length ?? 0)
  }
  return entries
}

/** The read happens at the call, because the library takes its snapshot then. */
async function read<T>(store: Store, work: () => T): Promise<T> {
  const result = callNow(store, work)
  return later(drawDiskDelayMs(), 'database', () => result)
}

const get = (store: Store, flags: number, key: Bytes) => decode(store.get(toKey(key)), (flags & VALUE_AS_BUFFER) === 0)

const FUNCTIONS = {
  db_init: () => new Store(),
  db_open(store: Store, directory: string) {
    currentTask().hasOpenedStore = true
    return callLater(store, () => store.open(directory), true)
  },
  db_close: (store: Store) => inTurn(store, () => callLater(store, () => store.close())),
  db_compact_range: (store: Store) => inTurn(store, () => callLater(store, () => store.compact(), true)),
  db_get_property: (_store: Store, name: string) => (name === 'leveldb.sstables' ? '' : unsimulated(name)),

  db_get: (store: Store, flags: number, key: Bytes) => read(store, () => get(store, flags, key)),
  db_get_sync: (store: Store, flags: number, key: Bytes) => callNow(store, () => get(store, flags, key)),
  db_get_many: (store: Store, keys: Bytes[], { valueEncoding }: Options) =>
    read(store, () => keys.map((key) => decode(store.get(toKey(key)), valueEncoding === 'utf8'))),
  db_has: (store: Store, key: Bytes) => read(store, () => store.get(toKey(key)) !== undefined),

  db_put: (store: Store, key: Bytes, value: Bytes, options: Options) =>
    write(store, [{ key: toKey(key), value: Buffer.from(value) }], options),
  db_del: (store: Store, key: Bytes, options: Options) => write(store, [{ key: toKey(key) }], options),
  db_clear(store: Store, options: Options) {
    const rows = selectRange(store, options).slice(0, readLimit(options))
    const deletions = rows.map(({ key }) => ({ key }))
    return write(store, deletions, {})
  },
  batch_do(store: Store, operations: { type: string; key: Bytes; value: Bytes }[], options: Options) {
    const writes = operations.map(({ type, key, value }) => ({
      key: toKey(key),
      value: type === 'put' ? Buffer.from(value) : undefined,
    }))
    return write(store, writes, options)
  },

  iterator_init(store: Store, flags: Uint8Array, options: Options): Cursor {
    return { store, rows: selectRange(store, options), place: 0, left: readLimit(options), flags, options }
  },
  iterator_nextv: (cursor: Cursor, most: number) => callLater(cursor.store, () => readEntries(cursor, most)),
  iterator_seek(cursor: Cursor, target: Bytes): void {
    const sought = toKey(target)
    const place = cursor.rows.findIndex(({ key }) => (cursor.options.reverse === true ? key <= sought : key >= sought))
    cursor.place = place < 0 ? cursor.rows.length : place
  },
  iterator_abort(): void {},
  iterator_close(): void {},
}

export const levelBinding = new Proxy(FUNCTIONS, {
  get: (functions, name) => Reflect.get(functions, name) ?? (() => unsimulated(`LevelDB's ${String(name)}`)),
})
