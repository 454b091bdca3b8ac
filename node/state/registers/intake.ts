import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Membership } from '../../mesh/membership/index.ts'
import { isSigned, peerOfWriter, type Entry } from './entry.ts'
import { HELD_LIMITS, type Space, type Spaces } from './spaces.ts'

type Members = Pick<Membership, 'member' | 'isRevoked'>

/** Decides which entries of other nodes a replica accepts. */
export class Intake {
  /** The limit at which each space last refused an entry, by the space's id. */
  readonly refusals = new Map<string, string>()
  readonly #spaces: Spaces
  readonly #membership: Members
  readonly #meet: (peerId: string) => void
  readonly #isTrusted: (peerId: string) => boolean

  /**
   * @param meet - is told of a writer whose certificate this node has not seen
   * @param isTrusted - whether a peer has checked the writers on this node's behalf
   */
  constructor(
    spaces: Spaces,
    membership: Members,
    meet: (peerId: string) => void,
    isTrusted: (peerId: string) => boolean = () => false,
  ) {
    this.#isTrusted = isTrusted
    this.#spaces = spaces
    this.#membership = membership
    this.#meet = meet
  }

  /**
   * @param holder - the peer from whose replica the entries come; none for gossip, which nobody has vouched for
   * @returns the number of entries that were kept
   * @throws {CodedError} E_FRAME_MALFORMED for an invalid signature
   */
  async take(space: Space, entries: readonly Entry[], holder?: string): Promise<number> {
    const isVouchedFor = holder !== undefined && (this.#writesIn(space, holder) || this.#isTrusted(holder))
    const wanted = entries.filter((entry) => {
      if (space.replica.entry(entry.id) !== undefined || !(isVouchedFor || this.#mayWrite(space, entry))) return false
      const limit = this.#spaces.limitFor(space, entry, HELD_LIMITS)
      if (limit !== undefined) this.refusals.set(space.id, limit)
      return limit === undefined
    })
    if ((await Promise.all(wanted.map(isSigned))).includes(false))
      throw new CodedError('E_FRAME_MALFORMED', 'a register entry has an invalid signature')
    return (await this.#spaces.merge(space, wanted)).length
  }

  #writesIn({ writers }: Space, peerId: string): boolean {
    return writers.includes(this.#membership.member(peerId)?.cell ?? '')
  }

  #mayWrite(space: Space, { writer }: Entry): boolean {
    const peerId = peerOfWriter(writer)
    if (this.#membership.member(peerId) !== undefined) return this.#writesIn(space, peerId)
    if (space.writers.some((cell) => this.#membership.isRevoked(peerId, cell))) return false
    if (space.replica.writers.has(writer)) return true
    this.#meet(peerId)
    return false
  }
}
