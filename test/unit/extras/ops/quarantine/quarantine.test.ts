import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import {
  applyEntry,
  CORE_COMMANDS,
  createCommandTable,
  initialState,
  quarantines,
} from '../../../../../consensus/cell-state/index.ts'
import { Commands } from '../../../../../node/mesh/cell/commands.ts'
import { COMMANDS } from '../../../../../node/extras/ops/quarantine/commands.ts'
import { QuarantineController } from '../../../../../node/extras/ops/quarantine/warden.ts'
import { Damping } from '../../../../../node/extras/ops/quarantine/damping.ts'

const MINUTE = 60_000

describe('flap damping', () => {
  const flapped = (...minutes: number[]) => {
    const damping = new Damping(15 * MINUTE)
    for (const minute of minutes) damping.flapped('a', minute * MINUTE)
    return damping
  }

  it('suppresses after three flaps close together, but not after two or after rare ones', () => {
    expect(flapped(0, 1).isFlapping('a', MINUTE)).to.equal(false)
    expect(flapped(0, 1, 2).isFlapping('a', 2 * MINUTE)).to.equal(true)
    expect(flapped(0, 15, 30, 45, 60, 75).isFlapping('a', 75 * MINUTE)).to.equal(false)
  })

  it('lets a member return within an hour of its last flap, however often it flapped', () => {
    const damping = flapped(...Array.from({ length: 100 }, (_, at) => at / 10))
    expect(damping.returnsInMs('a', 9.9 * MINUTE)).to.be.within(59 * MINUTE, 60 * MINUTE)
  })

  it('counts connections that break together as one loss', () => {
    expect(flapped(0, 0, 0).pointsOf('a', 0)).to.equal(1000)
  })

  it('takes back a loss that turns out to be the observer’s', () => {
    const damping = flapped(0, 15)
    damping.retractSince(14 * MINUTE)
    expect(damping.pointsOf('a', 15 * MINUTE)).to.equal(500)
  })

  it('continues from the agreed end after a restart', () => {
    const damping = flapped()
    damping.flapped('a', 0, 30 * MINUTE)
    expect(damping.pointsOf('a', 0)).to.equal(4000)
  })
})

describe('the warden of a cell', () => {
  const TABLE = createCommandTable([...CORE_COMMANDS, ...COMMANDS])
  const STATUS = { counts: 'voter', isActive: true, behind: 0 }

  /** The real state machine on a log in memory. */
  async function cellOf(size: number) {
    let state = initialState()
    const cell = { time: 1_800_000_000_000, peers: [], transfers: [], status: { hasQuorum: true } }
    const propose = async (_id, data) => {
      const entry = { index: state.applied.index + 1, term: 1, kind: 'normal', data }
      const outcome = applyEntry(state, entry, undefined, TABLE)
      state = outcome.state
      return outcome
    }
    const now = () => cell.time
    const commands = new Commands(
      {
        propose,
        read: async () => {},
        get applied() {
          return state.applied.index
        },
      },
      () => {},
      TABLE,
      { now, require: async () => {} },
    )
    for (let at = 0; at < size; at++) {
      cell.peers.push(peerIdFromPrivateKey(await generateKeyPair('Ed25519')).toString())
      await commands.submit({ type: 'member-join', peerId: cell.peers[at], incarnation: new Uint8Array(16).fill(at) })
    }
    const cellState = {
      get tree() {
        return state.tree
      },
      isLeader: true,
      submit: (request) => commands.submit(request),
    }
    const members = async () => cell.peers.map((peerId) => ({ peerId, ...STATUS }))
    const node = {
      cell: { status: cell.status, members, transfer: async (to) => cell.transfers.push(to) },
      cellState,
      clock: { now },
      membership: { self: { peerId: cell.peers[0] } },
    }
    const warden = new QuarantineController(node, 15 * MINUTE)
    const flap = (peerId) => {
      for (const ago of [3000, 2000, 1000]) warden.damping.flapped(peerId, performance.now() - ago)
    }
    return Object.assign(cell, { warden, flap, quarantined: () => quarantines.keys(state.tree).toArray() })
  }

  it('ends a quarantine by itself when the points have fallen', async () => {
    const cell = await cellOf(3)
    cell.flap(cell.peers[1])
    await cell.warden.look()
    expect(cell.quarantined()).to.deep.equal([cell.peers[1]])
    expect(cell.warden.leftMs(cell.peers[1])).to.be.within(28 * MINUTE, 30 * MINUTE)
    cell.time += 30 * MINUTE
    cell.warden.damping.forget(cell.peers[1])
    await cell.warden.look()
    expect(cell.quarantined()).to.deep.equal([])
  })

  it('quarantines nobody if more than a third flap, and never more than a third', async () => {
    const cell = await cellOf(4)
    for (const peerId of cell.peers.slice(1, 3)) cell.flap(peerId)
    await cell.warden.look()
    expect(cell.quarantined()).to.deep.equal([])
    cell.warden.damping.forget(cell.peers[2])
    await cell.warden.look()
    cell.warden.damping.forget(cell.peers[1])
    cell.flap(cell.peers[2])
    await cell.warden.look()
    expect(cell.quarantined()).to.deep.equal([cell.peers[1]])
  })

  it('hands leadership over when it is in quarantine itself', async () => {
    const cell = await cellOf(3)
    cell.flap(cell.peers[0])
    await cell.warden.look()
    await cell.warden.look()
    expect(cell.transfers).to.deep.equal([cell.peers[1]])
  })
})
