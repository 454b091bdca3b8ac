import type { CID } from 'multiformats/cid'
import type { GetBlock } from '../content/index.ts'
import type { PinSharing } from '../pins/index.ts'
import type { FeatureData } from './feature-data.ts'

export interface SharedContent extends PinSharing {
  featureData: FeatureData
  /** Lets the coming pin of a root, or of `@` and a followed name, open no data of a feature. */
  markUnchecked(key: string, signal: AbortSignal): Promise<void>
  /** Whether a member that may not read all blocks of the cell may fetch this one. The block need not be stored. */
  mayServe(peerId: string, cid: CID): Promise<boolean>
  /** Lets a cell fetch a block that it has sent, or that was made for it, for as long as it is stored. */
  give(cell: string, cid: CID): Promise<void>
  /**
   * Lets a cell or one peer fetch these roots, or hosted folders by their claims, with all that they link to.
   *
   * @param until - ends the loan. Without it, the loan ends when it has not been used for an hour.
   */
  lend(reader: string, scopes: readonly string[], until?: AbortSignal): Promise<void>
  /**
   * Returns a getter for a DAG that a node of another cell has named. That cell must send each block that it may not read
   * here, because it could otherwise get private content by linking to it.
   */
  suppliedBy(peerId: string, cell: string): GetBlock
  /** Indexes what is shared now, so that the next request does not pay for it. It never fails. */
  catchUp(): Promise<void>
}
