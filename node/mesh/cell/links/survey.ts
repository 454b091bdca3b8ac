import type { Connection, Libp2p, PeerId } from '@libp2p/interface'
import { askLinks, type MemberLink } from '../../../../protocols/links/index.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import { isAnswering } from '../../network/index.ts'
import type { LinkMap } from './link-map.ts'

/** Finds out which full nodes of the cell can reach each other. */
export class LinkSurvey {
  readonly #libp2p: Libp2p
  readonly #isOfCell: (peer: PeerId) => boolean

  constructor(libp2p: Libp2p, isOfCell: (peer: PeerId) => boolean) {
    this.#libp2p = libp2p
    this.#isOfCell = isOfCell
  }

  own(): MemberLink[] {
    return this.#libp2p.getPeers().flatMap((peer) => {
      const connections = this.#isOfCell(peer) ? this.#libp2p.getConnections(peer).filter(isAnswering) : []
      if (connections.length === 0) return []
      const [via, ...others] = new Set(connections.map(relayOf))
      // A link over two different paths does not depend on either.
      return [{ peerId: peer.toString(), ...(via !== undefined && others.length === 0 && { via }) }]
    })
  }

  /** Asks the members that this node reaches; it dials nobody. The map has this node's own report too. */
  async take(members: readonly string[], signal: AbortSignal): Promise<LinkMap> {
    const links = this.own()
    const map = new Map<string, MemberLink[]>([[this.#libp2p.peerId.toString(), links]])
    const reached = links.map(({ peerId }) => peerId).filter((peerId) => members.includes(peerId))
    const ask = async (peerId: string) => map.set(peerId, await askLinks(this.#libp2p, memberId(peerId), signal))
    await Promise.allSettled(reached.map(ask))
    return map
  }
}

function relayOf({ remoteAddr }: Connection): string | undefined {
  return /\/p2p\/([^/]+)\/p2p-circuit/.exec(remoteAddr.toString())?.[1]
}
