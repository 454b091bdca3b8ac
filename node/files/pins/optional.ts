// What pins, content and names use of optional features. Those features implement these interfaces.
import type { CID } from 'multiformats/cid'
import type { Advice } from '../../../protocols/shared/advice.ts'
import { optionalService } from '../../base/host/feature.ts'
import type { Asker } from '../../base/http/caller.ts'
import type { ArchiveWatch, NameResolver } from '../content/index.ts'
import type { PinRequest } from './claims/claims.ts'
import type { Addition, PinOptions, PinRemoval, PinRemovalDocument, VersionOutcome } from './schemas.ts'
import type { CopyTotal } from './hosted-copies.ts'

export type SourceRecord = { source: string; bytes: Uint8Array } | { source: string; error: string }

/** The caller must have checked the right `pin.outside`. */
export interface Outside {
  /** @throws {CodedError} E_NO_SOURCES */
  requireSources(): void
  /** Returns the CID of `CID[/path]`. Blocks on the way that the mesh lacks come from outside. */
  resolve(path: string, asker: Asker): Promise<CID>
  /** Tells why a root does not count as built by the cell, or undefined if it does. It asks no source, and needs no right. */
  publishingRisk(cid: CID, signal: AbortSignal): Promise<string | undefined>
  /** Records the blocks of one archive that is being imported. It needs no right. */
  watchArchive(): ArchiveWatch
  /** Asks every source for the record of an IPNS name. The caller must verify the records. */
  records(address: string, signal: AbortSignal): Promise<SourceRecord[]>
}

export interface PinHosting {
  /** Asks a host for this cell's allowance. @throws {CodedError} E_HOST_UNKNOWN, E_HOST_DENIED, E_PEER_UNREACHABLE */
  allowance(host: string, signal: AbortSignal): Promise<{ spaceBytes: number; usedBytes: number }>
  /** Starts and ends the copies of a pin of this cell. @throws {CodedError} E_HOST_UNKNOWN, E_HOST_DENIED, E_HOST_FULL */
  place(cid: string, hosts: { add: readonly string[]; end: readonly string[] }, asker: Asker): Promise<void>
  /** Records copies of a pin that these hosts may read anyway. The leader makes them, and asks again after a refusal. */
  want(cid: string, hosts: readonly string[]): Promise<void>
  /** Asks a host about its copy now, sends it again if it is gone, and records the outcome. */
  look(cid: string, host: string, signal: AbortSignal): Promise<void>
}

export interface PinnedElsewhere {
  found: CID[]
  /** The names of nodes that have not answered, and alone hold some pin. Any block may lie in that pin. */
  away: string[]
}

export interface PinSharing {
  /** Sets the audience of the owner's claim on a pin. @param wanted.share - the words of `--share` */
  share(
    wanted: { cid: string; share: string[]; confirm: boolean; checkLinks?: boolean },
    asker: Asker,
  ): Promise<readonly string[]>
  /** Whether a cell may read a block. @param cell - its name, or `mesh` for every cell */
  isOpenTo(cell: string, cid: CID): Promise<boolean>
  /** Finds those blocks that other full nodes of the cell hold for another pin than that of `root`. */
  pinnedElsewhere(root: CID, blocks: readonly CID[], signal: AbortSignal): Promise<PinnedElsewhere>
}

/** What the pins of a full node ask of the versions of names. */
export interface PinVersions {
  /** Pins content as the next version of a name. @returns undefined while some member does not know versions */
  add(
    cid: string,
    added: Addition & { name: string },
    request: PinRequest,
    asker: Asker,
  ): Promise<VersionOutcome | undefined>
  /** Drops the versions that the removal of a pin means. */
  drop(cid: string, which: PinRemoval, asker: Asker): Promise<NonNullable<PinRemovalDocument['versions']>>
  /** Gives the versions with this content the copies of a request, and lifts their expiry if it does. */
  extend(cid: string, request: PinRequest, asker: Asker): Promise<void>
  /** Makes these the added names of some content. @returns false while some member does not know versions */
  rename(cid: string, names: readonly string[], asker: Asker): Promise<boolean>
  /** Yields the versions of the names with a prefix. */
  named(start: string, after?: string): Iterable<{ name: string; number: number; cid: string; cursor: string }>
  /** Drops the versions that have expired. */
  expire(now: number): Promise<void>
  /** Says which names take room with old versions, and how to free it. */
  adviseOnRoom(): Advice | undefined
}

export interface PinNames {
  /** Only on a full node. */
  versions: PinVersions | undefined
  /** Returns the name of this cell that a text means, if it means one, and the CID and the path below it. */
  meant(text: string, asker: Asker): Promise<{ path: string; name?: string | undefined }>
  /** Turns `[@]NAME[/path]` into `CID[/path]`. The asker needs the right to read that name. */
  resolvePath: NameResolver
  /** Whether somebody outside the cell decides what the name in this path stands for. Call it only on a full node. */
  isForeign(path: string): boolean
  ipns: { fetchOutside(text: string, asker: Asker): Promise<void> }
  /** @throws {CodedError} E_INVALID_INPUT if no name may be called so */
  checkNew(name: string): void
  /** Moves a name as `name set` does. */
  set(
    change: {
      name: string
      cid: string
      share?: string[]
      with?: string[]
      keep?: string
      allowEmpty?: boolean
      added: Pick<Addition, 'source' | 'isNameGiven' | 'bytes' | 'files'>
      pin: Pick<PinOptions, 'name' | 'replicationMin' | 'replicationMax' | 'allocations' | 'metadata' | 'priority'>
    },
    asker: Asker,
  ): Promise<VersionOutcome | undefined>
  /** Waits a few seconds for the chain. @returns whether other cells can read the newest version of the name */
  untilReadable(name: string, signal: AbortSignal): Promise<boolean>
  /** Asks these cells for the names that they share with this one. */
  sharedBy(
    cells: readonly string[],
    signal: AbortSignal,
  ): Promise<{ rows: { name: string; cid: string; total?: CopyTotal }[] }>
}

export const pinNames = optionalService<PinNames>('names')
export const pinSharing = optionalService<PinSharing>('shared-content')
export const outsideIpfs = optionalService<Outside>('ipfs')
export const pinHosting = optionalService<PinHosting>('hosting')
