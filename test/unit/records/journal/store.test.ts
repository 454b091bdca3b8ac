import { expect } from 'chai'
import { entryCodec } from '../../../../node/records/journal/entries.ts'
import { findAround, recall } from '../../../../node/records/journal/memory.ts'
import { formatHistoryRow, history } from '../../../../node/records/journal/reader.ts'
import { JournalStore, ready } from '../../../../node/records/journal/store.ts'
import {
  decodeSummary,
  encodeSummary,
  joined,
  summaryOf,
  withoutValue,
} from '../../../../node/records/journal/summary.ts'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/random.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { Crashed, Fuse, MemorySublevel, type Rows } from '../../../helpers/storage/memory-sublevel.ts'
import { SEED } from '../../../helpers/seeds.ts'
import { entriesFrom } from './entries.ts'

const memoryAt = async (journal, time: number) => recall(await findAround(journal, time), time)

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

async function all<T>(rows: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = []
  for await (const row of rows) list.push(row)
  return list
}

describe('the journal on the disk', () => {
  inFull.it('is the same tree however its entries came, and after each restart', async () => {
    const entries = entriesFrom(SEED, 3_000)
    const random = mulberry32(SEED)
    const whole = await JournalStore.open(new MemorySublevel())
    await whole.append(entries.map(ready))
    const rows: Rows = new Map()
    let store = await JournalStore.open(new MemorySublevel(rows))
    while (store.size < entries.length) {
      await store.append(entries.slice(store.size, store.size + 1 + Math.floor(random() * 600)).map(ready))
      if (random() < 0.5) store = await JournalStore.open(new MemorySublevel(rows))
      const root = await store.tree.root(store.size)
      expect([hex(store.root()), store.lastTime]).to.deep.equal([hex(root), entries[store.size - 1]!.t])
    }
    expect(hex(store.root())).to.equal(hex(whole.root()))
    for (const index of [0, 255, 256, 2_815, 2_816, 2_999])
      expect(entryCodec.decode((await store.read(index))[0]!)).to.deep.equal(entries[index])
  })

  it('finds times and sums as a plain list has them', async () => {
    const entries = entriesFrom(SEED, 2_000)
    const store = await JournalStore.open(new MemorySublevel())
    await store.append(entries.map(ready))
    const random = mulberry32(SEED + 1)
    const [first, last] = [entries[0]!.t, entries.at(-1)!.t]
    for (let i = 0; i < 50; i++) {
      const time = first - 20_000 + Math.floor(random() * (last - first + 40_000))
      const index = entries.findIndex(({ t }) => t >= time)
      expect(await store.indexAt(time)).to.equal(index < 0 ? entries.length : index)
      const before = entries.findLast(({ t, kind }) => t <= time && kind === 'phase')
      const found = await memoryAt(store, time).catch(codeOf)
      if (before === undefined) expect(found).to.equal('E_JOURNAL_EMPTY')
      else expect(found).to.include({ time: new Date(before.t).toISOString() })
    }
    const { hint } = await memoryAt(store, first - 1).catch((error) => error)
    expect(hint).to.equal(`ask about a later time, because the journal begins at ${new Date(first).toISOString()}`)
    const all = joined(entries.map(summaryOf))
    const summaries = []
    for await (const summary of store.summaries(first, last, 3)) summaries.push(summary)
    const sums = joined(summaries)
    // Fractions are summed in another order.
    expect(sums.power).to.be.closeTo(all.power, 1e-6)
    expect(sums.alarm).to.be.closeTo(all.alarm, 1e-6)
    expect({ ...sums, power: all.power, alarm: all.alarm }).to.deep.equal(all)
    const rows = []
    for await (const row of history(store, { from: first, to: last, points: 20 })) rows.push(row)
    expect(rows.length).to.be.within(10, 20)
    expect(rows.reduce((sum, { count }) => sum + count, 0)).to.equal(all.count)
  })

  it('still names the clock as the source when an old summary without values precedes it', () => {
    const old = decodeSummary(encodeSummary(withoutValue(1)).subarray(0, 72))
    const clock = summaryOf({ kind: 'phase', t: 2, own: null, clock: [2 ** 30, true] } as never)
    expect(formatHistoryRow(joined([old, clock]))).to.include({ source: 'clocks', count: 1, mean: 1 })
  })

  inFull.it('makes the sums of sums anew where there are none', async () => {
    const rows: Rows = new Map()
    const store = await JournalStore.open(new MemorySublevel(rows))
    await store.append(entriesFrom(SEED, 256 * 20).map(ready))
    const before = new Map(rows)
    for (const key of rows.keys()) if (key.startsWith('s') && key[1] !== '\0') rows.delete(key)
    expect(rows.size).to.equal(before.size - 2)
    await JournalStore.open(new MemorySublevel(rows))
    expect(rows).to.deep.equal(before)
  })

  it('drops old entries, and keeps their sums and the proofs of the others', async () => {
    const entries = entriesFrom(SEED, 2_000)
    const rows: Rows = new Map()
    const store = await JournalStore.open(new MemorySublevel(rows))
    await store.append(entries.map(ready))
    const [root, sums] = [hex(store.root()), await all(store.summaries(0, Infinity, 1))]
    await store.prune(entries[1_000]!.t)
    for (const opened of [store, await JournalStore.open(new MemorySublevel(rows))]) {
      expect([opened.first, await opened.firstTime()]).to.deep.equal([768, entries[768]!.t])
      expect([await opened.read(0), await opened.read(767)]).to.deep.equal([[], []])
      expect(entryCodec.decode((await opened.read(768))[0]!)).to.deep.equal(entries[768])
      expect([hex(opened.root()), await all(opened.summaries(0, Infinity, 1))]).to.deep.equal([root, sums])
      expect((await opened.tree.inclusion(1_500, 2_000)).length).to.be.greaterThan(8)
    }
    await store.prune(Infinity)
    expect(store.first).to.equal(1_792)
  })

  inFull.it('has what was acknowledged after a crash at any write, and one history', async () => {
    const entries = entriesFrom(SEED, 700)
    const batches = [1, 200, 60, 300, 139].map((size, at, sizes) => {
      const from = sizes.slice(0, at).reduce((a, b) => a + b, 0)
      return entries.slice(from, from + size)
    })
    const whole = await JournalStore.open(new MemorySublevel())
    await whole.append(entries.map(ready))
    for (let step = 0; step <= batches.length; step++) {
      for (const isLastWritten of [false, true]) {
        const rows: Rows = new Map()
        const store = await JournalStore.open(new MemorySublevel(rows, new Fuse(step, isLastWritten)))
        let acknowledged = 0
        try {
          for (const batch of batches) {
            await store.append(batch.map(ready))
            acknowledged += batch.length
          }
        } catch (error) {
          if (!(error instanceof Crashed)) throw error
        }
        const again = await JournalStore.open(new MemorySublevel(rows))
        expect(again.size).to.be.at.least(acknowledged)
        expect(hex(again.root())).to.equal(hex(await whole.tree.root(again.size)))
      }
    }
  })

  it('is refused where a part of it is missing', async () => {
    const rows: Rows = new Map()
    const store = await JournalStore.open(new MemorySublevel(rows))
    await store.append(entriesFrom(SEED, 600).map(ready))
    for (const kind of ['e', 's', 'p']) {
      const damaged = new Map(rows)
      // The newest summary says how many bundles there are.
      const keys = [...rows.keys()].filter((key) => key.startsWith(kind)).sort()
      damaged.delete(keys.at(kind === 's' ? -1 : 0)!)
      expect(await JournalStore.open(new MemorySublevel(damaged)).catch(codeOf), kind).to.equal('E_JOURNAL_DAMAGED')
    }
  })
})
