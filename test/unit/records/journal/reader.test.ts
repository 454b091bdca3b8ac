import { encode } from '@ipld/dag-cbor'
import { expect } from 'chai'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/random.ts'
import { listEntries } from '../../../../node/records/journal/reader.ts'
import { JournalStore, ready, readyAsIs } from '../../../../node/records/journal/store.ts'
import { tailEntries } from '../../../../node/records/journal/tail.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { SEED } from '../../../helpers/seeds.ts'
import { entriesFrom } from './entries.ts'

describe('reading a journal', () => {
  const entries = entriesFrom(SEED, 1_500)
  let store: JournalStore
  beforeEach(async () => {
    store = await JournalStore.open(new MemorySublevel())
    await store.append(entries.map(ready))
  })

  it('lists what a plain list has', async () => {
    const random = mulberry32(SEED)
    const timeOf = (): number => entries[Math.floor(random() * entries.length)]!.t
    const perhaps = <T>(value: T): T | undefined => (random() < 0.5 ? value : undefined)
    for (let i = 0; i < 40; i++) {
      const listing = {
        after: perhaps(Math.floor(random() * entries.length)),
        from: perhaps(timeOf()),
        to: perhaps(timeOf()),
        kind: perhaps('call'),
        limit: 1 + Math.floor(random() * 50),
      }
      const { after = -1, from = 0, to = Infinity, kind, limit } = listing
      const all = [...entries.entries()].filter(
        ([at, entry]) => at > after && entry.t >= from && entry.t <= to && (kind ?? entry.kind) === entry.kind,
      )
      const isNewest = listing.after === undefined && listing.from === undefined
      const expected = isNewest ? all.slice(-limit) : all.slice(0, limit)
      const rows = []
      for await (const { index } of listEntries(store, listing)) rows.push(index)
      expect(rows, JSON.stringify(listing)).to.deep.equal(expected.map(([at]) => at))
    }
  })

  it('shows what it cannot read, as of a later release', async () => {
    const later = encode({ v: 2, t: entries.at(-1)!.t, kind: 'dream', of: 'sheep' })
    await store.append([later, Uint8Array.of(1, 2, 3)].map((bytes) => readyAsIs(bytes, store.lastTime)))
    const rows = []
    for await (const { kind, type } of listEntries(store, { limit: 2 })) rows.push([kind, type])
    expect(rows).to.deep.equal([
      ['event', 'dream of a later release'],
      ['event', 'unreadable'],
    ])
  })

  inFull.it('follows it: each entry once, also of the journal that begins in its place', async () => {
    const ended = new AbortController()
    const next = await JournalStore.open(new MemorySublevel())
    const rows: number[] = []
    for await (const { index } of tailEntries(async () => store, { limit: 2 }, ended.signal)) {
      rows.push(index)
      if (rows.length === 2) await store.append(entriesFrom(1, 2, entries.at(-1)!.t).map(ready))
      if (rows.length === 4) {
        await next.append(entries.slice(0, 2).map(ready))
        store = next
      }
      if (rows.length === 6) ended.abort()
    }
    expect(rows).to.deep.equal([1_498, 1_499, 1_500, 1_501, 0, 1])
  })
})
