// The reader's side of "Shared with you". This node remembers each share, so that it announces a new one only once.
import { z } from 'zod'
import { command, formatCommand, kairos, type Command } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import { printable, someOf } from '../../base/cli/text.ts'
import type { Offer } from '../../base/host/audience.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import type { StatusLine } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import { callCell } from '../calls/index.ts'
import { INBOX } from './feature.ts'
import { listOffers, MAX_OFFERS, type OfferList } from './peer-routes.ts'
import type { Received, ReceivedRow } from './received.ts'

const CELL_WAIT_MS = 3000
/** Further new shares of one list appear only in the status, so that no cell can fill the journal. */
const MAX_EVENTS = 8

/** `shown` is what people call the share. It is kept until they have listed it. */
const knownSchema = z.object({ key: z.string(), shown: z.string().exactOptional() })
type Known = z.output<typeof knownSchema>
const codec = defineCodec('known shares', 4_194_304, z.array(knownSchema).max(MAX_OFFERS))

const keyOf = ({ kind, name }: Offer): string => `${kind}/${name}`

export class Inbox {
  readonly #node: NodeContext
  readonly #known = new Map<string, Known[]>()
  readonly #turns = new Semaphore(1)

  constructor(node: NodeContext) {
    this.#node = node
  }

  async start(): Promise<void> {
    for await (const [cell, bytes] of this.#node.store(INBOX).entries())
      this.#known.set(Buffer.from(cell).toString(), codec.decode(bytes))
  }

  /** Asks every other operator. When the owner reads this list, nothing in it is new any more. */
  async list({ may, peer }: Caller, ended: AbortSignal): Promise<Received> {
    const { chain, membership } = this.#node
    const signal = anySignal([ended, AbortSignal.timeout(CELL_WAIT_MS)])
    const cells = chain.state.operators.flatMap(({ cell }) => (cell === membership.self.cell ? [] : cell)).sort()
    const ask = (cell: string) => callCell(this.#node, listOffers, {}, { cell, signal }).catch(() => undefined)
    const lists = await Promise.all(cells.map(ask))
    // Only the owner of this node may learn what its key opens.
    const isOwner = may === undefined && peer === undefined
    const rows: ReceivedRow[] = []
    for (const [at, cell] of cells.entries()) {
      if (lists[at] === undefined) continue
      const offers = isOwner ? await this.#labelled(lists[at].offers, ended) : lists[at].offers
      await this.#note(cell, offers, may === undefined)
      rows.push(...offers.map((offer) => rowOf(cell, offer)))
    }
    const silent = cells.filter((_, at) => lists[at] === undefined)
    return { rows, silent, partial: cells.filter((_, at) => lists[at]?.isPartial) }
  }

  /** Takes the list that another operator has sent by itself. */
  async hear(cell: string, { offers }: OfferList, signal: AbortSignal): Promise<void> {
    const known = new Set(this.#known.get(cell)?.map(({ key }) => key))
    const hasNew = offers.some((offer) => !known.has(keyOf(offer)))
    await this.#note(cell, hasNew ? await this.#labelled(offers, signal) : offers, false)
  }

  status(): StatusLine[] {
    const { verifier } = this.#node.membership
    const news = [...this.#known].flatMap(([cell, known]) => {
      const shown = known.flatMap((one) => one.shown ?? [])
      return shown.length > 0 && verifier.isOperator(cell) ? `${cell} now shares ${someOf(shown)}` : []
    })
    const text = `${printable(someOf(news))}; ${kairos('share ls')} lists what is shared with you`
    return news.length === 0 ? [] : [{ label: 'new', text }]
  }

  async #labelled(offers: Offer[], signal: AbortSignal): Promise<Offer[]> {
    let labelled = offers
    for (const { labelOffers } of allFeatures())
      labelled = (await labelOffers?.(this.#node, labelled, signal).catch(() => undefined)) ?? labelled
    return labelled
  }

  #note(cell: string, offers: readonly Offer[], isSeen: boolean): Promise<void> {
    return this.#turns.run(async () => {
      const before = new Map(this.#known.get(cell)?.map((one) => [one.key, one]))
      const added = offers.filter((offer) => !before.has(keyOf(offer)))
      const known = offers.map((offer): Known => {
        const key = keyOf(offer)
        return isSeen ? { key } : (before.get(key) ?? { key, shown: shownOf(offer) })
      })
      if (JSON.stringify(known) === JSON.stringify(this.#known.get(cell) ?? [])) return
      const store = this.#node.store(INBOX)
      await (known.length === 0 ? store.del(cell) : store.put(cell, codec.encode(known)))
      this.#known.set(cell, known)
      for (const { kind, name, label } of added.slice(0, MAX_EVENTS))
        // The name of a folder is a secret of its devices, and the whole cell reads the journal.
        this.#node.events.publish('share', { cell, kind, name, label: kind === 'folder' ? null : (label ?? null) })
    })
  }
}

function shownOf({ kind, name, label }: Offer): string {
  if (kind === 'all') return 'all its data'
  // The status goes to the whole cell.
  return kind === 'folder' ? 'a folder' : (label ?? name)
}

function rowOf(cell: string, { kind, name, label, isWritable }: Offer): ReceivedRow {
  const readers: Record<string, Command> = {
    all: command('name ls', [`${cell}/`]),
    name: command('get', [`@${cell}/${name}`]),
    pin: command('get', [name]),
    glyph: command('glyph show', [name]),
    folder: command('folder join', [name.slice(0, 12), 'DIRECTORY', '--cell', cell]),
  }
  const reading = Object.hasOwn(readers, kind) ? readers[kind]! : null
  const read = reading && formatCommand(reading, '')
  return { cell, kind, name, label: label ?? null, read, reading, ...(isWritable && { isWritable }) }
}
