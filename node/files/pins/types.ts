import type { VerifyRow, AddEntry, AddOptions, AddRow, ContentOperations } from '../content/index.ts'
import type { PinFilter, PinPage } from './routes.ts'
import type {
  PinDocument,
  PinExportRow,
  PinImportRow,
  PinListDocument,
  PinOptions,
  PinRefusedRow,
  PinRemoval,
  PinRemovalDocument,
  PinRewrite,
  PinStatus,
  PinStatusDocument,
  PinStatusListDocument,
  PinUpdate,
  PinWait,
  RepairPlanDocument,
} from './schemas.ts'
import type { Addition, AddPinRow } from './schemas.ts'
import type { Asker } from '../../base/http/caller.ts'

/**
 * The operations on a node's pinset. On a full node that is the agreed pinset of its cell; on a node that is in no cell
 * (light, witness) it is what that node itself keeps, and `replication` does not apply.
 *
 * `pins` tell what was agreed; a status tells what was observed, and is never part of the agreement.
 */
export interface PinOperations {
  /**
   * Agrees on a pin; one that is there already is changed. Resolves when it is committed, not when it is held.
   *
   * @param path - CID, or CID/path, which is resolved first
   * @throws {CodedError} E_CID_INVALID, E_PIN_SHORT with the shortfall named, E_NO_QUORUM, E_OUTCOME_UNKNOWN, E_STATE_FULL
   */
  add(path: string, options: PinOptions, asker: Asker): Promise<PinDocument>
  /** As `add`, then one document whenever something changed, until `wait.copies` copies are pinned. @throws {CodedError} as `untilPinned` */
  /** Only on a light node. It asks the cell even if this node has a pin of its own, for a check of a token's rights. */
  findInCell?(path: string, asker: Asker): Promise<PinDocument | undefined>
  addAndWait(path: string, options: PinOptions, wait: PinWait, asker: Asker): AsyncIterable<PinStatusDocument>
  /** Ends a claim, and unpins the content if it was the last. @throws {CodedError} E_PIN_UNKNOWN */
  remove(path: string, asker: Asker, which?: PinRemoval): Promise<PinRemovalDocument>
  /** Pins `to` with the options of `from`; `from` is unpinned in the same step unless `keep`. People use `movePin`. @throws E_PIN_UNKNOWN */
  update(from: string, to: string, options: PinUpdate, asker: Asker): Promise<PinDocument>
  /** One page in the order that was asked for; never loads all. */
  list(filter: PinFilter, page: PinPage, asker: Asker): Promise<PinListDocument>
  /** Returns one pin. @throws {CodedError} E_PIN_UNKNOWN */
  get(path: string, asker: Asker): Promise<PinDocument>
  /** Observed status of one pin at every node that it is allocated to; with `local` at this node alone. */
  status(path: string, options: Observing, asker: Asker): Promise<PinStatusDocument>
  /** As `status` of one page of pins; `statuses` keeps those that have a copy in one of these. */
  statuses(
    filter: PinFilter & { statuses?: readonly PinStatus[] },
    page: PinPage & Omit<Observing, 'isContinued'>,
    asker: Asker,
  ): Promise<PinStatusListDocument>
  /**
   * Tries again at once what failed, at every node that is to hold it and is there, or with `local` at this one alone; all
   * that failed when no pin is named.
   *
   * @returns how many copies
   * @throws {CodedError} E_PIN_UNKNOWN, and why a node did not try again
   */
  recover(path: string | undefined, options: { local: boolean }, asker: Asker): Promise<{ recovered: number }>
  /** Reads every block of a pin here, checks its hash; `repair` fetches what is damaged or missing from other copies. */
  verify(path: string, options: { repair: boolean }, asker: Asker): AsyncIterable<VerifyRow>
  /** What repair and rebalance would move now, nothing is changed. */
  plan(limit?: number): Promise<RepairPlanDocument & Named>
  /** Every pin, oldest first, as it goes into a file. */
  export(asker: Asker): AsyncIterable<PinExportRow>
  /**
   * In batches; what is there already is changed, but never kept for a shorter time. A line that came as `refused` is passed on and counted.
   *
   * @returns rows that were refused, and the total at the end
   */
  import(lines: AsyncIterable<PinImportLine>, rewrite: PinRewrite, asker: Asker): AsyncIterable<PinImportRow>
  /** The same reads without a quorum. Absent where no read needs one. */
  stale?(): PinReads
}

export interface Observing {
  local: boolean
  /** The question continues a list, so it does not wait again for a holder that was silent a moment ago. */
  isContinued?: boolean
  /** How long a holder may take to answer, if that is to be shorter than usual. */
  waitMs?: number
}

export type PinReads = Pick<PinOperations, 'list' | 'get' | 'status' | 'statuses' | 'plan' | 'export'>

export function readsOf(pins: PinOperations, stale: boolean | undefined): PinReads {
  return (stale === true ? pins.stale?.() : undefined) ?? pins
}

/** Names of the peers that a document speaks of, by peer id; one that is not known is its own name. */
export interface Named {
  names: Record<string, string>
}

/** A line of a file, counted from 1. It holds a pin, or the reason why it is not a pin. */
export type PinImportLine = { type: 'pin'; line: number; pin: PinExportRow } | PinRefusedRow

/** Content operations whose `add` can also pin. */
export interface PinningContentOperations extends Omit<ContentOperations, 'add'> {
  /**
   * If `options.pin` is set, the rows are followed by the outcome of the pin of each root, which is each path without
   * `/`.
   */
  add(entries: AsyncIterable<AddEntry>, options: PinningAddOptions, asker: Asker): AsyncIterable<AddRow | AddPinRow>
}

export interface PinningAddOptions extends AddOptions {
  pin?: PinOptions
  /** Each root becomes a version of `pin.name`, or with `isOfPaths` of the name of its file. Absent makes no name. */
  naming?: Pick<Addition, 'source' | 'isNameGiven' | 'keep' | 'allowEmpty'> & { isOfPaths: boolean }
  /** Takes the place of the plain pin, where the content is also shared or published. */
  commit?: (cid: string, options: PinOptions) => Promise<PinDocument>
  /** With `pin`: goes on until copies are held. */
  wait?: PinWait
}

declare module '../../base/host/node-context.ts' {
  interface Operations {
    content: PinningContentOperations
    pins: PinOperations
  }
}
