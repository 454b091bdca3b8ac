import { codeOf } from '../../../protocols/shared/errors.ts'
import {
  cleanPath,
  findSources,
  joined,
  kuboLayout,
  MAX_BASES,
  Omissions,
  parentOf,
  readSource,
  type AddRow,
  type FilesOptions,
  type Found,
  type LayoutOptions,
  type TarEntry,
} from '../content/index.ts'
import { Reading, type Changes } from './reading.ts'
import { RecordFile, type Keeper, type Known } from './records.ts'
import { Stamper } from './stamper.ts'

const BATCH_ROWS = 1024

interface AddTreesOptions extends FilesOptions {
  layout: LayoutOptions
  /** Without it, no record is read or written. */
  keeper?: Keeper | undefined
  /** Reads every file, whatever the record says. */
  reread?: boolean | undefined
  /** Gets the rows of what was not sent, each before the next row of the node, so that together they are those of a first add. */
  onUnchanged?: ((rows: AddRow[]) => Promise<void>) | undefined
}

/** Gives the entries to a node. With `bases`, they are only the differences from those trees. */
type Send<Other> = (entries: AsyncIterable<TarEntry>, bases: string[] | undefined) => AsyncIterable<AddRow | Other>

/** The row of a directory that was named says how it has changed. The last such row says what all paths have left out. */
type RootRow = AddRow & { changes?: Changes; leftOut?: Record<string, string[]> }

/** Adds local files and directories, and reads only what has changed since each directory was last added. */
export class TreeAdd {
  readonly omitted = new Omissions()
  readings: Reading[] = []
  readonly #options: AddTreesOptions

  constructor(options: AddTreesOptions) {
    this.#options = options
  }

  async *run<Other extends object>(paths: string[], send: Send<Other>): AsyncGenerator<RootRow | Other> {
    const { keeper, layout, reread } = this.#options
    const [sources, stamper] = [await findSources(paths, this.#options, this.omitted), new Stamper()]
    const areDistinct = new Set(sources.map(({ name }) => name)).size === sources.length
    this.readings = sources.map((source) => {
      const isRecorded = keeper !== undefined && areDistinct && source.entries.get('')!.type === 'directory'
      const record = isRecorded ? new RecordFile(keeper, 'read', source.path) : undefined
      return new Reading(source, stamper, record, JSON.stringify(kuboLayout(layout) ?? {}))
    })
    // A pipe could not be read again after a refusal.
    const mayBuild =
      !reread && sources.every(({ entries }) => entries.get('')!.type === 'directory' || entries.get('')!.size > 0)
    const known = mayBuild ? this.readings.filter(({ base }) => base !== undefined).slice(0, MAX_BASES) : []
    for (const reading of known) reading.buildOnBase()
    let hasRows = false
    try {
      for await (const row of this.#rows(send, known.length > 0 ? known.map(({ base }) => base!) : undefined)) {
        hasRows = true
        yield row
      }
    } catch (error) {
      if (hasRows || codeOf(error) !== 'E_BASE_UNUSABLE') throw error
      for (const reading of known) reading.sendAll()
      yield* this.#rows(send, undefined)
    }
    for (const reading of this.readings) await reading.save()
  }

  async *#rows<Other extends object>(send: Send<Other>, bases: string[] | undefined): AsyncGenerator<RootRow | Other> {
    const byName = new Map(this.readings.map((reading) => [cleanPath(reading.source.name), reading]))
    const order = bases && this.#options.onUnchanged ? this.#inOrder() : undefined
    const last = this.readings.findLast(({ source }) => source.entries.get('')!.type === 'directory')
    for await (const row of send(this.#entries(), bases)) {
      const [reading, below = ''] = 'cid' in row ? locate(byName, row.path) : []
      const found = reading?.source.entries.get(below)
      if (found === undefined || !('cid' in row)) {
        yield row
        continue
      }
      const unchanged: AddRow[] = []
      for (let next = order?.next().value; next !== undefined && next !== found; next = order!.next().value)
        if ('path' in next && unchanged.push(next) === BATCH_ROWS) await this.#options.onUnchanged!(unchanged.splice(0))
      if (unchanged.length > 0) await this.#options.onUnchanged!(unchanged)
      Object.assign(found, { cid: row.cid }, row.dagSize !== undefined && { dagSize: row.dagSize })
      const changes = below === '' ? reading!.changes() : undefined
      const leftOut = below === '' && reading === last ? this.omitted.toJSON() : {}
      yield below === ''
        ? { ...row, ...(changes && { changes }), ...(Object.keys(leftOut).length > 0 && { leftOut }) }
        : row
    }
  }

  async *#entries(): AsyncGenerator<TarEntry> {
    for (const reading of this.readings) yield* readSource(reading.source, this.#options, this.omitted, reading)
  }

  /** Yields each entry in the order of a node's rows: the files, and then each directory after those that it holds. */
  *#inOrder(): Generator<Found | AddRow, undefined> {
    const names = new Map(this.readings.map((reading) => [reading, cleanPath(reading.source.name)]))
    const rowOf = (reading: Reading, below: string, found: Found): Found | AddRow => {
      const { cid, size, dagSize }: Known = found
      if (cid === undefined) return found
      const row = { path: joined(names.get(reading)!, below), cid, size }
      return dagSize === undefined ? row : { ...row, dagSize }
    }
    for (const reading of this.readings)
      for (const [below, found] of reading.source.entries)
        if (found.type !== 'directory') yield rowOf(reading, below, found)
    for (const reading of this.readings) {
      const open: [string, Found][] = []
      for (const [below, found] of reading.source.entries) {
        if (found.type !== 'directory') continue
        while (open.length > 0 && open.at(-1)![0] !== parentOf(below)) yield rowOf(reading, ...open.pop()!)
        open.push([below, found])
      }
      while (open.length > 0) yield rowOf(reading, ...open.pop()!)
    }
  }
}

/** The name of a source may have several parts. */
function locate(byName: ReadonlyMap<string, Reading>, path: string): [Reading?, string?] {
  for (let end = path.indexOf('/'); ; end = path.indexOf('/', end + 1)) {
    const reading = byName.get(end < 0 ? path : path.slice(0, end))
    if (reading !== undefined) return [reading, end < 0 ? '' : path.slice(end + 1)]
    if (end < 0) return []
  }
}
