// The real states, ranks and renames of generations. A directory holds the number of a state instead of its stores.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import {
  commandCodec,
  configurationOf,
  generationOf,
  labelsOf,
  memberOf,
  nextGeneration,
  withWholeLog,
} from '../../../consensus/cell-state/index.ts'
import { commitSwap, draftOf, finishSwap } from '../../../node/mesh/cell/recovery/directory-swap.ts'
import { addressees } from '../../../node/mesh/cell/members/membership-queries.ts'
import { generationHeads, readRival, successorOf } from '../../../node/mesh/cell/members/succession.ts'
import { noteSuperseded, readSuperseded } from '../../../node/mesh/cell/recovery/superseded.ts'
import { bytes, commandOf, peer, Replica } from '../../unit/consensus/cell-state/cell.ts'

const PEERS = ['A', 'B', 'C'].map(peer)
const CRASH = new Error('the power is cut')
const { rename } = fs.promises

class Node {
  isRunning = true

  constructor(world, number) {
    Object.assign(this, { world, number, peerId: PEERS[number], directory: join(world.root, `${number}`, 'cell') })
    this.write(this.directory, world.first)
  }

  write(directory, state) {
    fs.mkdirSync(directory, { recursive: true })
    fs.writeFileSync(join(directory, 'state'), String(this.world.stores.push({ state, log: [] }) - 1))
  }

  get stores() {
    return this.world.stores[Number(fs.readFileSync(join(this.directory, 'state')))]
  }

  get state() {
    return withWholeLog(this.stores.state, this.stores.log)
  }

  note(step, ...args) {
    const tree = fs.existsSync(this.directory) ? this.state.tree : undefined
    const cell = tree ? 8 * ((generationOf(tree)?.number ?? 0) + 64 * [...labelsOf(tree, this.peerId)].length) : 4
    const view = Number(this.isRunning) + 2 * Number(fs.existsSync(`${this.directory}.ready`)) + cell
    this.world.note(step, [this.number, ...args], view)
  }

  append() {
    const { index, term } = this.state.applied
    const body = { type: 'label-set', peerId: this.peerId, key: `k${index}`, value: '' }
    const data = commandCodec.encode(commandOf(body, { session: { client: `c${index}`, opened: index, sequence: 1 } }))
    this.stores.log.push({ index: index + 1, term, kind: 'normal', data })
    this.note('append')
  }

  crash() {
    this.isRunning = false
    this.note('crash')
  }

  async start() {
    await finishSwap(this.directory)
    this.isRunning = (await readSuperseded(this.directory)) === undefined
    if (this.isRunning) this.note('start')
  }

  async recover() {
    const { directory, world } = this
    await finishSwap(directory)
    const id = Uint8Array.from({ length: 16 }, () => world.dice.whole(0, 255))
    const above = (await readSuperseded(directory))?.number
    const start = { by: this.peerId, cause: 'recover', time: ++world.time, id, incarnation: id, above }
    this.write(draftOf(directory), nextGeneration(this.state, start))
    this.note('writeDraft')
    await commitSwap(directory)
  }

  async hear(other) {
    const rival = readRival(generationHeads(other.state.tree, true), this.state.tree)
    this.note('hear', other.number, Number(rival !== undefined))
    const operators = [{ cell: 'home', members: [], generation: generationOf(other.state.tree)?.number }]
    const successor = successorOf({ cell: 'home', tree: this.state.tree, operators, isLeader: true })
    if (successor !== undefined) await noteSuperseded(this.directory, successor)
    this.isRunning = successor === undefined
    this.note('obey', other.number)
  }

  receive({ state: { tree }, number }) {
    const to = addressees(tree, configurationOf(tree)).find(({ peerId }) => peerId === this.peerId)?.id
    this.note('receive', number, Number(to === memberOf(this.state.tree, this.peerId).id))
  }
}

/** Notes each rename of a swap, and cuts the power before some of them. */
function watchRenames(nodes, dice) {
  const STEPS = { 'cell.new': 'commit', cell: 'setAside', 'cell.ready': 'install' }
  fs.promises.rename = async (from, to) => {
    const step = STEPS[basename(from)]
    if (step !== undefined && dice.chance(0.2)) throw CRASH
    await rename(from, to)
    if (step !== undefined) nodes[Number(basename(dirname(from)))].note(step)
  }
  syncBuiltinESMExports()
}

export default async function run(dice, note) {
  const replica = new Replica()
  for (const peerId of PEERS) replica.run({ type: 'member-join', peerId, incarnation: bytes(1) })
  const root = fs.mkdtempSync(join(tmpdir(), 'kairos-generations-'))
  const world = { root, dice, note, first: replica.state, stores: [], time: 0 }
  const nodes = PEERS.map((_, number) => new Node(world, number))
  watchRenames(nodes, dice)
  for (let count = 0; count < 50; count++) {
    const [node, other] = [dice.pick(nodes), dice.pick(nodes)]
    try {
      if (!node.isRunning) await (dice.chance(0.4) ? node.recover() : node.start())
      else if (dice.chance(0.25)) node.crash()
      else if (!other.isRunning || other === node) node.append()
      else await (dice.chance(0.5) ? node.hear(other) : node.receive(other))
    } catch (error) {
      // The model has no step for any other failure, so it rejects the trace.
      if (error === CRASH || error.cause === CRASH) node.crash()
      else note(`failed with ${error.code}`)
    }
  }
  fs.rmSync(root, { recursive: true })
}
