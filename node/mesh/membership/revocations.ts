import { z } from 'zod'
import type { MeshState, Revocation } from '../../../consensus/chain/types.ts'
import { peerIdFromKey, strictKeyFrom, type Certificate } from '../../../protocols/admission/index.ts'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import type { LedgerStore } from './ticket-ledger.ts'

const KEY = 'mesh/revocations'
/** The most revocations that the chain holds. */
const MAX_REVOCATIONS = 4096
const MAX_BYTES = 1_048_576

/** A membership that its own cell revoked. `time` is that of the epoch from which this node learned it, in Unix ms. */
export interface Revoked {
  readonly peerId: string
  readonly cell: string
  readonly time: number
}

/** The part of the chain's state that admission needs. */
export type MeshView = Pick<MeshState, 'time' | 'revoked' | 'operators'>

const codec = defineCodec<Revoked[]>(
  'revocations',
  MAX_BYTES,
  z.array(z.strictObject({ peerId: z.string(), cell: z.string(), time: z.int().min(0) })).max(MAX_REVOCATIONS),
)

/** The members that their own cells have revoked, according to the chain. The list is stored to survive a restart. */
export class MeshRevocations {
  readonly #store: LedgerStore
  readonly #byPeer = new Map<string, Revoked>()
  #operators: MeshState['operators'] = []
  #seen: readonly Revocation[] | undefined

  private constructor(store: LedgerStore, revoked: readonly Revoked[]) {
    this.#store = store
    for (const one of revoked) this.#byPeer.set(idOf(one), one)
  }

  /** @throws {CodedError} a storage error, or E_FRAME_… if the stored list is damaged */
  static async open(store: LedgerStore): Promise<MeshRevocations> {
    const bytes = await store.get(KEY)
    return new MeshRevocations(store, bytes === undefined ? [] : codec.decode(bytes))
  }

  /** @param cell - the peer's cell; a revocation by any other cell does not count */
  isRevoked(peerId: string, cell: string | undefined): boolean {
    return this.#byPeer.size > 0 && cell !== undefined && this.#byPeer.has(idOf({ peerId, cell }))
  }

  /**
   * Whether a certificate's issuer was revoked, and only the issuer's own word says that it signed while it was a
   * member. A full node must be listed in its cell's entry on the chain, if there is one. For other roles only the date
   * is known, which a thief can forge, but their own cell knows better and they have no weight.
   */
  isVoid(certificate: Certificate, issuerCell: string | undefined): boolean {
    const { issuer, cell, subject, role, issued } = certificate
    if (!this.isRevoked(issuer, issuerCell)) return false
    const operator = this.#operators.find((operator) => operator.cell === cell)
    if (role !== 'full' || operator === undefined)
      return issued >= this.#byPeer.get(idOf({ peerId: issuer, cell: issuerCell! }))!.time
    const key = strictKeyFrom(subject)
    return !operator.members.some((member) => Buffer.compare(member, key) === 0)
  }

  /**
   * Adopts the chain's current revocations, and forgets those that it no longer holds.
   *
   * @returns `added`, the new revocations, and `stored`, which resolves when they are durable or rejects with the
   * store's error
   */
  take({ time, revoked, operators }: MeshView): { added: Revoked[]; stored: Promise<void> } {
    this.#operators = operators
    if (revoked === this.#seen) return { added: [], stored: Promise.resolve() }
    this.#seen = revoked
    const before = new Map(this.#byPeer)
    this.#byPeer.clear()
    for (const { subject, cell } of revoked) {
      const peerId = peerIdFromKey(subject)
      const id = idOf({ peerId, cell })
      this.#byPeer.set(id, before.get(id) ?? { peerId, cell, time })
    }
    const added = [...this.#byPeer].filter(([id]) => !before.has(id)).map(([, one]) => one)
    const isSame = added.length === 0 && before.size === this.#byPeer.size
    return {
      added,
      stored: isSame ? Promise.resolve() : this.#store.put(KEY, codec.encode([...this.#byPeer.values()])),
    }
  }
}

function idOf({ peerId, cell }: Pick<Revoked, 'peerId' | 'cell'>): string {
  return `${cell} ${peerId}`
}
