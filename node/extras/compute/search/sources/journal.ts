import { messageOf } from '../../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { OWNER, type Caller } from '../../../../base/http/caller.ts'
import { ALL_RESOURCES, mayAccess } from '../../../../base/http/rights.ts'
import { journalStatus, listJournal, type JournalHead, type JournalRow } from '../../../../records/journal/index.ts'
import type { Shelf } from '../store/shelf.ts'
import { oneLine } from '../text/passages.ts'
import { put, stampOf, type AccessPath, type Source, type Work } from './source.ts'

/** The index keeps the newest events and calls, and looks for them only among the newest entries. */
const MAX_EVENTS = 10_000
const MAX_SCANNED = 1_000_000
const MAX_LABEL_CHARS = 1000
const PAGE = 1000
/** Without searches, the index follows the journal only to forget what the journal has pruned. */
const TIMER_LOOK_MS = 3_600_000
const DOOR: AccessPath = { address: 'journal', place: { kind: 'journal', id: 'journal', name: 'Journal' } }

function valuesIn(value: unknown): string[] {
  if (value === null || typeof value === 'boolean') return []
  return typeof value === 'object' ? Object.values(value).flatMap(valuesIn) : [String(value)]
}

/** The events and calls in this node's journal. A group is the journal's origin, and a path is the index of an entry. */
export class JournalSource implements Source {
  readonly embedding = 'nowhere'
  readonly shelf: Shelf
  problem: string | undefined
  readonly #node: NodeContext
  #head: JournalHead | undefined
  #indexed: { head: JournalHead; losses: number } | undefined
  #lookedAt = -Infinity

  constructor(node: NodeContext, shelf: Shelf) {
    this.#node = node
    this.shelf = shelf
  }

  async look(occasion: 'timer' | 'search' | 'wait', signal: AbortSignal): Promise<void> {
    if (occasion === 'timer' && performance.now() - this.#lookedAt < TIMER_LOOK_MS) return
    this.#lookedAt = performance.now()
    try {
      this.#head = (await this.#node.api.call(journalStatus, {}, { caller: OWNER, signal })).document
      this.problem = undefined
    } catch (error) {
      this.problem = messageOf(error)
    }
  }

  isDue(caller?: Caller): boolean {
    const [now, before] = [this.#head, this.#indexed]
    if (now === undefined || (caller !== undefined && !mayRead(caller))) return false
    return now.root !== before?.head.root || now.from !== before.head.from || before.losses !== this.shelf.losses
  }

  isFull(): boolean {
    return false
  }

  async update(work: Work): Promise<void> {
    const { shelf } = this
    const [head, losses] = [this.#head!, shelf.losses]
    const before = this.#indexed?.head
    const continues = before?.origin === head.origin && this.#indexed?.losses === losses
    const first = continues ? before.size : Math.max(0, head.size - MAX_SCANNED)
    const rows = [...(await this.#rows('event', first, work)), ...(await this.#rows('call', first, work))]
    const fresh = rows.sort((a, b) => a.index - b.index).slice(-MAX_EVENTS)
    // A restore may have given an index to another entry.
    const known = new Set(fresh.map(({ index }) => String(index)))
    for (const row of fresh) await this.#put(head.origin, row, work)
    const oldest = Date.parse(head.from ?? '')
    const items = [...shelf.groups.values()].flatMap((paths) => [...paths.values()]).sort((a, b) => b.time - a.time)
    for (const [at, item] of items.entries()) {
      const isGone = item.group !== head.origin || item.time < oldest || (!continues && !known.has(item.path))
      if (isGone || at >= MAX_EVENTS) shelf.remove(item)
    }
    await shelf.flush(work.slice)
    this.#indexed = { head, losses }
  }

  doorsOf(caller: Caller, group: string): AccessPath[] {
    return group === this.#head?.origin && mayRead(caller) ? [DOOR] : []
  }

  async #put(group: string, { index, type, time, data }: JournalRow, work: Work): Promise<void> {
    const name = type.replace('/api/v1/', '')
    // A memory can be forgotten, so the index must not have its texts.
    const label = oneLine([name, ...(type === 'snapshot' ? [] : valuesIn(data))].join(' '))
      .slice(0, MAX_LABEL_CHARS)
      .toWellFormed()
    const facts = { group, path: String(index), time: Date.parse(time), stamp: stampOf(label) }
    const old = this.shelf.get(group, facts.path)
    if (old?.stamp === facts.stamp && old.time === facts.time) return
    await put(this.shelf, { ...facts, kind: 'event', name, label, cid: null, size: null }, { ...work, room: () => 1 })
  }

  async #rows(kind: string, first: number, { signal, slice }: Work): Promise<JournalRow[]> {
    let kept: JournalRow[] = []
    for (let next = first, count = PAGE; count === PAGE; kept = kept.slice(-MAX_EVENTS)) {
      const params = { kind, limit: PAGE, ...(next === 0 ? { from: 0 } : { after: next - 1 }) }
      const { rows } = await this.#node.api.call(listJournal, params, { caller: OWNER, signal })
      count = 0
      for await (const row of rows) {
        kept.push(row)
        ;[next, count] = [row.index + 1, count + 1]
        await slice()
      }
    }
    return kept
  }
}

const mayRead = (caller: Caller): boolean => mayAccess(caller, 'journal.read', ALL_RESOURCES)
