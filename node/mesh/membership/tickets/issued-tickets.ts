import { z } from 'zod'
import type { Ticket } from '../../../../protocols/admission/index.ts'
import { cellSchema, roleSchema } from '../../../../protocols/admission/names.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { LedgerStore } from '../ticket-ledger.ts'

const KEY = 'admission/issued'
/** The list takes about 100 KB at this length, and is rewritten for each ticket. */
export const MAX_ISSUED = 1000

const whole = z.int().min(0)
const issuedTicket = z.object({
  nonce: z.instanceof(Uint8Array),
  role: roleSchema,
  cell: cellSchema,
  uses: whole,
  expires: whole,
})
type IssuedTicket = z.output<typeof issuedTicket>

/** `unlistedUntil` is when the last ticket expires that the list had no room for. */
const issuedList = z.object({ tickets: z.array(issuedTicket), unlistedUntil: whole })
type IssuedList = z.output<typeof issuedList>
const codec = defineCodec('issued tickets', MAX_ISSUED * 256, issuedList)

/**
 * The terms of the tickets that this node has made, without their signatures, so the list admits nobody. It is kept here
 * and not in the cell's state, because `invite` must work without a quorum.
 */
export class IssuedTickets {
  readonly #store: LedgerStore
  readonly #maxTickets: number
  readonly #writing = new Semaphore(1)

  constructor(store: LedgerStore, maxTickets = MAX_ISSUED) {
    this.#store = store
    this.#maxTickets = maxTickets
  }

  async read(): Promise<IssuedList> {
    const bytes = await this.#store.get(KEY)
    return bytes === undefined ? { tickets: [], unlistedUntil: 0 } : codec.decode(bytes)
  }

  /**
   * Resolves when the ticket is stored. A full list gives up its closed tickets, and then the one that expires first.
   *
   * @param now - Unix milliseconds
   */
  add(
    { nonce, role, cell, uses, expires }: Pick<Ticket, keyof IssuedTicket>,
    now: number,
    isOpen: (ticket: IssuedTicket) => boolean,
  ): Promise<void> {
    return this.#writing.run(async () => {
      const before = await this.read()
      const current = before.tickets.filter((ticket) => ticket.expires > now)
      const kept = current.length < this.#maxTickets ? current : current.filter(isOpen)
      const dropped =
        kept.length < this.#maxTickets ? undefined : kept.reduce((a, b) => (b.expires < a.expires ? b : a))
      const added = { nonce: Uint8Array.from(nonce), role, cell, uses, expires }
      const tickets = [...kept.filter((ticket) => ticket !== dropped), added]
      const unlistedUntil = Math.max(before.unlistedUntil, dropped?.expires ?? 0)
      await this.#store.put(KEY, codec.encode({ tickets, unlistedUntil }))
    })
  }
}
