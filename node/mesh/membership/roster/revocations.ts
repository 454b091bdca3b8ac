import { z } from 'zod'
import { MAX_REVOKED } from '../../../../consensus/chain/limits.ts'
import type { MeshState, Revocation } from '../../../../consensus/chain/types.ts'
import { peerIdFromKey, type Member } from '../../../../protocols/admission/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import type { LedgerStore } from '../ticket-ledger.ts'

/** Earlier releases stored the chain's list under this key, also in browsers, where no migration runs. All further revocations are in the pages `KEY/0`, `KEY/1` and so on. */
const KEY = 'mesh/revocations'
const ASKED_KEY = `${KEY}/asked`
const PAGE_SIZE = 256
/** The limit for each other cell. A node never forgets a revocation, so at the limit it admits only that cell's voters. */
export const MAX_KEPT_OF_CELL = 131_072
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

const askedCodec = defineCodec('fetched revocations', MAX_BYTES, z.array(z.tuple([z.string(), z.string()])))

/** A cell of which this node may lack revocations, and the newest of them that the chain lists. */
export interface Gap {
  readonly cell: string
  readonly newest: string
}

/** `stored` resolves when the added revocations are durable, or rejects with the store's error. */
export interface Taken {
  added: Revoked[]
  stored: Promise<unknown>
}

/** The members that their own cells have revoked. The node keeps them for good, also when the chain has dropped them. */
export class MeshRevocations {
  /** Is called when the chain's list has changed. */
  onChange = (): void => {}
  /** Whether the member may be among revocations that this node still lacks. It is refused for now. */
  isUncertain = (_member: Member): boolean => false
  /** This node's cell, whose revocations have no limit. */
  readonly #ownCell: string | undefined
  readonly #store: LedgerStore
  /** The time of each revocation, by cell and peer id. */
  readonly #times = new Map<string, Map<string, number>>()
  #page = { number: 0, rows: [] as Revoked[] }
  /** For each cell, the newest listed revocation at the time when this node last fetched the whole list. */
  #asked = new Map<string, string>()
  /** The chain's list by cell, oldest first. */
  #listed = new Map<string, Revoked[]>()
  #operators: MeshState['operators'] = []
  #seen: readonly Revocation[] | undefined

  private constructor(store: LedgerStore, ownCell: string | undefined) {
    this.#ownCell = ownCell
    this.#store = store
  }

  /** @throws {CodedError} a storage error, or E_FRAME_… if the stored list is damaged */
  static async open(store: LedgerStore, ownCell?: string): Promise<MeshRevocations> {
    const opened = new MeshRevocations(store, ownCell)
    const load = async (key: string): Promise<Revoked[]> => {
      const bytes = await store.get(key)
      return bytes === undefined ? [] : codec.decode(bytes)
    }
    for (let number = 0; number === 0 || opened.#page.rows.length === PAGE_SIZE; number++) {
      opened.#page = { number, rows: await load(`${KEY}/${number}`) }
      for (const one of opened.#page.rows) opened.#remember(one)
    }
    for (const one of await load(KEY)) opened.#remember(one)
    const asked = await store.get(ASKED_KEY)
    opened.#asked = new Map(asked && askedCodec.decode(asked))
    return opened
  }

  /** @param cell - the peer's cell; a revocation by any other cell does not count */
  isRevoked(peerId: string, cell: string | undefined): boolean {
    if (cell === undefined) return false
    if (this.#times.get(cell)?.has(peerId) === true) return true
    return (
      this.#isFull(cell) &&
      !this.#operators.some((one) => one.cell === cell && one.members.map(peerIdFromKey).includes(peerId))
    )
  }

  of(cell: string): Revoked[] {
    return [...(this.#times.get(cell) ?? [])].map(([peerId, time]) => ({ peerId, cell, time }))
  }

  countOf(cell: string): number {
    return this.#times.get(cell)?.size ?? 0
  }

  /** @returns undefined if the peer is not revoked. The time is 1 if the cell has too many revocations to tell. */
  findTime(peerId: string, cell: string | undefined): number | undefined {
    return this.isRevoked(peerId, cell) ? this.#times.get(cell!)?.get(peerId) || 1 : undefined
  }

  /** Adopts the chain's current revocations. */
  take({ time, revoked, operators }: MeshView): Taken {
    this.#operators = operators
    if (revoked === this.#seen) return { added: [], stored: Promise.resolve() }
    this.#seen = revoked
    const listed = revoked.map(({ subject, cell }) => ({ peerId: peerIdFromKey(subject), cell, time }))
    this.#listed = Map.groupBy(listed, ({ cell }) => cell)
    const taken = this.add(listed)
    this.onChange()
    return taken
  }

  add(revoked: readonly Revoked[]): Taken {
    const added = revoked.filter((one) => !this.#isFull(one.cell) && this.#remember(one))
    const writes = []
    for (const [at, one] of added.entries()) {
      const { number, rows } = this.#page
      const isFull = rows.push(one) === PAGE_SIZE
      if (isFull || at === added.length - 1) writes.push(this.#store.put(`${KEY}/${number}`, codec.encode(rows)))
      if (isFull) this.#page = { number: number + 1, rows: [] }
    }
    return { added, stored: Promise.all(writes) }
  }

  /** The chain lists all revocations of a cell until they fill the cell's share. From then on it lists at least the newest share. */
  gaps(): Gap[] {
    const cells = new Set([...this.#listed.keys(), ...this.#operators.map(({ cell }) => cell)])
    const share = Math.floor(MAX_REVOKED / cells.size)
    return [...this.#listed].flatMap(([cell, listed]) => {
      const isWhole =
        listed.length < share || listed.slice(-share).some(({ peerId }) => peerId === this.#asked.get(cell))
      return isWhole ? [] : [{ cell, newest: listed.at(-1)!.peerId }]
    })
  }

  /** Call this when the cell's whole list is stored. */
  close({ cell, newest }: Gap): Promise<void> {
    return this.#store.put(ASKED_KEY, askedCodec.encode([...this.#asked.set(cell, newest)]))
  }

  #isFull(cell: string): boolean {
    return cell !== this.#ownCell && this.countOf(cell) >= MAX_KEPT_OF_CELL
  }

  /** @returns whether the revocation is new */
  #remember({ peerId, cell, time }: Revoked): boolean {
    const times = this.#times.get(cell) ?? new Map<string, number>()
    if (times.has(peerId)) return false
    this.#times.set(cell, times.set(peerId, time))
    return true
  }
}
