import { join } from 'node:path'
import { setImmediate as turn } from 'node:timers/promises'
import { expect } from 'chai'
import {
  del,
  entries,
  initialState,
  layered,
  NodeCache,
  root,
  set,
  TreeNode,
  withoutAnnex,
  type Tree,
  type TreeEntry,
} from '../../../../consensus/cell-state/index.ts'
import { openDatabase } from '../../../../node/base/storage/database.ts'
import { StateStore } from '../../../../node/mesh/cell/state/state-store.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { newSeeds, rounds } from '../../../helpers/seeds.ts'
import { Dice } from '../../../simulation/dice.ts'
import { CellDirectory } from './cell-stores.ts'

const text = (rows: Iterable<TreeEntry>) => Array.from(rows, ([key, value]) => `${key}=${value[0]}`).join(' ')

inFull.describe('cell: the blocks that views need while folds and checkpoints overlap', function () {
  this.timeout(120_000)
  const cell = new CellDirectory()
  const { WeakRef: RealWeakRef } = globalThis
  const byteLength = Object.getOwnPropertyDescriptor(TreeNode.prototype, 'byteLength')!
  const { read } = NodeCache.prototype
  const { now } = performance
  let reachable: () => (Tree | undefined)[] = () => []

  /** A hold vanishes at once when no view has it, as with the promptest garbage collector. */
  class PromptRef {
    readonly #target: object
    constructor(target: object) {
      this.#target = target
    }
    deref() {
      const isHold = Object.keys(this.#target).every((key) => key === 'core')
      const isHeld = reachable().some((tree) => [tree?.hold, tree?.hold?.core].includes(this.#target))
      return isHeld || !isHold ? this.#target : undefined
    }
  }

  beforeEach(async () => {
    await cell.make()
    let time = 0
    // Folds pause after a few steps and store their nodes at each pause, and no cache hides a deleted block.
    performance.now = () => (time += 1)
    Object.defineProperty(TreeNode.prototype, 'byteLength', { get: () => 4_000_000 })
    Object.assign(globalThis, { WeakRef: PromptRef })
  })
  afterEach(async () => {
    Object.assign(globalThis, { WeakRef: RealWeakRef })
    Object.defineProperty(TreeNode.prototype, 'byteLength', byteLength)
    NodeCache.prototype.read = read
    performance.now = now
    await cell.remove()
  })

  async function run(seed: number): Promise<void> {
    const dice = new Dice(seed)
    const [directory, onFatal] = [join(cell.root, 'state'), () => undefined]
    const database = await openDatabase(directory, { onFatal })
    const batch = database.batch.bind(database)
    database.batch = (parts) => batch(parts, { sync: false })
    const store = await StateStore.open({ database, directory, onFatal }, new Uint8Array(16))
    const caches = new Set<NodeCache>()
    NodeCache.prototype.read = function (node) {
      caches.add(this)
      return read.call(this, node)
    }
    let plain = set(initialState().tree, '~', new Uint8Array())
    let latest = store.held(layered(set(initialState().tree, '~', new Uint8Array())))
    let kept: { tree: Tree; rows: Iterable<TreeEntry>; prefix: string; wanted: string } | undefined
    const folds = new Map<Promise<void>, Tree>()
    reachable = () => [store.held(latest), latest, kept?.tree, ...folds.values()]
    const track = (fold: Promise<void>) => folds.set(fold, latest) && void fold.then(() => folds.delete(fold))

    function write(): void {
      latest = store.held(latest)
      const table = dice.pick(['feature/', 'pin/', '~k'])!
      for (let left = dice.whole(1, 40); left > 0; left--) {
        const [key, value] = [table + dice.whole(0, 150), Uint8Array.of(dice.whole(0, 255))]
        const change = value[0]! < 40 ? (tree: Tree) => del(tree, key) : (tree: Tree) => set(tree, key, value)
        ;[plain, latest] = [change(plain), change(latest)]
      }
    }
    function keep(): void {
      const prefix = dice.pick(['', '~', 'pin/'])!
      const tree = prefix === 'pin/' ? withoutAnnex(latest) : latest
      const rows = entries(tree, { prefix })
      const first = rows.next().value
      const all = function* () {
        if (first !== undefined) yield* [first, ...rows]
      }
      kept = { tree, rows: all(), prefix, wanted: text(entries(plain, { prefix })) }
    }
    async function sweep(): Promise<void> {
      await store.sweep()
      for (const cache of caches) for (let generations = 2; generations > 0; generations--) cache.age()
    }
    async function check(): Promise<void> {
      await sweep()
      expect(text(entries(latest))).to.equal(text(entries(plain)))
      if (kept === undefined) return
      const { tree, rows, prefix, wanted } = kept
      expect([text(rows), text(entries(tree, { prefix }))]).to.deep.equal([wanted, wanted])
      kept = undefined
    }
    const events = [
      write,
      write,
      write,
      turn,
      sweep,
      () => kept ?? keep(),
      () => folds.size < 3 && track(store.save(latest, 1)),
      () => folds.size < 3 && track(store.foldCore(latest)),
      () => folds.keys().next().value,
      () => dice.chance(0.4) && check(),
      () => dice.chance(0.2) && expect(`${root(latest)}`).to.equal(`${root(plain)}`),
    ]
    try {
      for (let step = 0; step < 600; step++) await dice.pick(events)!()
      await Promise.all([...folds.keys(), store.save(latest, 1)])
      await check()
      expect(text(entries(store.tree!))).to.equal(text(entries(plain)))
    } finally {
      await store.close()
      await database.close()
    }
  }

  for (const seed of newSeeds(rounds(4))) it(`outlast every sweep, with seed ${seed}`, () => run(seed))
})
