import type { HostedCopy, PinHosting } from '../../../files/pins/index.ts'
import type { HostedHead, KeptHead, Label } from './peer-routes.ts'

/** What a host is to keep of one pin or folder. */
export interface Wanted {
  /** The CID of a pin, or `folder:ID`. */
  subject: string
  /** All roots that the host is to hold, oldest first. It releases the subject's other roots once it holds these. */
  roots: readonly string[]
  /** The newest head of a folder. The host takes it once it holds all roots. */
  head?: HostedHead | undefined
  label?: Label | undefined
  /** Tells whether the host's head has changes that this cell lacks. The host is then sent nothing. */
  mustMerge?(kept: KeptHead): Promise<boolean>
}

export interface FoundHeads {
  /** Highest access list first, then highest sequence. The caller must verify each version, because a host can lie. */
  heads: (KeptHead & { host: string; peerId: string })[]
  /** The cells of which no full node answered. */
  silent: string[]
}

/** The tenant's side of hosting. `host` is the name of another cell. Only `find`, `copies` and `place` work on a light node. */
export interface Hosting extends PinHosting {
  /**
   * Brings a host up to date, audits it when that is due, and records the outcome for `copies`, `doctor` and alerts. A
   * failure of the host is an outcome, not an error. Call it again until the state is `held`, and then now and then.
   */
  keep(host: string, wanted: Wanted, signal: AbortSignal): Promise<HostedCopy>
  /** Ends a copy. The cell tells the host as soon as it can, and the host keeps the content for its retention time. */
  release(host: string, subject: string): Promise<void>
  /** Returns the last outcome at each host of these subjects, without asking the hosts. */
  copies(subjects: readonly string[], signal: AbortSignal): Promise<Record<string, HostedCopy[]>>
  /** Asks every cell, this one included, for the heads that it keeps under a public recovery key. */
  find(key: Uint8Array, signal: AbortSignal): Promise<FoundHeads>
}
