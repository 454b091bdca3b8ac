import { expect } from 'chai'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/random.ts'
import { findAround, recall } from '../../../../node/records/journal/memory.ts'
import { history, listEntries } from '../../../../node/records/journal/reader.ts'
import { RemoteJournal } from '../../../../node/records/journal/remote.ts'
import { JournalStore, readOrHashes, ready } from '../../../../node/records/journal/store.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { collect } from '../../../helpers/collect.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { SEED } from '../../../helpers/seeds.ts'
import { entriesFrom } from './entries.ts'

const memoryAt = async (journal, time: number) => recall(await findAround(journal, time), time)

const ENTRIES = 12_000

describe('a journal of which there is no copy here', () => {
  const entries = entriesFrom(SEED, ENTRIES)
  const timeOf = (at: number): number => entries[Math.floor(at * ENTRIES)]!.t
  let store: JournalStore
  let asked: number

  beforeEach(async () => {
    asked = 0
    store = await JournalStore.open(new MemorySublevel())
    await store.append(entries.map(ready))
  })

  const open = (): Promise<RemoteJournal> =>
    RemoteJournal.open({
      async head() {
        return {
          type: 'head',
          checkpoint: `somebody\n${store.size}\n${Buffer.alloc(32).toString('base64')}\n\n— k AAAAAAA=\n`,
        }
      },
      async entries({ from, count }) {
        asked += 1
        return readOrHashes(store, from, count)
      },
    })

  inFull.it('answers as the journal itself, in a few questions', async () => {
    const random = mulberry32(SEED)
    for (let i = 0; i < 20; i++) {
      const time = timeOf(random())
      const remote = await open()
      expect(remote.size).to.equal(ENTRIES)
      asked = 0
      expect(await memoryAt(remote, time)).to.deep.equal(await memoryAt(store, time))
      expect(asked).to.be.below(12)
      const listing = { from: time, limit: 300 }
      expect(await collect(listEntries(remote, listing))).to.deep.equal(await collect(listEntries(store, listing)))
    }
  })

  it('says where it begins when its oldest entries are not kept', async () => {
    await store.prune(timeOf(0.5))
    const [time, remote] = [timeOf(0.1), await open()]
    const refusals = await Promise.all(
      [store, remote].map((journal) => memoryAt(journal, time).catch((error: Error) => [codeOf(error), error.message])),
    )
    expect(refusals[1]).to.deep.equal(refusals[0])
    expect(await memoryAt(remote, timeOf(0.9))).to.deep.equal(await memoryAt(store, timeOf(0.9)))
  })

  it('is drawn over a short time, and not fetched for a long one', async () => {
    const remote = await open()
    const short = { from: timeOf(0.2), to: timeOf(0.3), points: 50 }
    expect(await collect(history(remote, short))).to.deep.equal(await collect(history(store, short)))
    const long = history(remote, { from: 0, to: timeOf(0.99), points: 50 })
    expect(await collect(long).catch(codeOf)).to.equal('E_JOURNAL_LONG')
  })
})
