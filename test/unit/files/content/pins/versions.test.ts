import { expect } from 'chai'
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { createLocalPins, type LocalPins } from '../../../../../node/files/content/pins/index.ts'
import { collect } from '../../../../helpers/collect.ts'
import {
  MemoryBlocks,
  Mesh,
  nameOf,
  namesOf,
  NEVER,
  node,
  openIndex,
  rawBlock,
  type Block,
} from '../../../../helpers/content/pin-fixtures.ts'
import { checkHeld, checkSwept } from '../../../../helpers/content/pin-invariants.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { rounds } from '../../../../helpers/seeds.ts'
import { Crashed, Fuse, MemorySublevel, type Rows } from '../../../../helpers/storage/memory-sublevel.ts'

type Mode = 'recursive' | 'direct'
type Step =
  | { do: 'pin'; at: number; mode: Mode }
  | { do: 'unpin' | 'lose'; at: number }
  | { do: 'pin both' | 'replace'; at: number; other: number }
  | { do: 'gc' | 'end trial' }
  | { do: 'crash'; after: number; isLastWritten: boolean }

/** Each block links to some of those before it. A negative number makes a raw link, below which nothing is held. */
function graphOf(shape: number[][]): { blocks: Block[]; below: Set<string>[] } {
  const blocks = ['a', 'b', 'c', 'd'].map(rawBlock)
  const below = blocks.map(({ cid }) => new Set([nameOf(cid)]))
  for (const numbers of shape) {
    const targets = numbers.map((n) => ({ at: Math.abs(n) % blocks.length, isRaw: n < 0 }))
    const links = targets.map(({ at, isRaw }) => ({
      ...blocks[at]!,
      ...(isRaw && { cid: CID.createV1(raw.code, blocks[at]!.cid.multihash) }),
    }))
    const made = node(`node ${blocks.length}`, links)
    const reached = targets.flatMap(({ at, isRaw }) => (isRaw ? [nameOf(blocks[at]!.cid)] : [...below[at]!]))
    blocks.push(made)
    below.push(new Set([nameOf(made.cid), ...reached]))
  }
  return { blocks, below }
}

/** An index beside its model, which is the set of pins that were acknowledged. */
class Holder {
  readonly rows: Rows = new Map()
  readonly stored = new Map<string, Block>()
  readonly model = new Map<number, Mode>()
  readonly graph: ReturnType<typeof graphOf>
  readonly mesh: Mesh
  pins!: LocalPins
  store!: MemoryBlocks

  /** On trial, the index writes the rows that every release has written. */
  isOnTrial: boolean

  constructor(shape: number[][], isOnTrial: boolean) {
    this.graph = graphOf(shape)
    this.mesh = new Mesh().add(...this.graph.blocks)
    this.isOnTrial = isOnTrial
  }

  async start(fuse = new Fuse()): Promise<void> {
    await this.pins?.close().catch(() => undefined)
    this.store = new MemoryBlocks(this.stored, fuse)
    const [sublevel, mayShare] = [new MemorySublevel(this.rows, fuse), async () => !this.isOnTrial]
    this.pins = createLocalPins({ sublevel, store: this.store, mayShare, limits: { sharedBlocks: 2 } })
    await this.pins.open()
  }

  cidAt = (at: number): CID => this.graph.blocks[at]!.cid
  heldBy = (at: number): Set<string> =>
    this.model.get(at) === 'direct' ? new Set([nameOf(this.cidAt(at))]) : this.graph.below[at]!
  heldByAll = (roots: Iterable<number>): Set<string> => new Set([...roots].flatMap((at) => [...this.heldBy(at)]))
  bytesOf = (names: Set<string>): number =>
    [...names].reduce((sum, name) => sum + this.stored.get(name)!.bytes.length, 0)

  async pin(at: number, mode: Mode): Promise<void> {
    this.model.delete(at)
    await this.pins.pin(this.cidAt(at), { mode, get: this.mesh.over(this.store), signal: NEVER })
    this.model.set(at, mode)
  }

  async unpin(at: number): Promise<void> {
    this.model.delete(at)
    await this.pins.unpin(this.cidAt(at))
  }

  async run(step: Step): Promise<void> {
    const { length } = this.graph.blocks
    const [at, other] = ['at' in step ? step.at % length : 0, 'other' in step ? step.other % length : 0]
    const together = async (...tasks: Promise<unknown>[]) => Promise.allSettled(tasks).then(() => Promise.all(tasks))
    if (step.do === 'pin') await this.pin(at, step.mode)
    if (step.do === 'unpin') await this.unpin(at)
    if (step.do === 'pin both') await together(this.pin(at, 'recursive'), this.pin(other, 'recursive'))
    if (step.do === 'replace' && at !== other)
      await together(this.unpin(other), this.pin(at, 'recursive'), collect(this.pins.gc(NEVER)))
    if (step.do === 'gc') await collect(this.pins.gc(NEVER))
    if (step.do === 'end trial') this.isOnTrial = false
    if (step.do === 'crash') await this.start(new Fuse(step.after, step.isLastWritten))
  }

  /** Exactly the pins that need a lost block fail. A new pin is whole nevertheless, and so are they when pinned again. */
  async lose(at: number): Promise<void> {
    await this.start()
    const [{ length }, before] = [this.graph.blocks, [...this.model]]
    const lost = this.cidAt(at % length)
    await this.pin(0, this.model.get(0) ?? 'direct')
    this.stored.delete(nameOf(lost))
    this.pins.damaged(lost)
    await this.pins.traced()
    for (const [root] of before)
      expect((await this.pins.get(this.cidAt(root)))!.state).to.equal(
        this.heldBy(root).has(nameOf(lost)) ? 'failed' : 'pinned',
      )
    await this.pin(length - 1, 'recursive')
    expect([...this.stored.keys()]).to.include.members([...this.heldBy(length - 1)])
    for (const [root, mode] of new Map(this.model)) await this.pin(root, mode)
  }

  /** After a crash, a collection comes first. What was under way is then finished or undone. */
  async recover(finishes: boolean): Promise<void> {
    await this.start()
    await collect(this.pins.gc(NEVER))
    expect([...this.stored.keys()]).to.include.members([...this.heldByAll(this.model.keys())])
    for (const [at, { cid }] of this.graph.blocks.entries()) {
      if (this.model.has(at)) continue
      await (finishes && (await this.pins.get(cid)) ? this.pin(at, 'recursive') : this.unpin(at))
    }
  }

  async check(): Promise<void> {
    await checkHeld(this.pins, this.store, CID.parse)
    const roots = [...this.model.keys()]
    for (const at of roots) {
      const [own, others] = [this.heldBy(at), this.heldByAll(roots.filter((root) => root !== at))]
      expect(await this.pins.get(this.cidAt(at))).to.include({ state: 'pinned', mode: this.model.get(at) })
      expect((await collect(this.pins.allBlocksOf(this.cidAt(at)))).flat().map(nameOf)).to.have.members([...own])
      const isBeside = this.pins.pinnedBeside(this.cidAt(at))
      for (const { cid } of this.graph.blocks) expect(await isBeside(cid)).to.equal(others.has(nameOf(cid)))
    }
    for (const some of [roots.slice(0, 1), roots.slice(1)]) {
      const [held, others] = [this.heldByAll(some), this.heldByAll(roots.filter((root) => !some.includes(root)))]
      const sizes = { bytes: this.bytesOf(held), ownBytes: this.bytesOf(held.difference(others)) }
      expect(await this.pins.measure(some.map(this.cidAt), NEVER)).to.deep.equal(sizes)
    }
  }
}

const at = fc.nat(13)
const step = fc.oneof<fc.Arbitrary<Step>[]>(
  fc.record({ do: fc.constant('pin'), at, mode: fc.constantFrom('recursive', 'recursive', 'direct') }),
  fc.record({ do: fc.constantFrom('pin both', 'replace'), at, other: at }),
  fc.record({ do: fc.constantFrom('unpin', 'unpin', 'lose'), at }),
  fc.record({ do: fc.constantFrom('gc', 'end trial') }),
  fc.record({ do: fc.constant('crash'), after: fc.nat(14), isLastWritten: fc.boolean() }),
)
const shape = fc.array(fc.array(fc.integer({ min: -8, max: 60 }), { maxLength: 5 }), { minLength: 4, maxLength: 10 })

/** A root over directories of 50 files. @returns the root first */
function treeOf(directories: number, version: number): Block[] {
  const below = Array.from({ length: directories }, (_, n) => {
    const files = Array.from({ length: 50 }, (_, at) => rawBlock(`${n}/${at} ${n + at === 0 ? version : 0}`))
    return [node(`directory ${n}`, files), ...files]
  })
  return [
    node(
      'root',
      below.map(([directory]) => directory!),
    ),
    ...below.flat(),
  ]
}

describe('pins that are versions of each other', () => {
  it('hold what a model holds, through crashes, losses, collections and the end of a trial', async () => {
    const script = fc.array(step, { minLength: 4, maxLength: 16, size: 'max' })
    const property = fc.property(
      shape,
      script,
      fc.boolean(),
      fc.boolean(),
      async (links, steps, isOnTrial, finishes) => {
        const holder = new Holder(links, isOnTrial)
        await holder.start()
        for (const each of steps) {
          await (each.do === 'lose' ? holder.lose(each.at) : holder.run(each)).catch((error) =>
            error instanceof Crashed ? holder.recover(finishes) : Promise.reject(error),
          )
          await holder.check()
          if (holder.isOnTrial) expect([...holder.rows.keys()].filter((key) => !/^[pmct]/.test(key))).to.deep.equal([])
        }
        await holder.start()
        await checkSwept(holder.pins, holder.store, [...holder.heldByAll(holder.model.keys())])
        for (const root of holder.model.keys()) await holder.unpin(root)
        expect([...holder.rows.keys()].filter((key) => key !== 't')).to.deep.equal([])
      },
    )
    await fc.assert(property, { numRuns: rounds(300, 15) })
  })

  it('write and read only for their difference, also when one replaces the other', async () => {
    const { pins, store, sublevel } = await openIndex()
    const trees = [1, 2, 3].map((version) => treeOf(20, version))
    const get = new Mesh().add(...trees.flat()).over(store)
    const pin = (n: number) => pins.pin(trees[n]![0]!.cid, { mode: 'recursive', get, signal: NEVER })
    const unpin = (n: number) => pins.unpin(trees[n]![0]!.cid)
    await pin(0)
    let [writes, looks] = [0, 0]
    const [batch, has] = [sublevel.batch.bind(sublevel), store.has.bind(store)]
    sublevel.batch = (some) => ((writes += some.length), batch(some))
    store.has = (cid) => (looks++, has(cid))
    expect(await pin(1)).to.include({ blocks: trees[1]!.length })
    await unpin(0)
    await Promise.all([unpin(1), pin(2)])
    // Each of the four changes counts the 70 links of two blocks. The tree has 1,021 blocks.
    expect([writes < 4 * 100, looks < 20], `${writes} writes, ${looks} looks`).to.deep.equal([true, true])
    await checkSwept(pins, store, namesOf(trees[2]!))
  })

  it('read no row of a leaf to fold a first version', async () => {
    const readsOf = async (mayShare: boolean): Promise<number> => {
      const [sublevel, store, tree] = [new MemorySublevel(), new MemoryBlocks(), treeOf(20, 1)]
      const pins = createLocalPins({ sublevel, store, mayShare: async () => mayShare })
      await pins.open()
      let reads = 0
      const get = sublevel.get.bind(sublevel)
      sublevel.get = (key) => (reads++, get(key))
      await pins.pin(tree[0]!.cid, { mode: 'recursive', get: new Mesh().add(...tree).over(store), signal: NEVER })
      return reads
    }
    // The tree has 1,000 leaves, and 21 blocks with links.
    expect((await readsOf(true)) - (await readsOf(false))).to.be.below(200)
  })

  it('do not count as once whole because their root alone was', async () => {
    const { pins, store } = await openIndex()
    const [root] = treeOf(1, 1) as [Block]
    const get = new Mesh().add(root).over(store)
    await pins.pin(root.cid, { mode: 'direct', get, signal: NEVER })
    await store.deleteAll([root.cid])
    pins.damaged(root.cid)
    await pins.traced()
    await pins.pin(root.cid, { mode: 'recursive', get, signal: NEVER }).catch(() => undefined)
    expect(await pins.get(root.cid))
      .to.include({ state: 'failed' })
      .and.not.to.have.property('wasWhole')
  })

  inFull.it('release more links than one step takes', async () => {
    const { pins, store, rows } = await openIndex()
    const tree = treeOf(100, 1)
    await pins.pin(tree[0]!.cid, { mode: 'recursive', get: new Mesh().add(...tree).over(store), signal: NEVER })
    await pins.unpin(tree[0]!.cid)
    expect([...rows.keys()]).to.deep.equal(['t'])
  })
})
