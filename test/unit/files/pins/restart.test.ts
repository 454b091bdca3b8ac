import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { pins as agreedPins, type State } from '../../../../consensus/cell-state/index.ts'
import { createLocalPins, type LocalPins } from '../../../../node/files/content/pins/index.ts'
import { PinsetIndex } from '../../../../node/files/pins/pinset-index.ts'
import { NodePins } from '../../../../node/files/pins/service.ts'
import { until } from '../../../helpers/network/libp2p-pair.ts'
import { Fuse, MemorySublevel, type Rows } from '../../../helpers/storage/memory-sublevel.ts'
import { MemoryBlocks, NEVER, rawBlock } from '../../../helpers/content/pin-fixtures.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { newSeeds, rounds } from '../../../helpers/seeds.ts'
import { Dice } from '../../../simulation/dice.ts'
import { peer, type Body } from '../../consensus/cell-state/cell.ts'
import { cellOf } from '../../consensus/cell-state/pins.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'

const BLOCKS = Array.from({ length: 40 }, (_, n) => rawBlock(`content ${n}`))
const CIDS = BLOCKS.map(({ cid }) => String(cid))

/** Member A of a cell. Nobody else has its blocks, so a block that is collected is lost. */
class Member {
  readonly #replica = cellOf('AB')
  readonly log: { state: State; keys: string[] }[] = [{ state: this.#replica.state, keys: [] }]
  /** The position in `log` of the state that this member has applied. */
  at = 0
  readonly indexRows: Rows = new Map()
  readonly localRows: Rows = new Map()
  readonly store = new MemoryBlocks()
  /** The pins that were read or pinned again since the start. */
  looked = new Set<string>()
  /** While it is pending, no pin completes. */
  gate = Promise.resolve()
  pins!: NodePins
  local!: LocalPins
  #index!: PinsetIndex
  #fuse = new Fuse()
  #listeners: [(keys: string[]) => void, () => void][] = []

  async pin(n: number, holder = 'A'): Promise<void> {
    await this.store.put(BLOCKS[n]!.cid, BLOCKS[n]!.bytes)
    const spec = { cid: CIDS[n], owner: peer('A'), name: `n${n}`, min: 1, max: 1, allocations: [peer(holder)] }
    this.agree({ type: 'pin-set', pins: [spec] })
  }

  agree(body: Body): void {
    const { state, changes } = this.#replica.command(body)
    this.log.push({ state, keys: changes.map(({ key }) => key) })
  }

  apply(to = this.log.length - 1): void {
    while (this.at < to) {
      const { keys } = this.log[++this.at]!
      for (const [onChanged] of this.#listeners) onChanged(keys)
    }
  }

  installSnapshot(): void {
    this.at = this.log.length - 1
    for (const [, onReplaced] of this.#listeners) onReplaced()
  }

  async start(): Promise<void> {
    const [fuse, cell] = [(this.#fuse = new Fuse()), this.#cell()]
    const local = (this.local = createLocalPins({
      sublevel: new MemorySublevel(this.localRows, fuse),
      store: this.store,
    }))
    await local.open()
    const [get, pin] = [local.get.bind(local), local.pin.bind(local)]
    this.looked = new Set()
    local.get = (cid) => (this.looked.add(String(cid)), get(cid))
    local.pin = (cid, options) => this.gate.then(() => (this.looked.add(String(cid)), pin(cid, options)))
    const pinsetIndex = (this.#index = new PinsetIndex(new MemorySublevel(this.indexRows, fuse)))
    pinsetIndex.follow(cell as never)
    pinsetIndex.open(cell.tree, cell.applied)
    this.pins = new NodePins({
      cell,
      local,
      pinsetIndex,
      maxQueued: 4,
      content: { resolve: async (path) => CID.parse(path), fetch: () => (cid) => this.#read(cid) },
      mesh: { self: peer('A'), nameOf: String, peerIdOf: String, isConnected: () => false },
      proofs: { provenAt: () => undefined, badCopies: () => [] },
      policy: {},
      scheduler: { schedule: () => undefined, options: {}, tasks: new Set(), at: () => () => {} },
      log: { error() {}, debug() {} },
    } as never)
    local.guardGc(() => this.pins.caughtUp())
    await this.pins.start()
  }

  /** No write reaches the disk after this call. @param lost - the entries that the stored state lacks */
  async kill(lost = 0): Promise<void> {
    this.#fuse.check = () => {
      throw new Error('the process is gone')
    }
    await this.stop().catch(() => undefined)
    this.at = Math.max(0, this.at - lost)
  }

  async stop(): Promise<void> {
    await this.pins.stop()
    this.#listeners = []
    await Promise.all([this.local.close(), this.#index.close()])
  }

  async gc(): Promise<void> {
    await Array.fromAsync(this.local.gc(NEVER))
  }

  get agreed(): string[] {
    return [...agreedPins(this.log.at(-1)!.state.tree)].map(({ cid }) => cid)
  }

  /** Waits until it holds exactly the agreed pins, and checks the index by name. */
  async rest(): Promise<void> {
    await until(async () => {
      await this.pins.known()
      const held = await this.local.list({ limit: 100 })
      const whole = held.filter(({ state }) => state === 'pinned').map(({ cid }) => cid)
      return held.length === whole.length && String(whole.sort()) === String(this.agreed)
    })
    const named = await this.pins.list({ name: 'n' }, { limit: 100 }, ownWork(NEVER))
    expect(named.pins.map(({ cid }) => cid).sort()).to.deep.equal(this.agreed)
    await this.pins.known()
  }

  async #read(cid: CID): Promise<Uint8Array> {
    return Buffer.concat(await Array.fromAsync(this.store.get(cid)))
  }

  #cell() {
    const state = (): State => this.log[this.at]!.state
    this.#listeners = []
    return {
      get tree() {
        return state().tree
      },
      get applied() {
        return state().applied.index
      },
      read: async () => this.apply(),
      subscribe: (...listener) => (this.#listeners.push(listener), () => (listener[0] = listener[1] = () => {})),
    }
  }
}

async function holding(count: number): Promise<Member> {
  const member = new Member()
  await member.start()
  for (let n = 0; n < count; n++) await member.pin(n)
  await member.rest()
  return member
}

describe('the pins of a full node across restarts', () => {
  it('are not all looked at after a crash, only those that the log replays', async () => {
    const member = await holding(20)
    await member.kill(2)
    await member.start()
    await member.rest()
    expect([...member.looked]).to.have.members(CIDS.slice(18, 20))
    await member.stop()
  })

  it('keep a last copy that is newer than the stored state, while it waits for its new holder', async () => {
    const member = await holding(3)
    await member.pin(2, 'B')
    await member.pins.known()
    await member.kill(2)
    await member.start()
    await until(() => member.looked.has(CIDS[2]!))
    await setImmediate()
    await member.gc()
    await member.rest()
    expect(await member.store.has(BLOCKS[2]!.cid)).to.equal(true)
    await member.stop()
  })

  it('that wait on disk for room in the queue are counted, spared by gc, and fetched after a crash', async () => {
    const member = await holding(0)
    const gate = Promise.withResolvers<void>()
    member.gate = gate.promise
    for (let n = 0; n < BLOCKS.length; n++) await member.pin(n)
    member.apply()
    await member.gc()
    await member.pins.known()
    expect(member.store.blocks.size).to.equal(BLOCKS.length)
    expect(await member.pins.summary()).to.include({ pinned: 0, underWay: BLOCKS.length })
    const { statuses } = await member.pins.statuses({}, { limit: 100, local: true }, ownWork(NEVER))
    expect(statuses.map(({ copies }) => copies[0]!.status)).not.to.include('unexpectedly_unpinned')
    const killed = member.kill()
    gate.resolve()
    await killed
    await member.start()
    await member.rest()
    await member.stop()
  })

  it('that fail in great numbers wait on disk, count as failed, and are fetched after a recovery', async () => {
    const member = await holding(0)
    for (let n = 0; n < BLOCKS.length; n++) await member.pin(n)
    member.store.blocks.clear()
    await until(async () => {
      await member.pins.known()
      return (await member.pins.summary()).failed === BLOCKS.length
    })
    for (const { cid, bytes } of BLOCKS) await member.store.put(cid, bytes)
    const { recovered } = await member.pins.recover(undefined, { local: true }, ownWork(NEVER))
    expect(recovered).to.be.within(17, BLOCKS.length)
    await member.rest()
    await member.stop()
  })

  it('are all compared if the index has no position', async () => {
    const member = await holding(10)
    await member.stop()
    member.indexRows.delete('\0position')
    await member.start()
    await member.rest()
    expect(member.looked.size).to.equal(10)
    await member.stop()
  })

  it('are all compared if the backlog is empty although a copy is missing', async () => {
    const member = await holding(5)
    await member.local.unpin(BLOCKS[1]!.cid)
    await member.stop()
    await member.start()
    await member.rest()
    expect(member.looked.size).to.equal(5)
    await member.stop()
  })

  it('are all compared if the cell turns out to have lost entries', async () => {
    const member = await holding(5)
    await member.kill(2)
    member.log.length -= 2
    await member.start()
    await member.rest()
    expect(member.agreed).to.have.length(3)
    await member.stop()
  })

  inFull.it('lose no block and keep no removed pin through crashes, replays, snapshots and sweeps', async () => {
    for (const seed of newSeeds(rounds(5))) {
      const [dice, member] = [new Dice(seed), await holding(0)]
      for (let step = 0; step < 150; step++) await disturb(member, dice)
      await member.rest()
      await member.gc()
      const stored = [...member.store.blocks.values()].map(({ cid }) => String(cid))
      expect(stored.sort(), `seed ${seed}`).to.deep.equal(member.agreed)
      await member.stop()
    }
  })
})

async function disturb(member: Member, dice: Dice): Promise<void> {
  const [n, kind] = [dice.whole(0, BLOCKS.length - 1), dice.next()]
  if (kind < 0.5) await member.pin(n)
  else if (kind < 0.7) member.agree({ type: 'pin-unset', cid: CIDS[n] })
  else if (kind < 0.83) member.apply(dice.whole(member.at, member.log.length - 1))
  else if (kind < 0.86) member.installSnapshot()
  else if (kind < 0.9) await member.pins.known().then(() => member.gc())
  else {
    await (kind < 0.98 ? member.kill(dice.whole(0, 8)) : member.stop())
    await member.start()
  }
  for (let turns = dice.whole(0, 60); turns > 0; turns--) await undefined
  if (dice.chance(0.2)) await setImmediate()
}
