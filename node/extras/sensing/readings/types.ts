import type { Going, Loss } from '../../../base/host/departure.ts'
import type { Recording } from '../../../sensing/signals/index.ts'
import type { Columns, Span } from './format/columns.ts'
import type { Amendments } from './format/amendments.ts'
import type { SeriesRun } from './format/merge.ts'
import type { IsWanted, Table } from './format/table.ts'
import type { Root } from './format/root.ts'
import type { Entry } from './format/tree.ts'

/** The readings that one site has handed in for one signal. Its root's signature has been checked. */
export interface SiteRecord {
  readonly cid: string
  /** If the record has amendments, `entries` are those of the amended index. */
  readonly root: Root
  readonly amendments?: Amendments & { readonly cid: string }
  /** The site's present name, if its cell has renamed it. */
  readonly renamed?: string
}

/** A record together with what the site has not handed in yet. */
export interface SiteView extends SiteRecord {
  /**
   * The site's further readings in the span, ordered, and without those that the record has. It is undefined if the site
   * did not answer, and readings may then be missing, above all those after `root.atMs`.
   */
  readonly open: Table | undefined
  /** The site was reached but gave no readings or not all, so its backlog may hold some of any time. */
  readonly isBehind: boolean
}

export type Named = Pick<Root, 'site' | 'siteName'>

export interface View extends Found<SiteView> {
  /** The names of the sites that have readings in the span, but whose first root the cell has not taken yet. */
  readonly waiting: string[]
}

export interface Found<Site> {
  /** Ordered by signal and by the name of the site. */
  readonly sites: Site[]
  /** The cells that did not answer or have no quorum. Their sites are missing or may be out of date. */
  readonly silentCells: string[]
  /** Those of the silent cells that did answer, but lack the content of a record. */
  readonly lackingCells: string[]
}

export interface ReadChoice {
  /** By default all series are read. */
  readonly isWanted?: IsWanted
  /** The time at which segments count as expired; by default the present. */
  readonly nowMs?: number
}

/** Reads the records of all cells, on any member. The caller checks the rights of its own caller. */
export interface ReadingsStore {
  /** Returns the records of one signal or of all. It asks no site. */
  records(name: string | undefined, signal: AbortSignal): Promise<Found<SiteRecord>>
  /** Asks the sites and then the cells, so that no reading is missed while it is being handed in. */
  view(name: string, span: Span, signal: AbortSignal, isWanted?: (site: Named) => boolean): Promise<View>
  /** Returns a root, a block of an index or a segment, checked against its CID. @throws if it is unavailable */
  block(cell: string, cid: string, signal: AbortSignal): Promise<Uint8Array>
  /** Like `block`, but decoded and cached. Use it with `entriesIn`. */
  entries(cell: string, cid: string, signal: AbortSignal): Promise<readonly Entry[]>
  table(cell: string, cid: string, signal: AbortSignal, isWanted?: IsWanted): Promise<Table>
  /** Yields the readings of a span, each once and each series in order. It skips expired segments, and throws if another is unavailable. */
  read(site: SiteView, span: Span, signal: AbortSignal, choice?: ReadChoice): AsyncGenerator<SeriesRun>
  /** Has a site hand in its readings. Resolves when its cell has agreed on the root. @throws if the site is away */
  handIn(root: Pick<Root, 'signal' | 'site'>, signal: AbortSignal): Promise<void>
  /**
   * Adds earlier readings, in any order, to a signal that this node keeps. If `batches` throws, nothing is stored.
   *
   * @returns the number of readings, repeated ones included, once they are durable on this node
   * @throws {CodedError} E_NOT_KEPT, E_READINGS_INVALID, E_READINGS_FULL, E_READINGS_SERIES, E_DISK_FULL
   */
  import(name: string, batches: AsyncIterable<Columns | Table>, series?: string): Promise<number>
}

/** What other features get from `await node.load(readings)`. */
export interface Readings extends ReadingsStore, Recording {
  /** Hands in the backlog of every signal of this node. @returns what the cell has not taken */
  handInAll(going: Going): Promise<Loss[]>
  /** Does not wait again for a node that has been silent, so it may lack the readings of one that has just returned. */
  readonly hurried: Pick<ReadingsStore, 'records' | 'view'>
}
