// The real `Newcomers` of a leader, over the real state of a cell. The chain takes the members of each attestation that it signs.
import { factsOf } from '../../../node/mesh/chain/attestation-proposer.ts'
import { heldBack, Newcomers } from '../../../node/mesh/chain/newcomers.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { bytes, Replica } from '../../unit/consensus/cell-state/cell.ts'
import { TestMesh, TestNode } from '../../unit/consensus/chain/mesh.ts'

const HEIGHT = 1000
const PEERS = ['one', 'two', 'three'].map((name) => new TestNode('a', name).peerId)
const maskOf = (peerIds) => PEERS.reduce((mask, peerId, at) => mask | (Number(peerIds.includes(peerId)) << at), 0)

class Cell {
  replica = new Replica()
  state = { ...new TestMesh({ a: 1 }, {}, 3).state, height: HEIGHT }
  /** The Raft id of each voter. */
  voters = new Map()
  heights = new Map()
  hasLooked = false

  constructor() {
    const [self] = this.listed
    this.join(self)
    const heightOf = async (peerId) => this.heights.get(peerId)
    this.newcomers = new Newcomers({ name: 'a', self, cell: this, chain: this, oldest: () => HEIGHT - 100, heightOf })
  }

  get tree() {
    return this.replica.tree
  }

  get listed() {
    return this.state.operators[0].members.map(peerIdOf)
  }

  async submit(command) {
    this.replica.command(command)
  }

  join(peerId) {
    const raftId = this.heights.set(peerId, HEIGHT - 50).size
    this.replica.command({ type: 'member-join', peerId, incarnation: bytes(raftId) })
    this.replica.configure({ voters: [...this.voters.set(peerId, raftId).values()] })
    this.replica.command({ type: 'member-promoted', raftId })
  }

  catchUp(peerId) {
    this.heights.set(peerId, HEIGHT - 1)
  }

  remove(peerId) {
    this.replica.command({ type: 'member-remove', peerId, reason: '' })
    this.voters.delete(peerId)
    this.replica.configure({ voters: [...this.voters.values()] })
  }

  async look() {
    while (await this.newcomers.holdBack(HEIGHT));
    this.hasLooked = true
  }

  /** Runs the timer that `watch` sets. */
  async admit() {
    this.newcomers.watch()
    timers.pop()?.()
    await new Promise(setImmediate)
  }

  async attest() {
    const { members } = factsOf('a', this.tree, this.state)
    if (await this.newcomers.areReady(members))
      this.state = { ...this.state, operators: [{ ...this.state.operators[0], members }] }
    this.hasLooked = false
  }

  stepsFor(peerId) {
    const common = ['admit', ...Array(3).fill(this.hasLooked ? 'attest' : 'look')]
    if (!this.heights.has(peerId)) return [...common, 'join', 'join']
    if (!this.voters.has(peerId)) return common
    const lagging = this.heights.get(peerId) < HEIGHT - 1 ? ['catchUp', 'catchUp'] : []
    return [...common, ...common, ...lagging, 'remove']
  }
}

const timers = []

export default async function run(dice, note) {
  timers.length = 0
  Object.assign(globalThis, { setTimeout: (callback) => timers.push(callback) })
  const cell = new Cell()
  for (let count = 0; count < 40; count++) {
    const node = dice.whole(0, PEERS.length - 1)
    const step = dice.pick(cell.stepsFor(PEERS[node]))
    await cell[step](PEERS[node])
    note(step, [node], maskOf(cell.listed) + 16 * maskOf(heldBack(cell.tree)))
  }
}
