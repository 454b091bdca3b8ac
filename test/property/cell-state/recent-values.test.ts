import { expect } from 'chai'
import {
  del,
  EMPTY,
  entries,
  folding,
  fromSorted,
  get,
  layered,
  NodeCache,
  rank,
  root,
  set,
  size,
  type Tree,
  type TreeEntry,
} from '../../../consensus/cell-state/index.ts'
import { largestNodeOnPath } from '../../../consensus/cell-state/tree.ts'
import { newSeeds, rounds } from '../../helpers/seeds.ts'
import { Dice } from '../../simulation/dice.ts'
import { Pages } from '../../simulation/pages.ts'

const TABLES = ['feature/', 'pin/', 'session/', '~h', '~k']
const text = (rows: Iterable<TreeEntry>) => Array.from(rows, ([key, value]) => `${key}=${value.join()}`).join(' ')

/** A tree with recent values, and the plain tree that has had the same edits. */
interface Pair {
  readonly fast: Tree
  readonly plain: Tree
}

function run(seed: number): void {
  const dice = new Dice(seed)
  const keys = dice.pick([6, 60, 600])!
  const anyKey = () => (dice.chance(0.002) ? '~' : dice.pick(TABLES)! + dice.whole(0, keys))
  const anyBound = () => dice.pick(['', '~', '~\0', '\x7f', anyKey(), `${anyKey()}\0`])!
  const anyRange = () => ({ prefix: dice.pick(['', '~', ...TABLES, anyKey()])!, from: dice.pick(['', anyBound()])! })
  const start = dice.chance(0.8) ? set(EMPTY, '~', new Uint8Array()) : EMPTY
  let now: Pair = { fast: layered(start), plain: start }
  const [pages, views] = [new Pages(), [now]]
  const folds: Iterator<Tree['top']>[] = []
  const readers: [Iterator<TreeEntry>, Iterator<TreeEntry>][] = []

  function edit(change: (tree: Tree) => Tree): void {
    const next = { fast: change(now.fast), plain: change(now.plain) }
    expect(next.fast === now.fast, 'an edit without effect returns the same tree').to.equal(next.plain === now.plain)
    now = next
  }
  function compare({ fast, plain }: Pair): void {
    const [key, bound, range] = [anyKey(), anyBound(), anyRange()]
    const read = (tree: Tree) => [get(tree, key)?.join(), rank(tree, bound), size(tree), text(entries(tree, range))]
    expect(read(fast), JSON.stringify({ key, bound, range })).to.deep.equal(read(plain))
  }
  function compareNodes({ fast, plain }: Pair): void {
    // Only sizes above that of the divider's node decide anything.
    const largest = (tree: Tree) => Math.max(100, largestNodeOnPath(tree, 'feature/3'))
    expect([largest(fast), `${root(fast)}`]).to.deep.equal([largest(plain), `${root(plain)}`])
  }
  function write(): void {
    for (let left = dice.whole(1, 40); left > 0; left--) {
      const [key, value] = [anyKey(), Uint8Array.of(dice.whole(0, 255))]
      edit(dice.chance(0.2) ? (tree) => del(tree, key) : (tree) => set(tree, key, value))
    }
  }
  function deleteRun(): void {
    const range = { prefix: dice.pick(TABLES)!, from: anyBound() }
    for (const [key] of entries(now.plain, range).take(dice.whole(1, 50))) edit((tree) => del(tree, key))
  }
  function foldSome(): void {
    const fold = dice.pick(folds)
    for (let left = dice.whole(1, 80); left > 0; left--) {
      const top = fold?.next().value
      if (dice.chance(0.05)) pages.store({ top })
    }
  }
  function readOn(): void {
    const pair = dice.pick(readers)
    const [fast, plain] = pair?.map((rows) => text([rows.next().value, rows.next().value].filter(Boolean))) ?? []
    expect(fast).to.equal(plain)
  }
  function openReader(): void {
    const range = anyRange()
    readers.push([entries(now.fast, range), entries(now.plain, range)])
  }

  const often = [write, write, deleteRun, foldSome, readOn, () => compare(now), () => compare(dice.pick(views)!)]
  const seldom = [
    openReader,
    () => views.push(now),
    () => folds.push(folding(now.fast, dice.pick(['core', 'all'] as const)!)),
    () => dice.chance(0.3) && compareNodes(dice.pick([now, ...views])!),
  ]
  for (let step = 0; step < 250; step++) dice.pick(dice.chance(0.8) ? often : seldom)!()
  for (const view of [now, ...views]) compareNodes(view)
}

describe('a state tree with recent values beside it', () => {
  it('reads, counts and hashes like the plain tree, in every view and at every step of its folds', () => {
    for (const seed of newSeeds(rounds(60, 3)))
      try {
        run(seed)
      } catch (cause) {
        throw new Error(`seed ${seed}: ${String(cause)}`, { cause })
      }
  })

  it('finds the first row of a queue without reading the rows that were deleted before it', () => {
    const rows = Array.from({ length: 3000 }, (_, at) => [`~h${10_000 + at}`, Uint8Array.of(1)] as const)
    const plain = fromSorted([['~', new Uint8Array()], ...rows])
    new Pages().store(plain)
    const tree = rows.slice(0, -1).reduce((before, [key]) => del(before, key), layered(plain))
    const { read } = NodeCache.prototype
    const visited = new Set<number>()
    NodeCache.prototype.read = function (node) {
      visited.add(node.id)
      return read.call(this, node)
    }
    try {
      expect(text(entries(tree, { prefix: '~h' }))).to.equal('~h12999=1')
    } finally {
      NodeCache.prototype.read = read
    }
    // The tree has about 190 leaves, and a binary search visits one for each halving of the deletions.
    expect(visited.size).to.be.within(1, 24)
  })
})
