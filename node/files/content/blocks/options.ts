import type { CID } from 'multiformats/cid'
import type { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Witness } from './last-run.ts'

export interface BlockStoreInit {
  path: string
  /** Bytes of blocks, ≥ 0. */
  quotaBytes: number
  /** Called when a block does not fit into the quota or on the disk. @returns whether there is more room now */
  makeRoom?: () => Promise<boolean>
  /** Called when the disk has no room even to note a deletion. */
  useReserve?: (() => Promise<void>) | undefined
  /** The size limit of new blocks, at most 2 MiB. */
  maxBlockBytes: number
  /** The size of a block that a pin holds, or undefined for any other block. */
  pinnedBytes?: (cid: Pick<CID, 'multihash'>) => Promise<number | undefined>
  witness?: Witness | undefined
  /** The machine's time, by which new packs are numbered. Without it, they count from 1. */
  now?: () => number
  /** Called once a new block can be read, not before. */
  onStored: (cid: CID) => void
  /** Called once when the disk can no longer be trusted; nothing is written after it. */
  onFatal?: (error: CodedError) => void
  /** Called for each block that was found damaged, unreadable or without its file, and is therefore no longer held. */
  onDamaged?: (cid: CID, cause: CodedError) => void
  /** Called before `onStored` when a put has replaced damage that no read had found. */
  onReplaced?: (cid: CID) => void
  /** Called after `onStored` for a block that was found again in a pack or a file. */
  onReturned?: (cid: CID) => void
  /** Called when a block's whole directory has gone, so that more blocks are likely to be missing. */
  onDirectoryGone?: () => void
  /** Called when `open` finds the index damaged and rebuilds it. */
  onIndexDamaged?: (error: unknown) => void
  /** Called when the files of an earlier release stop moving into packs until the next start. */
  onMigrationFailed?: (error: unknown) => void
  /** Called before `open` reads all packs into a new index. */
  onIndexLost?: (packs: number) => void
}

export interface Block {
  cid: CID
  bytes: Uint8Array
}

export interface StoreOptions {
  /** A small block is synced only with the next ordinary small one. The caller must put it again after a crash. */
  isDeferred?: boolean
  /** The caller has just read or stored the block, so a stored one need not be compared with these bytes. */
  isJustRead?: boolean
}
