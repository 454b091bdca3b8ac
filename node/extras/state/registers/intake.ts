import type { SpaceDefinition } from '../../../../protocols/registers/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Membership } from '../../../mesh/membership/index.ts'
import { isSigned, peerOfWriter, type Entry } from './entry.ts'
import { HELD_LIMITS } from './limits.ts'
import { removedBy } from './removals.ts'
import type { Space, Spaces } from './spaces.ts'

type Members = Pick<Membership, 'member' | 'isRevoked'>

/** Every comparison repeats a refusal while its cause lasts. */
const REFUSAL_MS = 120_000

/** Decides which entries of other nodes a replica accepts. */
export class Intake {
  /** The limit at which each space last refused an entry. */
  readonly #refusals = new WeakMap<Space, { limit: string; at: number }>()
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
      if (space.replica.tree.has(entry.id)) return false
      return isVouchedFor || this.#mayWrite(space, entry)
    })
    return this.#merge(space, wanted)
  }

  /**
   * Takes the removals that were signed, or are held, by a node that may remove their space.
   *
   * @returns the number of removals that were kept
   */
  async takeRemovals(
    entries: readonly Entry[],
    holder: string,
    mayRemove: (peerId: string, definition: SpaceDefinition) => boolean,
  ): Promise<number> {
    const wanted = entries.filter((entry) => {
      const [definition, signer] = [removedBy(entry), peerOfWriter(entry.writer)]
      if (this.#isTrusted(holder) || mayRemove(holder, definition) || mayRemove(signer, definition)) return true
      if (this.#membership.member(signer) === undefined) this.#meet(signer)
      return false
    })
    return this.#merge(this.#spaces.removals, wanted)
  }

  /** Returns the limit at which a space has lately refused an entry. */
  refusalIn(space: Space): string | undefined {
    const { limit, at = 0 } = this.#refusals.get(space) ?? {}
    return performance.now() - at < REFUSAL_MS ? limit : undefined
  }

  async #merge(space: Space, entries: readonly Entry[]): Promise<number> {
    const fits = (entry: Entry): boolean => this.#spaces.limitFor(space, entry, HELD_LIMITS) === undefined
    const areFitting = entries.every(fits)
    if (!areFitting) await this.#spaces.archive(1)
    const wanted = areFitting
      ? entries
      : entries.filter((entry) => {
          const limit = this.#spaces.limitFor(space, entry, HELD_LIMITS)
          if (limit !== undefined) this.#refusals.set(space, { limit, at: performance.now() })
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
