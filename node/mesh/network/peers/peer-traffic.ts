import type { Connection, Libp2p } from '@libp2p/interface'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { countTraffic } from '../patches/connection-parts.ts'

/** Beyond this number, the peer that connected longest ago is forgotten. */
const MAX_PEERS = 16_384

export interface Traffic {
  receivedBytes: number
  sentBytes: number
  /** The machine's time at which the last bytes arrived, in Unix milliseconds. */
  heardAt: number
}

/** Counts the bytes of all connections to each peer since the node started, without those of the encryption. */
export class PeerTraffic {
  readonly #peers = new BoundedMap<string, Traffic>(MAX_PEERS)

  attach(libp2p: Pick<Libp2p, 'addEventListener'>): void {
    libp2p.addEventListener('connection:open', ({ detail }) => this.#count(detail))
  }

  of(peerId: string): Traffic | undefined {
    return this.#peers.get(peerId)
  }

  #count(connection: Connection): void {
    const peerId = connection.remotePeer.toString()
    const traffic = this.#peers.get(peerId) ?? { receivedBytes: 0, sentBytes: 0, heardAt: 0 }
    traffic.heardAt = machineTime()
    this.#peers.renew(peerId, traffic)
    countTraffic(connection, {
      received(bytes) {
        traffic.receivedBytes += bytes
        traffic.heardAt = machineTime()
      },
      sent: (bytes) => void (traffic.sentBytes += bytes),
    })
  }
}
