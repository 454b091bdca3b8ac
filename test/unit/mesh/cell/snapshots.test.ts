import { expect } from 'chai'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { CID } from 'multiformats/cid'
import { commandCodec, type Command } from '../../../../consensus/cell-state/index.ts'
import { RECOVER } from '../../../../protocols/shared/advice.ts'
import { CellMachine } from '../../../../node/mesh/cell/state/machine.ts'
import type { CellStores } from '../../../../node/mesh/cell/open.ts'
import { rootOf } from '../../../../node/mesh/cell/members/membership-queries.ts'
import { isOfferLost } from '../../../../node/mesh/cell/recovery/restore.ts'
import { refused } from '../../base/storage/refused.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { CellDirectory, NOBODY, transfer } from './cell-stores.ts'

const PEER = '12D3KooWCfN1S8qqD4Mt99xvAGRRAsriBmGP8wBpRG5fiZWgSfTR'

function entry(index: number, request: object) {
  const session = { client: 'c', opened: 0, sequence: index }
  const command = { v: 1, id: `c.${index}`, session, time: index, ...request } as Command
  return { index, term: 1, kind: 'normal' as const, data: commandCodec.encode(command), context: new Uint8Array() }
}
const joined = entry(1, { type: 'member-join', peerId: PEER, incarnation: new Uint8Array(16) })
const labelled = (index: number) => entry(index, { type: 'label-set', peerId: PEER, key: `k${index % 60}`, value: 'v' })

describe('cell: snapshots of the state machine, and their blocks', () => {
  const cell = new CellDirectory()
  beforeEach(() => cell.make())
  afterEach(() => cell.remove())

  const machineOf = ({ state, blocks }: CellStores) =>
    CellMachine.open({ state, blocks, onChanges: () => undefined, onReplaced: () => undefined })

  /** Applies up to there. */
  async function applyTo(machine: CellMachine, index: number) {
    for (let at = machine.applied + 1; at <= index; at++)
      await machine.apply([at === 1 ? joined : labelled(at)], new Map())
  }
  const meta = (index: number, root: Uint8Array) => ({
    index,
    term: 1,
    root,
    configuration: { ...NOBODY, voters: [1] },
  })

  /** Flips a bit of a block on the disk. */
  const damage = (cid: CID) =>
    cell.raw('blocks', async (raw) => {
      const key = Buffer.concat([Buffer.from('!cell-blocks!'), cid.bytes])
      const value = (await raw.get(key))!
      value[3]! ^= 1
      await raw.put(key, value)
    })

  inFull.it('the second and third, written without what is there already, are whole after a sweep', () =>
    cell.using(async (stores) => {
      const machine = await machineOf(stores)
      const snapshots = []
      for (const index of [300, 310, 320]) {
        await applyTo(machine, index)
        snapshots.push({ ...(await machine.snapshot()), state: rootOf(machine.tree) })
      }
      await applyTo(machine, 330)
      for (const { index, root, state } of snapshots.slice(1)) {
        await machine.install(meta(index, root))
        expect([machine.applied, rootOf(machine.tree)]).to.deep.equal([index, state])
      }
      const [first] = snapshots
      expect(await stores.blocks.has(CID.decode(first!.root)), 'the first was swept').to.equal(false)
      await machine.close()
    }),
  )

  inFull.it("a leader's can be installed after own snapshots, a sweep and a restart", async () => {
    const leader = new CellDirectory()
    await leader.make()
    const offered = await leader.using(async (from) => {
      const machine = await machineOf(from)
      await applyTo(machine, 50)
      const taken = await machine.snapshot()
      await machine.close()
      await cell.using(async (stores) => {
        const own = await machineOf(stores)
        await transfer(from.state, stores.state, taken.index, CID.decode(taken.root))
        for (const index of [10, 20, 30]) {
          await applyTo(own, index)
          await own.snapshot()
        }
        await own.close()
        await stores.state.sweep()
      })
      return taken
    })
    await leader.remove()
    await cell.using(async (stores) => {
      const machine = await machineOf(stores)
      await machine.install(meta(offered.index, offered.root))
      expect([machine.applied, rootOf(machine.tree)]).to.deep.equal([50, CID.decode(offered.root).toString()])
      expect((await stores.blocks.snapshots()).map(({ index }) => index)).to.deep.equal([30, 50])
    })
  })

  it('with a damaged block the one that the log counts on is refused, with the way to rejoin', async () => {
    const snapshot = await cell.using(async (stores) => {
      const machine = await machineOf(stores)
      await applyTo(machine, 300)
      const taken = await machine.snapshot()
      await machine.close()
      return taken
    })
    await damage(CID.decode(snapshot.root))
    await rm(join(cell.path, 'state'), { recursive: true })
    await cell.using(async (stores) => {
      const machine = await machineOf(stores)
      const error = await refused(machine.install(meta(snapshot.index, snapshot.root)))
      expect(error.code).to.equal('E_CELL_BLOCK_CORRUPT')
      expect(error.actions).to.deep.include(RECOVER)
    })
  })

  it('a damaged block of an older one stops nobody: the newest takes the place of all', async () => {
    const old = await cell.using(async (stores) => {
      const machine = await machineOf(stores)
      await applyTo(machine, 300)
      const { root } = await machine.snapshot()
      await machine.close()
      return CID.decode(root)
    })
    await damage(old)
    await cell.using(async (stores) => {
      const machine = await machineOf(stores)
      await applyTo(machine, 310)
      const { index, root } = await machine.snapshot()
      expect((await stores.blocks.snapshots()).map((kept) => kept.index)).to.deep.equal([310])
      expect(await stores.blocks.sweep()).to.equal(0)
      await machine.install(meta(index, root))
      await machine.close()
    })
  })

  it('asks for a new snapshot when the one that the log offers is missing', () =>
    cell.using(async (stores) => {
      const machine = await machineOf(stores)
      await applyTo(machine, 40)
      await machine.close()
      const offered = meta(40, CID.parse(rootOf(machine.tree)).bytes)
      expect(await isOfferLost(meta(0, new Uint8Array()), stores), 'nothing was offered').to.equal(false)
      expect(await isOfferLost(offered, stores)).to.equal(true)
      await machine.snapshot()
      expect(await isOfferLost(offered, stores)).to.equal(false)
    }))
})
