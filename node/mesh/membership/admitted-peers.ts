import { refuse, type Member } from '../../../protocols/admission/index.ts'
import { BoundedMap } from '../../../protocols/shared/bounded.ts'
import type { FormerOperators } from './roster/former-operators.ts'
import type { Admitted } from './verdict.ts'
import type { Credentials } from './verifier.ts'

const MAX_OF_GROUP = 1024

/** `isBarred` is what held at the handshake. A peer that `isDismissed` knows that its cell has lost its seat. */
type AdmittedPeer = Admitted &
  Required<Credentials> & { revocationsKnown: number; isBarred?: boolean; isDismissed?: true }

/** The last verdict on each peer with its credentials, so that a new fact can be applied to a peer that is connected. */
export class AdmittedPeers {
  /** Only this node's operator adds to this group, so no crowd of peers can displace the record of a limit. */
  readonly byLine = new BoundedMap<string, AdmittedPeer>(MAX_OF_GROUP)
  readonly #fullOrUnchecked = new BoundedMap<string, AdmittedPeer>(MAX_OF_GROUP)
  readonly #others = new BoundedMap<string, AdmittedPeer>(MAX_OF_GROUP)
  readonly #former: FormerOperators

  constructor(former: FormerOperators) {
    this.#former = former
  }

  get(peerId: string): AdmittedPeer | undefined {
    return this.byLine.get(peerId) ?? this.#fullOrUnchecked.get(peerId) ?? this.#others.get(peerId)
  }

  /** @throws {CodedError} E_OPERATOR_LEFT */
  add(peer: AdmittedPeer): void {
    const { peerId, role } = peer.member
    if (this.get(peerId)?.isDismissed && this.#former.predates(peer.member, peer.chain)) throw refuse('E_OPERATOR_LEFT')
    for (const group of [this.byLine, this.#fullOrUnchecked, this.#others]) group.delete(peerId)
    const usual = role === 'full' || peer.kind === 'unchecked' ? this.#fullOrUnchecked : this.#others
    const group = peer.ground === 'line' ? this.byLine : usual
    group.set(peerId, { ...peer, isBarred: this.#former.bars(peer.member, () => peer.chain) })
  }

  /** Whether a member gets nothing but epochs, because its operator has gone. */
  isBarred(member: Member): boolean {
    return this.#former.bars(member, () => this.get(member.peerId)?.chain ?? [])
  }

  /** Whether a peer has lost or gained its access since its handshake. Its streams and subscriptions date from before. */
  mustReconnect(peerId: string): boolean {
    const peer = this.get(peerId)
    return peer !== undefined && this.isBarred(peer.member) !== peer.isBarred
  }

  /** Refuses a node of a former operator from now on. @returns false for any other peer */
  dismiss(peerId: string): boolean {
    const peer = this.get(peerId)
    if (peer?.isBarred !== true || !this.#former.predates(peer.member, peer.chain)) return false
    return (peer.isDismissed = true)
  }
}
