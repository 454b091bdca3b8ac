import { join } from 'node:path'
import { mock } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { expect } from 'chai'
import { z } from 'zod'
import {
  applyEntry,
  CHECKPOINT_INTERVAL,
  CORE_COMMANDS,
  createCommandTable,
  defineCommand,
  defineFeatureMap,
  entries,
  fromSorted,
  initialState,
  isBusy,
  root,
  type State,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { Part } from '../../../../consensus/cell-state/tree-part.ts'
import type { Entry } from '../../../../consensus/raft/index.ts'
import { collectGarbage } from '../../../../node/base/host/heap.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'
import { openDatabase, type Database } from '../../../../node/base/storage/database.ts'
import type { SnapshotBlocks } from '../../../../node/mesh/cell/state/block-store.ts'
import { CellMachine } from '../../../../node/mesh/cell/state/machine.ts'
import { STATE_DATABASE, StateStore } from '../../../../node/mesh/cell/state/state-store.ts'
import { StateView } from '../../../../node/mesh/cell/state/state-view.ts'
import { nodeSource } from '../../../../node/extras/ops/maintenance/node-source.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { newSeeds, rounds } from '../../../helpers/seeds.ts'
import { Dice } from '../../../simulation/dice.ts'
import { CellDirectory, NOBODY } from './cell-stores.ts'

const notes = defineFeatureMap('fold-test', z.int(), { maxKeys: 100, maxBytes: 10_000 })
const scatter = defineCommand({
  type: 'scatter',
  since: 1,
  schema: { table: z.string(), seed: z.int(), count: z.int(), bytes: z.int() },
  grows: 0,
  apply(draft, { table, seed, count, bytes }) {
    const dice = new Dice(seed)
    if (table === '~k' && !draft.has('~')) draft.setBytes('~', new Uint8Array())
    for (let left = count; left > 0; left--) {
      const key = table + dice.whole(0, 2500)
      if (dice.chance(0.2)) draft.delete(key)
      else draft.setBytes(key, new Uint8Array(bytes).fill(seed))
    }
    return { ok: true }
  },
})
const note = defineCommand({
  type: 'note',
  since: 1,
  schema: {},
  grows: 1,
  apply(draft) {
    // No command may get a wrong result by catching an error.
    try {
      return notes.set(draft, `${draft.index % 7}`, draft.index)
    } catch {
      return { ok: false, code: 'E_CAUGHT' }
    }
  },
})
const rights = defineFeatureMap('fold-rights', z.boolean(), { maxKeys: 1, maxBytes: 100, restrictsAccess: true })
const allow = defineCommand({
  type: 'allow',
  since: 1,
  schema: { isAllowed: z.boolean() },
  grows: 1,
  apply: (draft, { isAllowed }) => rights.set(draft, 'shop', isAllowed),
})
const commands = createCommandTable([...CORE_COMMANDS, scatter, note, allow])
const NO_SPARE = { copy: async () => false, clear: async () => undefined } as unknown as SnapshotBlocks
/** The log begins shortly before an index at which the members compare their roots. */
const FIRST = CHECKPOINT_INTERVAL - 25
/** Reads every entry, so that a missing or wrong node shows. */
const readRoot = (tree: Tree) => `${root(fromSorted(entries(tree)))}`

/** A log, and the plain state after each of its entries. */
class Model {
  readonly log = new Map<number, Entry>()
  readonly states = new Map<number, State>()
  last = FIRST - 1

  constructor() {
    this.states.set(this.last, { ...initialState(), applied: { index: this.last, term: 1, time: 0 } })
    this.add({ type: 'noop' })
  }

  add(request: object): void {
    const index = ++this.last
    const head = { id: `c.${index}`, session: { client: 'c', opened: 0, sequence: index }, time: index }
    const v = commands.versionOf((request as { type: string }).type)
    const data = commands.codec.encode({ v, ...head, ...request } as never)
    const entry = { index, term: 1, kind: 'normal', data } as const
    const { state, result } = applyEntry(this.states.get(index - 1)!, entry, undefined, commands)
    expect(result).to.deep.equal({ ok: true })
    this.log.set(index, entry)
    this.states.set(index, state)
  }

  rootAt(index: number) {
    return root(this.states.get(index)!.tree)
  }

  expectAt({ index, tree }: { index: number; tree: Tree }): void {
    expect(`${root(tree)}`, `the root at ${index}`).to.equal(`${this.rootAt(index)}`)
  }
}

/** A state machine on a disk that can stop at any write. */
class Member {
  machine!: CellMachine
  store!: StateStore
  /** The writes that still succeed. */
  writesLeft = Infinity
  readonly attested: number[] = []
  readonly #directory: string
  readonly #model: Model
  #database!: Database

  constructor(directory: string, model: Model) {
    this.#directory = directory
    this.#model = model
  }

  async start(): Promise<void> {
    const [directory, onFatal, model] = [this.#directory, () => undefined, this.#model]
    const database = (this.#database = await openDatabase(directory, { ...STATE_DATABASE, onFatal }))
    const batch = database.batch.bind(database)
    this.writesLeft = Infinity
    database.batch = (...args) => (this.writesLeft-- > 0 ? batch(...args) : Promise.reject(new Error('killed')))
    this.store = await StateStore.open({ database, directory, onFatal }, new Uint8Array(16))
    if (this.store.tree === undefined) await this.store.replaceAll(FIRST, entries(model.states.get(FIRST)!.tree))
    const onChanges = (changes: ReadonlyMap<string, unknown>) => {
      const mark = this.machine.attested
      if (mark === undefined || !changes.has('meta/attested')) return
      model.expectAt(mark)
      this.attested.push(mark.index)
    }
    const init = { commands, state: this.store, blocks: NO_SPARE, onChanges, onReplaced: () => undefined }
    this.machine = await CellMachine.open(init)
  }

  async catchUp(): Promise<void> {
    const missing = [...this.#model.log.values()].filter(({ index }) => index > this.machine.applied)
    await this.machine.apply(missing, new Map())
  }

  async stop(): Promise<void> {
    await this.machine.close().catch(() => undefined)
    await this.store.close()
    await this.#database.close()
  }
}

describe('cell: folding recent values into the stored state', () => {
  const cell = new CellDirectory()
  let now = 0
  beforeEach(async () => {
    await cell.make()
    // Each look at the clock takes a while, so folds pause often, and writes soon empty the cache.
    mock.method(performance, 'now', () => (now += 0.25)).mock.resetCalls()
  })
  afterEach(async () => {
    mock.restoreAll()
    await cell.remove()
  })

  async function run(seed: number): Promise<void> {
    const [dice, model] = [new Dice(seed), new Model()]
    const member = new Member(join(cell.root, `state-${seed}`), model)
    let views: { index: number; tree: Tree; rest: Iterable<unknown> }[] = []
    let running: Promise<unknown>[] = []
    const meanwhile = (work: Promise<unknown>) => running.push(work.catch((error: unknown) => error))
    function anyRequest(): object {
      const { last: index } = model
      if (index === CHECKPOINT_INTERVAL + 1)
        return { type: 'checkpoint', index: CHECKPOINT_INTERVAL, root: model.rootAt(CHECKPOINT_INTERVAL).bytes }
      if (dice.chance(0.25)) return dice.pick([{ type: 'note' }, { type: 'epoch-attest', epoch: index, t: null }])!
      const [table, count] = [dice.pick(['~k', '~k', 'pin/']), dice.pick([2, 40, 500])]
      return { type: 'scatter', table, seed: index + 1000 * seed, count, bytes: dice.pick([10, 10, 4000]) }
    }
    async function finish(): Promise<void> {
      for (const result of await Promise.all(running))
        if (result instanceof Error && result.message !== 'killed') throw result
      running = []
    }
    async function sweep(): Promise<void> {
      await turn()
      collectGarbage()
      await member.store.sweep()
      const view = views.shift()
      if (view === undefined) return
      const { tree } = model.states.get(view.index)!
      expect([...view.rest]).to.have.lengthOf([...entries(tree)].length - 1)
      expect(readRoot(view.tree)).to.equal(`${root(tree)}`)
    }
    async function crash(): Promise<void> {
      member.writesLeft = dice.whole(0, 3)
      await member.machine.snapshot().catch(() => undefined)
      await finish()
      await member.stop()
      views = []
      await member.start()
      expect(readRoot(member.machine.tree)).to.equal(`${model.rootAt(member.machine.applied)}`)
    }
    async function install(): Promise<void> {
      await finish()
      const snapshot = await member.machine.snapshot()
      await member.machine.install({ ...snapshot, term: 1, configuration: NOBODY })
    }
    function keepView(): void {
      const { applied: index, tree } = member.machine
      const rest = entries(tree)
      rest.next()
      views.push({ index, tree, rest })
    }
    const snapshot = async () => {
      const taken = await member.machine.snapshot()
      expect(taken.root).to.deep.equal(model.rootAt(taken.index).bytes)
    }
    const askForRoot = async () => {
      const { applied } = member.machine
      const folded = await member.machine.folded()
      expect(folded.index).to.be.at.least(applied)
      model.expectAt(folded)
    }
    const events = [keepView, keepView, sweep, sweep, () => meanwhile(snapshot()), () => meanwhile(askForRoot())]

    await member.start()
    try {
      for (let step = 0; step < 30; step++) {
        for (let left = dice.whole(1, 3); left > 0; left--) model.add(anyRequest())
        await member.catchUp()
        now += 31_000
        await dice.pick(dice.chance(0.85) ? events : [crash, crash, install])!()
      }
      await member.catchUp()
      await finish()
      await member.machine.close()
      while (views.length > 0) await sweep()
      if (member.machine.markedIndex > 0)
        expect(member.machine.markedRoot()).to.deep.equal(model.rootAt(CHECKPOINT_INTERVAL).bytes)
      await sweep()
      member.store.throwIfFailed()
    } finally {
      await member.stop()
    }
    await member.start()
    expect(readRoot(member.machine.tree)).to.equal(`${model.rootAt(model.last)}`)
    await member.stop()
  }

  inFull.describe('with snapshots, sweeps, old views and crashes in the middle of folds', function () {
    this.timeout(300_000)
    for (const seed of newSeeds(rounds(2))) it(`gives the states of the plain tree, with seed ${seed}`, () => run(seed))
  })

  it('takes access away by storing the commit index, and without a fold', async () => {
    const model = new Model()
    const member = new Member(join(cell.root, 'state-access'), model)
    model.add({ type: 'allow', isAllowed: true })
    for (const table of ['pin/', '~k']) model.add({ type: 'scatter', table, seed: 1, count: 500, bytes: 20 })
    await member.start()
    await member.catchUp()
    model.add({ type: 'allow', isAllowed: false })
    const [steps, storeCommit] = [mock.method(Part.prototype, 'step'), mock.fn(async () => undefined)]
    await member.machine.apply([model.log.get(model.last)!], new Map(), storeCommit)
    expect([steps.mock.callCount(), storeCommit.mock.callCount()]).to.deep.equal([0, 1])
    model.expectAt(await member.machine.folded())
    await member.stop()
  })

  it('tells a hand-over of an attestation whose root is not known yet', async () => {
    const model = new Model()
    const member = new Member(join(cell.root, 'state'), model)
    await member.start()
    const node = {
      cellState: new StateView({ machine: () => member.machine } as never),
      membership: { self: { cell: 'home' } },
      clock: {},
      chain: { state: { operators: [{ cell: 'home', generation: 1 }] }, validators: async () => ({}) },
    }
    model.add({ type: 'scatter', table: '~k', seed: 1, count: 100, bytes: 10 })
    model.add({ type: 'epoch-attest', epoch: 1, t: null })
    await member.catchUp()
    const [folded, validators] = [
      member.machine.attested,
      nodeSource(node as never, ownWork(AbortSignal.any([]))).validators(),
    ]
    await member.stop()
    expect([folded, (await validators).pending?.attested]).to.deep.equal([undefined, model.last])
  })

  inFull.it('lets other work run, whoever asks for the root or the nodes', async () => {
    const model = new Model()
    const member = new Member(join(cell.root, 'state'), model)
    await member.start()
    const steps = mock.method(Part.prototype, 'step')
    let [most, isWatching] = [0, true]
    const watched = (async () => {
      for (; isWatching; steps.mock.resetCalls()) {
        await turn()
        most = Math.max(most, steps.mock.callCount())
      }
    })()
    const write = (table: string) => model.add({ type: 'scatter', table, seed: model.last, count: 600, bytes: 10 })
    const { machine } = member

    for (const table of ['pin/', '~k', 'pin/']) write(table)
    model.add({ type: 'note' })
    model.add({ type: 'epoch-attest', epoch: 1, t: null })
    const attested = model.last
    while (model.last < CHECKPOINT_INTERVAL - 1) model.add({ type: 'noop' })
    write('~k')
    model.add({ type: 'checkpoint', index: model.last, root: model.rootAt(model.last).bytes })
    write('~k')
    await member.catchUp()
    model.expectAt(await machine.folded())
    for (let round = 0; round < 5; round++) write('~k')
    await member.catchUp()
    expect(isBusy(machine.tree)).to.equal(true)
    expect((await machine.snapshot()).root).to.deep.equal(model.rootAt(model.last).bytes)
    isWatching = false
    await watched
    await member.stop()
    expect([machine.markedIndex, member.attested, isBusy(machine.tree)]).to.deep.equal([4096, [attested], false])
    // A fold pauses after 16 steps, and a step counts once for each part that it passes. The last fold alone has 47.
    expect(most).to.be.within(1, 40)
  })
})
