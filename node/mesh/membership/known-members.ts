import type { Member } from '../../../protocols/admission/index.ts'
import { BoundedMap } from '../../../protocols/shared/bounded.ts'

/** The most visitors, and the most other members besides the founders. The one not seen for longest is forgotten. */
export const MAX_KNOWN_MEMBERS = 4096

interface KnownMember {
  member: Member
  /** When the member's proof expires, in Unix milliseconds. */
  expires: number
  /** How many members had been added at its last use. */
  touchedAt?: number
}

/** The members that this node has seen proof of. Those given at the start are never forgotten. */
export class KnownMembers {
  readonly #lasting: Map<string, Member>
  /** In order of last use. */
  readonly #met = new BoundedMap<string, KnownMember>(MAX_KNOWN_MEMBERS)

  /** The light nodes of other cells, which must not displace this cell's nodes or the full nodes. */
  readonly #visitors = new BoundedMap<string, KnownMember>(MAX_KNOWN_MEMBERS)
  readonly #cell: string
  #added = 0

  /** @param cell - this node's cell */
  constructor(lasting: readonly Member[], cell: string) {
    this.#cell = cell
    this.#lasting = new Map(lasting.map((member) => [member.peerId, member]))
  }

  /** @param expires - Unix milliseconds; absent when the proof does not end */
  add(member: Member, expires = Infinity): void {
    if (this.#lasting.has(member.peerId)) return
    this.#added += 1
    this.#touch({ member, expires })
  }

  get(peerId: string, now: number): Member | undefined {
    const lasting = this.#lasting.get(peerId)
    if (lasting !== undefined) return lasting
    const known = this.#met.get(peerId) ?? this.#visitors.get(peerId)
    if (known === undefined || known.expires <= now) return undefined
    // Every message asks for its sender, and each move in a long-lived map leaves garbage in the old generation.
    if (known.touchedAt !== this.#added) this.#touch(known)
    return known.member
  }

  all(now: number): Member[] {
    const met = [...this.#met.values(), ...this.#visitors.values()].filter(({ expires }) => expires > now)
    return [...this.#lasting.values(), ...met.map(({ member }) => member)]
  }

  #touch(known: KnownMember): void {
    known.touchedAt = this.#added
    this.#met.delete(known.member.peerId)
    this.#visitors.delete(known.member.peerId)
    this.#groupOf(known.member).set(known.member.peerId, known)
  }

  #groupOf({ role, cell }: Member): Map<string, KnownMember> {
    return role === 'light' && cell !== this.#cell ? this.#visitors : this.#met
  }
}
