import { rm } from 'node:fs/promises'
import { expect } from 'chai'
import { Draft } from '../../../../consensus/cell-state/draft.ts'
import { initialState, root, takeOver, takeOverPins } from '../../../../consensus/cell-state/index.ts'
import { pinRecord } from '../../../../consensus/cell-state/pin-records.ts'
import { counterRecord, KEY, memberRecord } from '../../../../consensus/cell-state/records.ts'
import { ScratchTree } from '../../../../node/mesh/cell/index.ts'
import { pins as pinEntries } from '../../../bench/cell/state-entries.ts'
import { CellDirectory } from '../../mesh/cell/cell-stores.ts'
import { inFull } from '../../../helpers/in-full.ts'

const NODE = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'
const PINS = 2100
const LOST_SEAT = 9

describe('the pins of a large backup', () => {
  const directory = new CellDirectory()
  before(() => directory.make())

  inFull.it('are allocated to the restored node in slices, between which the state moves to the disk', async () => {
    const draft = new Draft(initialState().tree, 1, 1)
    const pin = { revision: 1, created: 1, owner: LOST_SEAT, seats: [LOST_SEAT], name: '', metadata: {}, origins: [] }
    for (const [key] of pinEntries(PINS)) draft.set(key, pinRecord, { ...pin, mode: 'recursive', priority: 0 })
    for (const key of [KEY.pinCount, KEY.seatPins(LOST_SEAT)]) draft.set(key, counterRecord, PINS)
    const start = takeOver(draft.tree, { peerId: NODE, isNewMesh: true }, () => undefined)
    const roots = Array.from(takeOverPins(start, NODE), (tree) => `${root(tree)}`)
    expect(roots).to.have.length(2)

    const scratch = new ScratchTree(() => ({
      path: directory.root,
      remove: () => rm(directory.root, { recursive: true }),
    }))
    try {
      let tree = start
      for (tree of takeOverPins(start, NODE)) await scratch.store([tree.top!])
      expect(`${root(tree)}`).to.equal(roots.at(-1))
      const restored = new Draft(tree, 1, 1)
      const { seat } = restored.get(KEY.member(NODE), memberRecord)!
      const seats = Array.from(restored.entries(KEY.pin('')), ([, bytes]) => pinRecord.decode(bytes).seats)
      expect(seats).to.deep.equal(Array.from({ length: PINS }, () => [seat]))
      const counts = [seat, LOST_SEAT].map((one) => restored.get(KEY.seatPins(one), counterRecord))
      expect(counts).to.deep.equal([PINS, undefined])
    } finally {
      await scratch.remove()
    }
  })
})
