import type { CID } from 'multiformats/cid'
import type { FunctionPort } from './functions.ts'
import type { PublicIndex } from './public-index.ts'
import type { Announcement } from './routes.ts'

/** The public content, for a feature that offers it by another protocol. `gateway.serve` has no effect on it. */
export interface Published {
  /** Returns the index as of the agreed state that this node has applied. Call it again for each decision. */
  index(): Pick<PublicIndex, 'has' | 'list' | 'listKeys' | 'revision'>
  /** Returns a public block. A block that is not public is not looked for, and gives undefined. */
  read(cid: CID, signal: AbortSignal): Promise<Uint8Array | undefined>
  /** Lets `gateway ls` say whether each root is announced. */
  reportWith(announcementOf: (cid: string) => Announcement): void
}

export interface GatewayService {
  functions: FunctionPort
  /** The first call begins to follow the public pins, even on a node whose gateway has no port. */
  published(): Published
}
