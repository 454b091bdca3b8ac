// The real `planRepair`, `pin-move`, `Reconciler` and `Observer`. Fetching and deleting a copy are single steps.
import { setImmediate as settled } from 'node:timers/promises'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { pinOf, planRepair } from '../../../consensus/cell-state/index.ts'
import { Reconciler } from '../../../node/files/pins/reconciler.ts'
import { Observer } from '../../../node/files/pins/status.ts'
import { NEVER, rawBlock } from '../../helpers/content/pin-fixtures.ts'
import { bytes, Replica } from '../../unit/consensus/cell-state/cell.ts'

const keys = await Promise.all([1, 2, 3].map((seed) => generateKeyPairFromSeed('Ed25519', bytes(seed, 32))))
const PEERS = keys.map((key) => peerIdFromPrivateKey(key).toString())
const cid = rawBlock('moving').cid.toString()
const maskOf = (peers) => peers.reduce((mask, peerId) => mask + (1 << PEERS.indexOf(peerId)), 0)

class Member {
  applied = 0
  /** The answers that this member waits for, and then its decision. */
  waiting = []

  constructor(world, number) {
    Object.assign(this, { world, number, self: PEERS[number], isWhole: number === 0, tree: world.trees[0] })
    const local = { get: async () => (this.isWhole ? { state: 'pinned', since: 0, bytes: 1 } : undefined) }
    const tracker = {
      want: () => (this.isWanted = true),
      drop: () => (this.isWhole = false),
      statusOf: () => undefined,
      queued: () => 0,
    }
    const mesh = { self: this.self, nameOf: String, ask: (peerId) => this.#ask(PEERS.indexOf(String(peerId))) }
    const proofs = { provenAt: () => undefined, badCopies: () => [] }
    this.observer = new Observer({ cell: this, mesh, local, tracker, proofs })
    const observer = { statuses: (...args) => this.#observe(...args) }
    const [pinsetIndex, now] = [{ setBacklog() {} }, () => (world.time += 600_000)]
    this.reconciler = new Reconciler({ cell: this, self: this.self, local, tracker, observer, pinsetIndex, now })
  }

  async *#ask(number) {
    const other = this.world.members[number]
    await new Promise((take) => this.waiting.push({ step: ['answer', number, this.number], take }))
    yield await other.observer.status(pinOf(other.tree, cid), { local: true }, NEVER)
  }

  async #observe(pins, ...rest) {
    if (pins.length === 0) return []
    this.world.note('ask', this.number)
    const seen = await this.observer.statuses(pins, ...rest)
    await new Promise((take) => this.waiting.push({ step: ['decide', this.number], take }))
    return seen
  }

  async act() {
    const { dice, trees, note } = this.world
    if (this.applied + 1 < trees.length && dice.chance(0.4)) {
      this.tree = trees[++this.applied]
      this.isWanted = false
      await this.reconciler.follow(cid)
      note('apply', this.number)
    } else if (this.isWanted && !this.isWhole) {
      this.isWhole = true
      note('fetch', this.number)
    } else if (this.waiting.length > 0) {
      const { step, take } = this.waiting.shift()
      take()
      await settled()
      note(...step)
    } else {
      void this.reconciler.release(NEVER)
      await settled()
    }
  }
}

/** Plans on the state of some earlier leader. Unless `isInformed`, the observations are random too. */
function lead({ dice, replica, trees, members, note }, isInformed) {
  const tree = isInformed ? replica.tree : dice.pick(trees.slice(-2))
  const down = isInformed ? undefined : dice.pick(PEERS)
  const whole = members.filter(({ isWhole }) => (isInformed ? isWhole : dice.chance(0.5))).map(({ self }) => self)
  const facts = {
    isDown: (peerId) => (peerId === down ? 1 : undefined),
    badCopies: () => [],
    pinnedCopies: () => whole,
  }
  for (const { revision, add, drop } of planRepair(tree, [pinOf(tree, cid)], facts).moves) {
    if (!replica.run({ type: 'pin-move', cid, revision, add, drop }).ok) continue
    trees.push(replica.tree)
    const set = maskOf(pinOf(replica.tree, cid).allocations)
    note(...(isInformed ? ['repair', 0, set] : ['move', set]))
  }
}

export default async function run(dice, record) {
  const replica = new Replica()
  for (const peerId of PEERS) replica.run({ type: 'member-join', peerId, incarnation: bytes(1) })
  replica.run({ type: 'pin-set', pins: [{ cid, min: 1, max: 1, owner: PEERS[0], allocations: [PEERS[0]] }] })
  const note = (step, ...args) => {
    const whole = maskOf(world.members.filter(({ isWhole }) => isWhole).map(({ self }) => self))
    record(step, args, whole + 8 * maskOf(pinOf(replica.tree, cid).allocations))
  }
  const world = { dice, replica, note, trees: [replica.tree], time: 0 }
  world.members = PEERS.map((_, number) => new Member(world, number))
  const drainAt = dice.whole(0, 80)
  for (let count = 0; count < 100; count++) {
    if (count === drainAt) {
      const number = dice.whole(0, 2)
      replica.run({ type: 'member-drain', peerId: PEERS[number], on: true })
      note('drain', number)
    } else if (dice.chance(0.25)) lead(world, dice.chance(0.4))
    else await dice.pick(world.members).act()
  }
}
