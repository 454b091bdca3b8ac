import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import type { GetBlock } from '../../../../node/files/content/dag.ts'
import { createLocalPins, type LocalPins } from '../../../../node/files/content/pins/index.ts'
import { PinsetIndex } from '../../../../node/files/pins/pinset-index.ts'
import { NodePins, type NodePinsInit } from '../../../../node/files/pins/service.ts'
import type { PinCell } from '../../../../node/files/pins/ports.ts'
import { until } from '../../../helpers/network/libp2p-pair.ts'
import { MemorySublevel, type Rows } from '../../../helpers/storage/memory-sublevel.ts'
import { MemoryBlocks } from '../../../helpers/content/pin-fixtures.ts'
import { unhandledIn } from '../../../helpers/unhandled.ts'
import { peer, type Replica } from '../../consensus/cell-state/cell.ts'
import { cellOf, cidOf, pin } from '../../consensus/cell-state/pins.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'

interface Listener {
  onChanged: (keys: readonly string[]) => void
  onReplaced: () => void
}

/** A cell that agrees with itself, and tells at once. */
class Cell implements PinCell {
  replica: Replica = cellOf('A')
  readonly isLeader = false
  readonly #listeners = new Set<Listener>()

  get tree() {
    return this.replica.tree
  }

  get applied() {
    return this.replica.state.applied.index
  }

  async read() {}
  async submit() {}

  subscribe(onChanged: Listener['onChanged'], onReplaced: () => void): () => void {
    const listener = { onChanged, onReplaced }
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** As a leader's state brings it: no key is told. */
  replace(change: () => void): void {
    const listeners = [...this.#listeners]
    this.#listeners.clear()
    change()
    for (const listener of listeners) {
      this.#listeners.add(listener)
      listener.onReplaced()
    }
  }

  pin(number: number, name: string): void {
    pin(this.replica, number, { name, allocations: [peer('A')] })
    this.#tell(number)
  }

  unpin(number: number): void {
    this.replica.run({ type: 'pin-unset', cid: cidOf(number) })
    this.#tell(number)
  }

  #tell(number: number): void {
    for (const { onChanged } of this.#listeners) onChanged([`pin/${cidOf(number)}`])
  }
}

const nobodyHas: GetBlock = (_, signal) =>
  new Promise((_, reject) => {
    signal.throwIfAborted()
    signal.addEventListener('abort', () => reject(signal.reason as Error))
  })

describe('the pins of a full node', () => {
  let cell: Cell
  let rows: Rows
  let local: LocalPins
  let store: MemoryBlocks
  let get: GetBlock
  let errors: unknown[]
  let away: string | undefined
  beforeEach(async () => {
    cell = new Cell()
    rows = new Map()
    errors = []
    away = undefined
    store = new MemoryBlocks()
    get = nobodyHas
    local = createLocalPins({ sublevel: new MemorySublevel(), store })
    await local.open()
  })
  afterEach(() => local.close())

  const openIndex = (): PinsetIndex => {
    const pinsetIndex = new PinsetIndex(new MemorySublevel(rows))
    pinsetIndex.follow(cell)
    pinsetIndex.open(cell.tree, cell.applied)
    return pinsetIndex
  }
  const open = async (pinsetIndex = openIndex()): Promise<NodePins> => {
    const pins = new NodePins({
      cell,
      local,
      content: { resolve: async (path) => CID.parse(path), fetch: () => get },
      mesh: {
        self: peer('A'),
        nameOf: (id: string) => id,
        peerIdOf: (id: string) => id,
        isConnected: (id: string) => id !== away,
      } as NodePinsInit['mesh'],
      pinsetIndex,
      proofs: { provenAt: () => undefined, badCopies: () => [] },
      policy: { enabled: false, rebalance: false, graceMs: 1, movesPerMinute: 1 },
      measure: async () => ({ freeBytes: 1, totalBytes: 1 }),
      log: { error: (...given: unknown[]) => errors.push(given), debug: () => {} } as never,
    } as NodePinsInit)
    await pins.start()
    return pins
  }
  const named = async (pins: NodePins): Promise<string[]> =>
    (await pins.list({ name: 'n' }, { limit: 10 }, ownWork(AbortSignal.any([])))).pins.map(({ name }) => name)

  it('are placed on connected members, unless the minimum or the user needs another', async () => {
    cell.replica = cellOf('ABC')
    const pins = await open()
    const two = { replicationMin: 2, replicationMax: 2 }
    for (const [gone, left] of ['BC', 'CB']) {
      away = peer(gone)
      expect(pins.placement(two)).to.have.members([peer('A'), peer(left)])
      expect(pins.placement({ ...two, allocations: [away] })).to.include(away)
      expect(pins.placement({ replicationMin: 3, replicationMax: 3 })).to.have.length(3)
    }
    await pins.stop()
  })

  it('that were agreed on while the node starts or stops are found by name', async () => {
    const pinsetIndex = openIndex()
    cell.pin(1, 'n1')
    const first = await open(pinsetIndex)
    await first.known()
    await first.stop()
    cell.pin(2, 'n2')
    await pinsetIndex.close()
    const second = await open()
    expect(await named(second)).to.deep.equal(['n1', 'n2'])
    await second.stop()
  })

  it('are not all looked at after a clean stop, only those that changed since', async () => {
    get = async () => Uint8Array.of(1)
    const stateOf = local.get.bind(local)
    const isHeld = async (n: number) => (await stateOf(CID.parse(cidOf(n))))?.state === 'pinned'
    const pinsetIndex = openIndex()
    cell.pin(1, 'n1')
    const first = await open(pinsetIndex)
    await until(() => isHeld(1))
    await first.stop()
    cell.pin(2, 'n2')
    await pinsetIndex.close()
    const looked: string[] = []
    local.get = (cid) => {
      looked.push(cid.toString())
      return stateOf(cid)
    }
    const second = await open()
    await second.known()
    await until(() => isHeld(2))
    expect(looked).not.to.include(cidOf(1))
    await second.stop()
  })

  it('are all looked at after a stop in which a whole state came', async () => {
    get = async () => Uint8Array.of(1)
    const isHeld = async (n: number) => (await local.get(CID.parse(cidOf(n))))?.state === 'pinned'
    const pinsetIndex = openIndex()
    cell.pin(1, 'n1')
    const first = await open(pinsetIndex)
    await until(() => isHeld(1))
    const stopped = first.stop()
    cell.replace(() => {
      cell.unpin(1)
      cell.pin(2, 'n2')
    })
    await stopped
    await pinsetIndex.close()
    const second = await open()
    await until(async () => (await isHeld(2)) && !(await isHeld(1)))
    await second.stop()
  })

  it('of which a block was found lost while the node stopped fetch it after the next start', async () => {
    get = async () => Uint8Array.of(1)
    const cid = CID.parse(cidOf(1))
    const isHeld = async () => (await store.has(cid)) && (await local.get(cid))?.state === 'pinned'
    const pinsetIndex = openIndex()
    cell.pin(1, 'n1')
    const first = await open(pinsetIndex)
    await until(isHeld)
    await first.stop()
    await store.delete(cid)
    local.damaged(cid)
    await until(async () => (await local.get(cid))?.state === 'failed')
    await pinsetIndex.close()
    const second = await open()
    await until(isHeld)
    await second.stop()
  })

  it('that come and go with a whole state are found by name, fetched and let go', async () => {
    get = async () => Uint8Array.of(1)
    const isHeld = async (n: number) => (await local.get(CID.parse(cidOf(n))))?.state === 'pinned'
    const pins = await open()
    cell.pin(1, 'n1')
    await until(() => isHeld(1))
    cell.replace(() => {
      cell.unpin(1)
      cell.pin(2, 'n2')
      cell.pin(3, 'n3')
    })
    await until(async () => (await isHeld(2)) && (await isHeld(3)) && !(await isHeld(1)))
    expect(await named(pins)).to.deep.equal(['n2', 'n3'])
    await pins.stop()
  })

  it('of which a block was damaged and is gone fetch it again at once', async () => {
    const cid = CID.parse(cidOf(1))
    let fetched = 0
    get = async () => Uint8Array.of(++fetched)
    const pins = await open()
    cell.pin(1, 'n1')
    const isHeld = async () => (await store.has(cid)) && (await local.get(cid))?.state === 'pinned'
    await until(isHeld)
    await store.delete(cid)
    local.damaged(cid)
    await until(isHeld)
    expect(fetched).to.equal(2)
    await pins.stop()
  })

  it('whose index cannot be read say so once, and the node goes on', async () => {
    const unhandled = await unhandledIn(async () => {
      local.get = () => Promise.reject(new Error('unreadable'))
      const pins = await open()
      cell.pin(1, 'n1')
      cell.unpin(1)
      await pins.stop()
    })
    expect(unhandled).to.deep.equal([])
    expect(errors).to.have.length(1)
  })
})
