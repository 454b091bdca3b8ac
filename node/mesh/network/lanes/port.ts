import type { Socket } from 'node:net'
import type { Libp2p, Stream } from '@libp2p/interface'
import type { PeerTraffic } from '../peers/peer-traffic.ts'
import type { Direction, LineLimits } from '../transport/line-limits.ts'
import type { RateLimit } from '../transport/rate-limit.ts'

/** What the network shares with its lanes. It is a service of libp2p, because a browser cannot load the lanes themselves. */
export interface LanePort {
  readonly limits: LineLimits
  findLimit(direction: Direction, stream: Stream): RateLimit | undefined
  readonly traffic: PeerTraffic
  /** Is set while the node has lanes. */
  lanes?: {
    count(): number
    /** Whether an inbound socket with these first bytes may be a lane. */
    expects(socket: Socket, firstBytes: Uint8Array): boolean
    /** @param admit - ends libp2p's handshake on the socket, and leaves the socket open */
    accept(socket: Socket, admit: () => void): void
    /** Ends all lanes, and opens none until the returned function is called. */
    suspend(): () => void
  }
}

export const lanePortOf = (libp2p: Libp2p): LanePort | undefined => libp2p.services['lanes'] as LanePort | undefined
