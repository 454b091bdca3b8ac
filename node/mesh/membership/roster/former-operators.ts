// The chain forgets an operator that has gone, and its certificates stay valid. So each node remembers who had a seat.
import { z } from 'zod'
import type { MeshState } from '../../../../consensus/chain/types.ts'
import {
  founderOf,
  peerIdFromKey,
  type Certificate,
  type Genesis,
  type Member,
} from '../../../../protocols/admission/index.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import type { LedgerStore } from '../ticket-ledger.ts'

const KEY = 'roster/seats'
const MAX_SEATS = 1024
/** A cell that has full nodes and no seat counts as a newcomer for this long after its invitation. */
const NEWCOMER_MS = 86_400_000

/** `height` is the epoch in which this node learned of the last change. `leftAt` is the time of a departure. */
const seatSchema = z.object({
  height: z.int(),
  leftAt: z.number().exactOptional(),
  members: z.array(z.string()).exactOptional(),
})
type Seat = z.infer<typeof seatSchema>
const codec = defineCodec('seats', 16_777_216, z.array(z.tuple([z.string(), seatSchema])).max(MAX_SEATS))

export type SeatView = Pick<MeshState, 'time' | 'operators'> &
  Partial<Pick<MeshState, 'height' | 'validators' | 'nextValidators'>>

export interface FormerOperatorsInit {
  store: LedgerStore
  genesis: Genesis
  self: Pick<Member, 'cell'>
  /** When this node's certificate was issued, or 0 for a founder. */
  joinedAt: number
  fatal: (error: unknown) => void
}

/** Knows which operators have left, were voted out or were removed by a recovery, and which nodes are theirs. */
export class FormerOperators {
  readonly #init: FormerOperatorsInit
  readonly #seats = new BoundedMap<string, Seat>(MAX_SEATS)
  #seated: ReadonlySet<string>
  #time = 0
  /** The members that the chain has last listed for each cell. */
  readonly #members = new BoundedMap<string, readonly Uint8Array[]>(MAX_SEATS)
  #loading: Promise<void> | undefined
  #isLoaded = false

  constructor(init: FormerOperatorsInit) {
    this.#init = init
    this.#seated = new Set(init.genesis.operators.map(({ cell }) => cell))
    for (const cell of this.#seated) this.#seats.set(cell, { height: 0 })
  }

  /** Resolves when the stored seats and all epochs that were noted so far are known. */
  load(): Promise<void> {
    return (this.#loading ??= this.#init.store.get(KEY).then((bytes) => {
      for (const [cell, seat] of bytes ? codec.decode(bytes) : []) this.#seats.set(cell, seat)
      this.#isLoaded = true
    }))
  }

  /** Every epoch passes here, so it does not matter in which way an operator has gone. */
  note(view: SeatView): void {
    if (this.#isLoaded) this.#take(view)
    else this.load().then(() => this.#take(view), this.#init.fatal)
  }

  #take({ time, operators, height = 0, validators = [], nextValidators = [] }: SeatView): void {
    const seated = new Set(operators.map(({ cell }) => cell))
    // The validators of a departing operator still sign an epoch, and a small mesh cannot go on without them.
    const isHandingOver = (): boolean => {
      const members = new Set(operators.flatMap((one) => one.members.map((key) => key.toHex())))
      return [...validators, ...nextValidators].some(({ key }) => !members.has(key.toHex()))
    }
    // A node that has lost its epochs reads earlier ones again, and those must not undo what it knows.
    const earlier = [...this.#seats].filter(([, seat]) => seat.height < height)
    const gone = earlier.filter(([cell, { leftAt }]) => leftAt === undefined && !seated.has(cell))
    const back = earlier.filter(([cell, { leftAt }]) => leftAt !== undefined && seated.has(cell))
    const added = [...seated].filter((cell) => !this.#seats.has(cell))
    if (gone.length > 0 && isHandingOver()) for (const [cell] of gone.splice(0)) seated.add(cell)
    for (const { cell, members } of operators) this.#members.set(cell, members)
    for (const [cell] of gone)
      this.#seats.set(cell, { height, leftAt: time, members: this.#members.get(cell)?.map(peerIdFromKey) ?? [] })
    for (const cell of [...added, ...back.map(([one]) => one)]) this.#seats.set(cell, { height })
    ;[this.#seated, this.#time] = [seated, time]
    if (gone.length + back.length + added.length > 0)
      this.#init.store.put(KEY, codec.encode([...this.#seats])).catch(this.#init.fatal)
  }

  /** Whether this node has seen the cell lose its seat, and the cell has no seat now. */
  has(cell: string): boolean {
    return !this.#seated.has(cell) && this.#seats.get(cell)?.leftAt !== undefined
  }

  /** Finds the former operator of which a node was a member on the chain. This node may not have met it since its start. */
  cellOf(peerId: string): string | undefined {
    return this.list().find(({ cell }) => this.#seats.get(cell)!.members?.includes(peerId))?.cell
  }

  /** Lists the other cells that have gone, each with the epoch in which this node learned of it. */
  list(): { cell: string; height: number }[] {
    const others = [...this.#seats].filter(([cell]) => this.has(cell) && cell !== this.#init.self.cell)
    return others.map(([cell, { height }]) => ({ cell, height }))
  }

  /**
   * Whether a node of another cell gets nothing but epochs, because its cell has gone, or because a cell that has gone
   * has invited it. A node that has joined later cannot tell a former operator from a newcomer, and bars both.
   */
  bars({ cell }: Pick<Member, 'cell'>, chainOf: () => readonly Certificate[]): boolean {
    const { self, genesis, joinedAt } = this.#init
    if (this.#seated.has(cell) || cell === self.cell) return false
    if (this.has(cell)) return true
    const chain = chainOf()
    for (const [at, link] of [...chain.entries()].reverse()) {
      const inviter = (chain[at - 1] ?? founderOf(genesis, link.issuer) ?? link).cell
      if (inviter === link.cell) continue
      const hasJoinedSince = link.issued < joinedAt && joinedAt < this.#time
      if (link.role === 'full' && (hasJoinedSince || this.#time - link.issued > NEWCOMER_MS)) return true
      if (this.#seated.has(inviter) || inviter === self.cell) return false
      if (this.has(inviter)) return true
    }
    return false
  }

  /** Whether a node belonged to its cell before that cell went. A cell that is invited again has later certificates. */
  predates({ cell }: Pick<Member, 'cell'>, chain: readonly Certificate[]): boolean {
    const first = chain.find((link) => link.cell === cell)
    return this.has(cell) && (first?.issued ?? 0) <= this.#seats.get(cell)!.leftAt!
  }
}
