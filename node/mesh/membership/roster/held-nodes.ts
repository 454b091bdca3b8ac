// After a restore or a recovery, a node has no access until the owner has confirmed it (docs/operate/backup.md).
import { refuse, type Certificate, type Member } from '../../../../protocols/admission/index.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { OwnRoster } from './own-roster.ts'

const MAX_NEWCOMERS = 64
/** A further node is refused, because forgetting a held one would give it access. */
const MAX_HELD = 1024
/** The head of a status that names the held full nodes of the cell, each by the end of its peer id. */
const HEAD = 'held'
const MARK_CHARS = 6
const MAX_MARKS = 18

interface Known {
  readonly self: Member
  readonly roster: OwnRoster | undefined
  isOperator(cell: string): boolean
  isRevoked(peerId: string, cell: string | undefined): boolean
}

/**
 * The unconfirmed nodes that have tried to connect. A full node of this cell may run another history, and a guest may be
 * an operator that the state has forgotten. These two stay connected without any right, so that both sides notice.
 */
export class HeldNodes {
  readonly #known: Known
  readonly #held = new Map<string, { member: Member; certificate: Certificate | undefined }>()
  /** The nodes of this cell that its state does not know, oldest first. */
  readonly #newcomers = new BoundedMap<string, Certificate>(MAX_NEWCOMERS)

  constructor(known: Known) {
    this.#known = known
  }

  has(peerId: string): boolean {
    return this.#held.has(peerId)
  }

  /** Call this for each node that has proved its membership. @throws {CodedError} E_MEMBER_UNCONFIRMED */
  admit(member: Member, certificate: Certificate | undefined): void {
    const { peerId, cell, role } = member
    if (!this.#mustWait(member, certificate)) return this.forget(peerId)
    const isOwn = cell === this.#known.self.cell
    if (isOwn && certificate !== undefined && this.#known.roster!.entry(peerId) === undefined)
      this.#newcomers.set(peerId, certificate)
    const isFull = !this.has(peerId) && this.#held.size >= MAX_HELD
    if ((isOwn && role !== 'full') || isFull) throw refuse('E_MEMBER_UNCONFIRMED')
    this.#held.set(peerId, { member, certificate })
  }

  forget(peerId: string): void {
    this.#held.delete(peerId)
  }

  /** @returns the nodes that need not wait any more. They must connect again, because their subscriptions were dropped. */
  release(): string[] {
    const free = [...this.#held].filter(([, { member, certificate }]) => !this.#mustWait(member, certificate))
    for (const [peerId] of free) this.forget(peerId)
    return free.map(([peerId]) => peerId)
  }

  listNewcomers(): Certificate[] {
    const { roster } = this.#known
    const isGone = (peerId: string): boolean => this.#known.isRevoked(peerId, undefined)
    return [...this.#newcomers.values()].filter(
      ({ subject, issuer }) => roster!.entry(subject) === undefined && !isGone(subject) && !isGone(issuer),
    )
  }

  /** Tells the held full nodes of this cell why they get nothing. */
  heads(): Record<string, string> {
    const own = [...this.#held.values()].filter(({ member }) => member.cell === this.#known.self.cell)
    const marks = own.slice(-MAX_MARKS).map(({ member }) => member.peerId.slice(-MARK_CHARS))
    return marks.length === 0 ? {} : { [HEAD]: marks.join() }
  }

  /** The nodes of operators must go on with the chain, so only their calls and reads are held back. */
  #mustWait({ peerId, cell }: Member, certificate: Certificate | undefined): boolean {
    const { roster, self } = this.#known
    if (roster?.hasState !== true) return false
    if (cell === self.cell) return roster.isUnconfirmed(peerId, certificate)
    return !this.#known.isOperator(cell) && roster.isOutsiderUnconfirmed(peerId, cell)
  }
}

/** Whether the node with this status holds the node `peerId` back. */
export function holdsBack(heads: Readonly<Record<string, string>> | undefined, peerId: string): boolean {
  return heads?.[HEAD]?.split(',').includes(peerId.slice(-MARK_CHARS)) === true
}
