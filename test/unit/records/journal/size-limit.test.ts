import { expect } from 'chai'
import { trimJournals } from '../../../../node/records/journal/size-limit.ts'
import { JournalStore, readOrHashes, ready } from '../../../../node/records/journal/store.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { SEED } from '../../../helpers/seeds.ts'
import { entriesFrom } from './entries.ts'

describe('the limit on the size of journals', () => {
  inFull.it('shortens the longest first, and keeps their roots and the proofs of what remains', async () => {
    const entries = entriesFrom(SEED, 6000).map(ready)
    const rows = [new MemorySublevel(), new MemorySublevel()]
    const [own, loud] = await Promise.all(rows.map((one) => JournalStore.open(one)))
    await own.append(entries.slice(0, 1600))
    await loud.append(entries)
    const compactedBytes = async () => {
      let bytes = 0
      for (const one of rows) for await (const [, value] of one.entries()) bytes += value.length
      return bytes
    }
    const trim = (bytes) => trimJournals({ own, others: [loud], compactedBytes }, bytes, new AbortController().signal)
    const [limit, proof] = [0.7 * (await compactedBytes()), await loud.tree.inclusion(5000, 6000)]
    expect(await trim(limit)).to.equal(true)
    expect(await compactedBytes()).to.be.below(limit)
    expect([own.first, loud.first > 0]).to.deep.equal([0, true])

    expect(await trim(1)).to.equal(false)
    const reopened = await JournalStore.open(rows[1])
    expect([own.first, reopened.first]).to.deep.equal([512, 4864])
    expect(Buffer.concat(await reopened.tree.inclusion(5000, 6000))).to.deep.equal(Buffer.concat(proof))
    expect(await reopened.tile(0, 0).catch(codeOf)).to.equal('E_JOURNAL_EMPTY')
    expect((await readOrHashes(own, 0, 256)).hashes).to.have.length(256)
  })
})
