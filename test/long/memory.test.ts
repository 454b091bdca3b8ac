import assert from 'node:assert/strict'
import { readFile, rename, rm } from 'node:fs/promises'
import { openDatabase } from '../../node/base/storage/database.ts'
import { JournalStore, ready } from '../../node/records/journal/store.ts'
import { needs } from '../helpers/systems.ts'
import { pidOf } from '../helpers/processes.ts'
import { useMemories } from '../helpers/sensing/memories.ts'
import { entriesFrom } from '../unit/records/journal/entries.ts'

describe('memory on real disks', function () {
  this.timeout(600_000)
  const { mesh, did, json, says } = useMemories()

  it('takes under 5 MB of writes for a day with a signal, whose history is the same from every source', async function () {
    needs(this, 'Linux')
    await did('one', 'init --name one --profile test')
    const directory = mesh().stage.path('one', 'memory')
    const database = await openDatabase(directory, { onFatal: assert.fail })
    // These are the 8640 phases of a day with all their values, and about 1500 events and calls.
    const day = entriesFrom(1, 10_200, Date.now() - 2 * 86_400_000).map((entry) =>
      entry.kind === 'phase'
        ? { ...entry, emissary: entry.own, master: entry.own, mesh: entry.own ?? entry.mesh }
        : entry,
    )
    await (await JournalStore.open(database.sublevel('journal-0'))).append(day.map(ready))
    await database.close()
    await mesh().runApart('one')
    await mesh().succeeds('one', 'pin', 'ls')
    const io = `/proc/${await pidOf(mesh().stage.path('one'))}/io`
    const countWritten = async () => Number(/^write_bytes: (\d+)/m.exec(await readFile(io, 'utf8'))![1])
    const before = await countWritten()
    const { roots, bytes } = await json('one', 'memory keep')
    for (const { cid } of roots) await says('one', `pin status ${cid} --json`, /"pinned": ?1/)
    const written = (await countWritten()) - before
    console.log(`      ${written} bytes written for ${bytes} bytes of stretches`)
    assert.ok(written < 5_000_000)

    const [from, to] = [1000, 5000].map((at) => new Date(day[at].t).toISOString())
    const countValues = async () =>
      (await did('one', `coherence history --from ${from} --to ${to} --json`))
        .matchAll(/"count": ?(\d+)/g)
        .reduce((sum, [, count]) => sum + Number(count), 0)
    const [count, { index }] = [await countValues(), await json('one', `memory ${to}`)]
    for (const lose of [
      () => rename(directory, `${directory}.old-1`),
      () => Promise.all(['', '.old-1'].map((end) => rm(directory + end, { recursive: true }))),
    ]) {
      await mesh().kill('one')
      await lose()
      await mesh().runApart('one')
      await mesh().succeeds('one', 'pin', 'ls')
      assert.ok(count > 3000 && Math.abs((await countValues()) - count) < 5)
      assert.equal((await json('one', `memory ${to}`)).index, index)
    }
  })
})
