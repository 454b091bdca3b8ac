import { randomBytes } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as turn } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import {
  blocks,
  del,
  entries,
  fromSorted,
  initialState,
  rank,
  root,
  set,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { encodeNode } from '../../../../consensus/cell-state/tree-block.ts'
import { cidOf } from '../../../../consensus/cell-state/tree-node.ts'
import { withoutAnnex } from '../../../../consensus/cell-state/tree.ts'
import { directorySize } from '../../../../node/base/storage/directory-size.ts'
import type { StateStore } from '../../../../node/mesh/cell/state/state-store.ts'
import { eventually } from '../../../helpers/processes.ts'
import { refused } from '../../base/storage/refused.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { CellDirectory, snapshotAt, transfer } from './cell-stores.ts'

setFlagsFromString('--expose-gc')
const gc = runInNewContext('gc') as () => void
const keyAt = (at: number) => `${at % 2 === 0 ? 'key' : '~key'}-${at}`

/** Sets every `step`th of the first `count` keys, half of which lie in the annex. */
function filled(tree: Tree, count: number, text: string, step = 1, bytes = 40): Tree {
  let next = set(tree, '~', new Uint8Array())
  for (let at = 0; at < count; at += step) next = set(next, keyAt(at), Buffer.alloc(bytes, `${text} ${at}`))
  return next
}
const first = (count = 2000, bytes = 40) => filled(initialState().tree, count, 'first', 1, bytes)
/** Reads every entry, so that a missing or wrong node shows. */
const readRoot = (tree: Tree) => `${root(fromSorted(entries(tree)))}`

describe('the state store', () => {
  const cell = new CellDirectory()
  beforeEach(() => cell.make())
  afterEach(() => cell.remove())

  const stored = (directory = cell.path) =>
    cell.using(async ({ state }) => [state.applied, readRoot(state.tree!)], { directory })
  const rowsOf = (name: string) =>
    cell.raw('state', (raw) => raw.keys({ gte: Buffer.from(`!${name}`), lt: Buffer.from(`!${name}~`) }).all())
  async function sweep(state: StateStore): Promise<void> {
    await turn()
    gc()
    await state.sweep()
  }

  inFull.it('gives the roots and ranks of a tree in memory, through edits and restarts', async () => {
    let model = first()
    await cell.using(({ state }) => state.replaceAll(1, entries(model)))
    for (let round = 2; round < 6; round++) {
      const edit = (tree: Tree) => {
        let next = filled(tree, 3000, `round ${round}`, 7 * round)
        for (let at = round; at < 3000; at += 11) next = del(next, keyAt(at))
        return next
      }
      model = edit(model)
      await cell.using(({ state }) => state.save(edit(state.tree!), round))
      await cell.using(async ({ state }) => {
        expect([`${root(state.tree!)}`, rank(state.tree!, '~key-2')]).to.deep.equal([
          readRoot(model),
          rank(model, '~key-2'),
        ])
      })
      expect(await stored()).to.deep.equal([round, readRoot(model)])
    }
  })

  inFull.it('keeps the core of a mark through several sweeps, after the rest of its checkpoint is deleted', () =>
    cell.using(async ({ state }) => {
      await state.save(first(200), 1)
      const mark = withoutAnnex(state.tree!)
      const core = () => Array.from(entries(mark, { prefix: 'key-' }), ([key]) => key)
      const before = core()
      for (let index = 2; index <= 5; index++) {
        await state.save(filled(state.tree!, 200, `round ${index}`), index)
        await sweep(state)
      }
      expect(cell.fatal).to.deep.equal([])
      expect(core()).to.deep.equal(before)
    }),
  )

  inFull.it(
    'keeps the nodes of a view, an iteration and a mark while they are held, and deletes them afterwards',
    async () => {
      await cell.using(({ state }) => state.save(first(), 1))
      await cell.using(async ({ state }) => {
        const held: { view?: Tree; mark?: Tree; rest?: Iterator<unknown> & Iterable<unknown> } = {}
        held.rest = entries(state.tree!)
        held.rest.next()
        await state.save(filled(state.tree!, 2000, 'second'), 2)
        await state.save(filled(state.tree!, 2000, 'third'), 3)
        held.view = filled(state.tree!, 2000, 'view', 500)
        await state.save(filled(held.view, 2000, 'fourth'), 4)
        await state.save(filled(state.tree!, 2000, 'fifth'), 5)
        held.mark = withoutAnnex(state.tree!)
        await state.save(filled(state.tree!, 2000, 'sixth'), 6)
        await state.save(filled(state.tree!, 2000, 'seventh'), 7)
        // These writes push the held nodes out of the cache.
        await state.save(filled(state.tree!, 9000, 'large', 1, 4000), 8)
        await sweep(state)
        expect([...held.rest]).to.have.lengthOf([...entries(first())].length - 1)
        expect(readRoot(held.view)).to.equal(readRoot(filled(filled(first(), 2000, 'third'), 2000, 'view', 500)))
        expect([...entries(held.mark, { prefix: 'key-' })]).to.have.lengthOf(1000)
        await state.replaceAll(9, entries(first()))
        for (const name of ['view', 'mark', 'rest'] as const) delete held[name]
        await sweep(state)
      })
      expect(await rowsOf('tree-blocks')).to.have.lengthOf([...blocks(first())].length)
      expect(await stored()).to.deep.equal([9, readRoot(first())])
      expect(cell.fatal).to.deep.equal([])
    },
  )

  inFull.it('keeps the nodes of a view from before the first checkpoint', async () => {
    await cell.using(async ({ state }) => {
      const view = state.held(first(200))
      await state.save(view, 1)
      await state.save(filled(state.tree!, 200, 'second'), 2)
      await state.save(filled(state.tree!, 5000, 'pushes the view out of the cache', 1, 4000), 3)
      await sweep(state)
      expect(readRoot(view)).to.equal(readRoot(first(200)))
    })
  })

  describe('defragmenting', () => {
    const keys = Array.from({ length: 100 }, (_, at) => `~key-${at}`)
    const isSmall = async () => (await directorySize(join(cell.path, 'state'))) < 100_000
    const withKeys = (tree: Tree) => ['~', ...keys].reduce((next, key) => set(next, key, randomBytes(4000)), tree)
    const fill = (state: StateStore) => state.save(withKeys(state.tree!), 2)
    const empty = (state: StateStore) => state.save(keys.reduce(del, state.tree!), 3)
    beforeEach(() => cell.using(({ state }) => state.save(set(initialState().tree, 'core', Uint8Array.of(1)), 1)))

    inFull.it('frees deleted keys at once, beside a mark from before the first key', () =>
      cell.using(async ({ state }) => {
        const takeMark = () => withoutAnnex(state.tree!)
        const mark = takeMark()
        await fill(state)
        await empty(state)
        await state.defragment(3)
        expect(await isSmall()).to.equal(true)
        expect([...entries(mark, { prefix: 'core' })]).to.have.lengthOf(1)
      }),
    )

    inFull
      .it('frees what a reader uses when that reader has ended', () =>
        cell.using(async ({ state }) => {
          const views: Tree[] = []
          await fill(state).then(() => views.push(state.tree!))
          await empty(state)
          await state.defragment(3)
          expect(await isSmall()).to.equal(false)
          views.length = 0
          await eventually('a small store', isSmall)
        }),
      )
      .timeout(120_000)
  })

  describe('receiving a snapshot', () => {
    const leader = new CellDirectory()
    beforeEach(() => leader.make())
    afterEach(() => leader.remove())
    const both = (use: (from: StateStore, to: StateStore) => Promise<void>) =>
      leader.using((from) => cell.using((to) => use(from.state, to.state)))

    inFull.it('resumes a broken fetch, and fetches only the changes of a later snapshot', () =>
      both(async (from, to) => {
        const tree = first()
        const all = [...blocks(tree)].length
        await from.save(tree, 1, { isSnapshot: true })
        expect(await transfer(from, to, 1, root(tree), 100).catch(String)).to.contain('the connection broke')
        await sweep(to)
        expect(await transfer(from, to, 1, root(tree))).to.be.within(all - 100, all - 90)
        const later = filled(from.tree!, 2, 'later')
        await from.save(later, 2, { isSnapshot: true })
        expect(await transfer(from, to, 2, root(later))).to.be.below(12)
        await sweep(to)
        const got = to.snapshot(root(later))!
        expect([readRoot(got), rank(got, '~z')]).to.deep.equal([readRoot(later), rank(later, '~z')])
      }),
    )

    inFull.it('refuses a subtree at the wrong place, whether it is fetched or here already', () =>
      both(async (from, to) => {
        const tree = first()
        await from.save(tree, 1, { isSnapshot: true })
        const links = [tree.top!.children[1]!.digest, null]
        const bytes = encodeNode({ layer: 64, keys: ['~'], values: [new Uint8Array()], links })
        const cid = cidOf(bytes)
        const source = { block: async (one: typeof cid) => (one.equals(cid) ? bytes : from.block(one)) } as StateStore
        expect((await refused(transfer(source, to, 1, cid))).message).to.contain('out of its range')
        await to.save(first(), 1)
        expect((await refused(transfer(source, to, 2, cid))).message).to.contain('out of its range')
        expect(to.snapshot(cid)).to.equal(undefined)
      }),
    )
  })

  describe('damage that a later read meets', () => {
    async function meet(harm: 'flipped' | 'missing') {
      const [key] = await rowsOf('tree-blocks')
      await cell.raw('state', async (raw) => {
        const value = (await raw.get(key!))!
        value[9]! ^= 1
        await (harm === 'missing' ? raw.del(key!) : raw.put(key!, value))
      })
      await cell.using(async ({ state }) => {
        expect(() => readRoot(state.tree!)).to.throw(`${join(cell.path, 'state')} is damaged: block 1`)
        expect((await refused(state.save(state.tree!, 2))).code).to.equal('E_CELL_STATE_CORRUPT')
      })
      expect(cell.fatal.map(({ code }) => code)).to.deep.equal(['E_CELL_STATE_CORRUPT'])
      expect(cell.fatal[0]!.hint).to.contain('start the node again')
    }

    for (const harm of ['flipped', 'missing'] as const)
      inFull.it(`a ${harm} block stops the node, and the next start rebuilds the state`, async () => {
        await cell.using(({ state }) => state.save(first(), 1))
        await meet(harm)
        await cell.using(async ({ state, renewed }) => {
          expect([state.applied, ...renewed.map(({ code }) => code)]).to.deep.equal([0, 'E_CELL_STATE_CORRUPT'])
        })
      })

    inFull.it('leaves the only copy where it is, and names the ways out', async () => {
      await cell.using(async ({ state, log }) => {
        await state.save(first(), 1)
        const snapshot = { ...snapshotAt(1), root: root(first()).bytes }
        await log.append({ entries: [], hardState: { term: 1, vote: 0, commit: 1 }, snapshot })
      })
      await meet('flipped')
      const error = await refused(cell.open())
      expect(error.message).to.contain('has no other copy')
      expect(error.hint).to.match(/`kairos recover`.*`kairos recover --backup FILE`/)
      expect(await readdir(cell.path)).not.to.include('state.damaged')
    })
  })
})
