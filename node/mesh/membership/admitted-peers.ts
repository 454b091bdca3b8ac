import { BoundedMap } from '../../../protocols/shared/bounded.ts'
import type { Admitted } from './verdict.ts'
import type { Credentials } from './verifier.ts'

const MAX_OF_GROUP = 1024

type AdmittedPeer = Admitted & Required<Credentials>

/** The last verdict on each peer with its credentials, so that a new fact can be applied to a peer that is connected. */
export class AdmittedPeers {
  /** Only this node's operator adds to this group, so no crowd of peers can displace the record of a limit. */
  readonly byLine = new BoundedMap<string, AdmittedPeer>(MAX_OF_GROUP)
  readonly #fullOrUnchecked = new BoundedMap<string, AdmittedPeer>(MAX_OF_GROUP)
  readonly #others = new BoundedMap<string, AdmittedPeer>(MAX_OF_GROUP)

  get(peerId: string): AdmittedPeer | undefined {
    return this.byLine.get(peerId) ?? this.#fullOrUnchecked.get(peerId) ?? this.#others.get(peerId)
  }

  add(peer: AdmittedPeer): void {
    const { peerId, role } = peer.member
    for (const group of [this.byLine, this.#fullOrUnchecked, this.#others]) group.delete(peerId)
    const usual = role === 'full' || peer.kind === 'unchecked' ? this.#fullOrUnchecked : this.#others
    const group = peer.ground === 'line' ? this.byLine : usual
    group.set(peerId, peer)
  }
}
