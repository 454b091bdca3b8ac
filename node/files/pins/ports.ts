import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { CellState } from '../../mesh/cell/index.ts'
import type { Content, GetBlock, FetchProblem } from '../content/index.ts'
import type { HeldCounts } from './copies/count.ts'
import type { Asker } from '../../base/http/caller.ts'

/** What pins need of the cell. */
export type PinCell = CellState

/** What pins need of the content service. */
export interface PinContent extends Partial<Pick<Content, 'guardOf'>> {
  /** CID of `CID[/path]`; what is on the way is fetched. */
  resolve(path: string, asker: Asker): Promise<CID>
  /**
   * Returns a block getter that remembers who has the blocks.
   *
   * @param origins - multiaddresses to connect first
   * @param options.members - peer ids of likely holders, which are asked before a search
   * @param options.isRemote - the store is left out: for blocks that are damaged there
   * @param options.onProblem - called with the cause that holds up a block, whenever that changes
   */
  fetch(
    origins: readonly string[],
    options?: {
      isRemote?: boolean
      members?: readonly string[]
      onProblem?: (problem: FetchProblem) => void
      onBusy?: () => void
    },
  ): GetBlock
}

/** What pins need of the mesh. */
export interface PinMesh {
  readonly self: string
  /** @returns undefined for a peer that is not known */
  nameOf(peerId: string): string
  /** Accepts a peer id or a name. @throws {CodedError} E_MEMBER_UNKNOWN */
  peerIdOf(member: string): string
  isConnected(peerId: string): boolean
  /** Rows of the topic `pins` of a peer. @throws {CodedError} as the query */
  ask(peer: PeerId, params: Record<string, string | number>, signal: AbortSignal): AsyncIterable<unknown>
  /** Asks a peer how many of its pins are in each state. */
  askCounts?(peerId: string, signal: AbortSignal): Promise<HeldCounts>
  /** Asks a peer about its own copies of many pins at once. @throws {CodedError} as `askPins` */
  askCopies(peerId: string, cids: string[], signal: AbortSignal): Promise<unknown>
}

/** What audits have found out about copies; observed, not agreed on. */
export interface Proofs {
  /** When a copy last answered a challenge rightly, Unix milliseconds. */
  provenAt(cid: string, peerId: string): number | undefined
  /** Peer ids whose copy was challenged and could not be proven. */
  badCopies(cid: string): readonly string[]
}
