import type { CID } from 'multiformats/cid'
import type { Member } from '../../../../../protocols/admission/types.ts'
import type { DeviceReport, FolderAnswers } from './schemas.ts'
import type { HostedRow } from './hosted.ts'
import type { Links } from './links.ts'
import type { Pruning } from './pruning.ts'

/** A folder's id and the name of its home cell. */
export interface FolderAddress {
  id: string
  cell: string
}

export interface HomeHead {
  version: string
  hosts: string[]
  /** The room for files on the node that answered. */
  freeBytes: number
  /** When the cell was last restored or recovered, in Unix milliseconds. It must then be told when a host's version is merged. */
  restoredAt?: number | undefined
  /** This node sees only the versions since its invitation. */
  isGuest?: boolean | undefined
  hasLinks?: boolean | undefined
  /** Whether a host refuses the head, because it has a later one. */
  isBehindHost?: boolean | undefined
  /** The pieces and other blocks of this version that the node lacks. */
  damaged: string[]
  /** The full node that answered, from which the version's blocks can be fetched. */
  peerId: string
}

export interface Commit {
  /** The head that the version replaces. Null creates the folder. */
  base: string | null
  /** The caller keeps the version's new blocks in its store until the commit has ended. */
  version: string
  /** The cells that are to keep a copy of a new folder. */
  hosts?: readonly string[] | undefined
}

/** What a device asks of a folder's home cell (docs/internals/folder-home.md). */
export interface FolderHome {
  /** @returns null if the cell has no such folder */
  head(folder: FolderAddress, signal: AbortSignal): Promise<HomeHead | null>
  /** Returns what the other connected full nodes lack of this head. Those that do not answer soon are left out. */
  damageElsewhere(folder: FolderAddress, head: HomeHead, signal: AbortSignal): Promise<string[]>
  /** Resolves when the head differs from `known` or a block is lost, and now and then while it is behind a host. It throws when the cell cannot be asked. */
  watch(folder: FolderAddress, known: string | null, signal: AbortSignal): Promise<void>
  /** @returns false if the head is no longer the base */
  commit(folder: FolderAddress, commit: Commit, signal: AbortSignal): Promise<boolean>
  /** Returns the versions that were committed up to `until` (Unix milliseconds), newest first, and at most 1000.
   * The versions that thinning has left follow only with `withThinned`, or if `until` lies among them. */
  history(
    folder: FolderAddress,
    signal: AbortSignal,
    page?: { until?: number; limit?: number; withThinned?: boolean },
  ): Promise<FolderAnswers['history']>
  /** `holders` counts the home cell's whole copies of the head. A host's `version` is the newest that it has whole. */
  copies(folder: FolderAddress, signal: AbortSignal): Promise<FolderAnswers['copies']>
  /** Gives this device's report to the full nodes that are connected. With null, it returns each one's reports. */
  devices(folder: FolderAddress, report: DeviceReport | null, signal: AbortSignal): Promise<FolderAnswers['devices'][]>
  setHosts(folder: FolderAddress, hosts: readonly string[], signal: AbortSignal): Promise<void>
  /** Tells a restored cell that the head has the files of a host's version, which it may now replace there. */
  confirmMerge(folder: FolderAddress, host: string, version: string, signal: AbortSignal): Promise<void>
  /** Ends the folder for all devices. The cell and the hosts keep its blocks for 30 days. */
  remove(folder: FolderAddress, signal: AbortSignal): Promise<void>
  /** Has the cell hold and serve a link. The caller keeps the root and the manifest in its store until this has ended. */
  link(
    folder: FolderAddress,
    link: { root: string; label: Uint8Array; lifetimeMs: number },
    signal: AbortSignal,
  ): Promise<FolderAnswers['link']>
  listLinks(folder: FolderAddress, signal: AbortSignal): Promise<FolderAnswers['links']>
  unlink(folder: FolderAddress, cid: string, signal: AbortSignal): Promise<void>
  /** Only a full node has it, for the links of its own cell. */
  links?: Pick<Links, 'read'>
  /** Returns the folders of a cell that list this node. */
  list(cell: string, signal: AbortSignal): Promise<(FolderAddress & { version: string; peerId: string })[]>
  /** Only a full node has it, for the folders of its own cell. */
  pruning?: Pruning
  /** Returns the versions that this node keeps as a host under any of these public keys. */
  hosted(keys: readonly string[], signal: AbortSignal): Promise<HostedRow[]>
  /** Has the host in `hosted.cell` lend this owner a folder whose home cell has left. @returns the newest versions that it has whole */
  kept(hosted: FolderAddress, signal: AbortSignal): Promise<{ versions: string[]; peerId: string }>
  /** Tells whether a block belongs to a folder that lists this member, or that the member's cell hosts. */
  mayFetch(reader: Member, cid: CID): Promise<boolean>
}
