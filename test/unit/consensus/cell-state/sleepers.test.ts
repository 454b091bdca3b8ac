import { expect } from 'chai'
import {
  EVERYWHERE,
  memberOf,
  memberSleeps,
  neededVersion,
  pinOf,
  sleeps,
} from '../../../../consensus/cell-state/index.ts'
import { createCommandTable } from '../../../../consensus/cell-state/command-table.ts'
import { CORE_COMMANDS } from '../../../../consensus/cell-state/commands.ts'
import { peer, type Replica } from './cell.ts'
import { PinWorld } from './pin-world.ts'
import { cellOf, cidOf, drain, join, pin, refused } from './pins.ts'

const table = createCommandTable([...CORE_COMMANDS, memberSleeps])
let sequence = 0

function mark(replica: Replica, name: string, on = true) {
  replica.table = table
  const head = {
    v: 7,
    id: `mark/${++sequence}`,
    session: { client: `mark${sequence}`, opened: 0, sequence: 1 },
    time: 1000,
  }
  return replica.apply(table.codec.encode({ ...head, type: 'member-sleeps', peerId: peer(name), on })).result
}

/** The member S sleeps. */
function worldOf(names: string): PinWorld {
  const world = new PinWorld(names)
  mark(world.replica, 'S')
  return world
}

describe('a member that sleeps', () => {
  it('loses its vote unless it is the last voter, and keeps its mark until it is revoked', () => {
    const replica = cellOf('AS')
    const promote = (raftId: number) => replica.run({ type: 'member-promoted', raftId })
    replica.configure({ voters: [1, 2] })
    for (const id of [1, 2]) promote(id)
    expect(mark(replica, 'X')).to.deep.equal(refused('E_MEMBER_UNKNOWN'))
    expect(mark(replica, 'S')).to.deep.equal({ ok: true })
    promote(2)
    expect(memberOf(replica.tree, peer('S')).status).to.equal('joining')
    expect(neededVersion(replica.tree)).to.equal(7)
    expect(mark(replica, 'A')).to.deep.equal(refused('E_MEMBER_LAST'))
    replica.run(join('S', 2))
    expect(sleeps(replica.tree, peer('S'))).to.equal(true)
    replica.run({ type: 'certificate-revoke', peerId: peer('S'), by: peer('A'), reason: '' })
    expect(sleeps(replica.tree, peer('S'))).to.equal(false)
  })

  for (const [names, options, holders] of [
    ['AS', {}, 'AS'],
    ['ABS', {}, 'ABS'],
    ['ABCS', {}, 'ABC'],
    ['AS', { min: 1, max: 1, allocations: [peer('S')] }, 'A'],
    ['AS', { min: 2, max: 2 }, 'AS'],
    ['ABS', { min: 2, max: 2, allocations: [peer('S')] }, 'AB'],
    ['ABS', { min: 1, max: 2, allocations: [peer('S'), peer('B')] }, 'BS'],
    ['ABS', { min: EVERYWHERE, max: EVERYWHERE }, 'ABS'],
  ] as const)
    it(`leaves a pin ${JSON.stringify({ ...options, allocations: undefined })} of the cell ${names} on ${holders}, also while it is away`, () => {
      const world = worldOf(names).pinAll(1, options)
      expect(world.holders(0)).to.equal(holders)
      world.down.set('S', 0)
      expect(world.plan()).to.deep.equal({ moves: [], short: [] })
    })

  it('does not raise the default minimum, and gets copies of pins that have only one', () => {
    const world = new PinWorld('A').pinAll(1)
    world.replica.run(join('S'))
    mark(world.replica, 'S')
    world.settle()
    expect(pinOf(world.tree, cidOf(0))).to.include({ min: 1, max: 2 })
    expect(world.holders(0)).to.equal('AS')
  })

  it('hands over a pin that only it held, and keeps its copy until the other is seen', () => {
    const world = new PinWorld('AS').pinAll(1, { min: 1, max: 1, allocations: [peer('S')] })
    mark(world.replica, 'S')
    expect(world.carryOut(world.plan())).to.deep.equal([])
    expect([world.holders(0), world.plan().moves]).to.deep.equal(['AS', []])
    world.settle()
    expect(world.holders(0)).to.equal('A')
  })

  it('does not stand in for a member that is lost or drained', () => {
    const lost = worldOf('ABS').pinAll(1, { min: 1, max: 2, allocations: [peer('S'), peer('A')] })
    lost.down.set('A', 0)
    lost.settle()
    expect(lost.holders(0)).to.include('B')
    const drained = worldOf('AS').pinAll(1)
    drained.replica.run(drain('A'))
    expect(drained.plan()).to.deep.equal({ moves: [], short: [{ cid: cidOf(0), name: '', wants: 1, has: 0 }] })
    expect(pin(drained.replica, 1)).to.include({ code: 'E_PIN_SHORT' })
  })
})
