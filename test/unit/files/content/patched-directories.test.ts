import assert from 'node:assert/strict'
import { compareTrees } from '../../../../node/files/content/compare.ts'
import { pack, patchDirectory, storeDirectory } from '../../../../node/files/content/directory-blocks.ts'
import { DirectoryReader } from '../../../../node/files/content/directory-reader.ts'
import { USUAL_LAYOUT } from '../../../../node/files/content/layout.ts'
import { computeRawCid } from '../../../../node/files/content/leaves.ts'
import { inFull } from '../../../helpers/in-full.ts'

inFull.describe('a directory that is built on an earlier one', () => {
  const blocks = new Map<string, Uint8Array>()
  let [reads, writes] = [0, 0]
  const sink = { put: (cid, bytes) => (writes++, blocks.set(String(cid), bytes)) }
  const tree = { get: async (cid) => (reads++, blocks.get(String(cid))!), signal: new AbortController().signal }
  const names = (from: number, to: number): string[] =>
    Array.from({ length: to - from }, (_, at) => `file-${from + at}`)
  const leaf = async (text: string) => pack({ cid: await computeRawCid(Buffer.from(text)), size: text.length })

  for (const [title, count, removed, added, most] of [
    ['stays sharded with one change', 12_000, [], ['file-7'], 4],
    ['stays sharded with many changes', 12_000, names(0, 2000), names(11_000, 14_000), Infinity],
    ['becomes flat', 6000, names(0, 3000), [], 1],
    ['becomes sharded', 4000, [], names(4000, 7000), Infinity],
  ] as const)
    it(`has the CID of a fresh one when it ${title}, and the comparison finds just that change`, async () => {
      const [old, fresh] = [await leaf('old'), await leaf('fresh')]
      const entries = new Map(names(0, count).map((name) => [name, old]))
      const base = await storeDirectory(entries, sink)
      const changes = new Map([...removed.map((name) => [name, null]), ...added.map((name) => [name, fresh])] as never)
      writes = 0
      const patched = await patchDirectory(base.cid, changes, new DirectoryReader(tree), sink, USUAL_LAYOUT, {})
      assert.ok(writes <= most, `${writes} blocks were written`)
      reads = 0
      const found = await Array.fromAsync(
        compareTrees({ before: { ...base, ...tree }, after: { ...patched, ...tree } }),
      )
      assert.deepEqual(
        found.flat().map(({ path }) => path),
        ['', ...[...changes.keys()].sort()],
      )
      if (changes.size === 1) assert.ok(reads <= 2 * most, `${reads} blocks were read`)
      for (const [name, packed] of changes) packed === null ? entries.delete(name) : entries.set(name, packed)
      assert.deepEqual(patched, await storeDirectory(entries, sink))
      const reader = new DirectoryReader(tree)
      for (const name of names(1990, 2010))
        assert.equal((await reader.find(patched.cid, name)) !== undefined, entries.has(name))
    })
})
