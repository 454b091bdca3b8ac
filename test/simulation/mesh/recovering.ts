import {
  NO_RECOVERY,
  openRecovery,
  precommittedIn,
  Recoverer,
  type CellEntry,
  type MeshState,
  type RecovererPorts,
  type Recovery,
  type RecoveryMemory,
  type RecoveryStatus,
} from '../../../consensus/chain/index.ts'
import type { Life } from './life.ts'
import type { MeshNode } from './node.ts'
import { SyncWire } from './sync-wire.ts'
import type { World } from './world.ts'

const ROUND_MS = 150
const NEVER = new Promise<never>(() => {})

/** What the cells of a simulated mesh know about themselves. */
export interface Cells {
  cellOf(node: MeshNode): string
  entry(node: MeshNode, state: MeshState): CellEntry
  isDue(node: MeshNode, state: MeshState): boolean
  /** Whether the first node's cell still has the second one as a member. */
  isMate(node: MeshNode, key: Uint8Array): boolean
  /** What a node tells one peer, which is its true standing unless it lies. */
  tell(node: MeshNode, standing: RecoveryStatus): RecoveryStatus
}

/** The product's `Recoverer` on a simulated node, connected as `node/mesh/chain/recovery/service.ts` connects it. */
export class Recovering {
  readonly recoverer: Recoverer
  /** The state that the recovery epoch follows on, while that epoch is being stored. */
  before: MeshState | undefined
  readonly #world: World
  readonly #node: MeshNode
  readonly #life: Life

  constructor(world: World, node: MeshNode, life: Life) {
    this.#world = world
    this.#node = node
    this.#life = life
    this.recoverer = new Recoverer(this.#ports(), node.disk.image.recovery ?? NO_RECOVERY)
    node.after(life, 0, () => this.#round())
  }

  #round(): void {
    const node = this.#node
    const { standing } = this.recoverer
    for (const peer of node.others)
      node.say(peer, { type: 'standing', height: node.height, standing: this.#world.cells!.tell(node, standing) })
    this.recoverer
      .step()
      .then(() => node.after(this.#life, ROUND_MS, () => this.#round()))
      .catch(this.#life.fail)
  }

  async #save(memory: RecoveryMemory): Promise<void> {
    const node = this.#node
    await new Promise<void>((resolve) => node.after(this.#life, node.dice.between(0.2, 5), resolve))
    if (!node.step(this.#life)) return NEVER
    node.disk.image.recovery = memory
    if (!node.step(this.#life)) return NEVER
  }

  async #follow(recovery: Recovery): Promise<void> {
    const life = this.#life
    await life.sync.stop()
    this.before = recovery.statement.state
    await life.participant.recover(recovery.certificate.height, () => life.application.recover(recovery))
    life.sync = new SyncWire(this.#world, this.#node, life)
    life.sync.start()
  }

  #ports(): RecovererPorts {
    const { keys, nodes } = this.#world
    const cells = this.#world.cells!
    const [node, life] = [this.#node, this.#life]
    const { key } = node.identity
    return {
      self: { key, cell: cells.cellOf(node) },
      checkpoint: undefined,
      epochs: keys.ports,
      state: () => life.application.state,
      followed: () =>
        recoveriesOf(this.#world, node).map(({ statement: { record, block } }) => {
          return { height: record.height, after: record.after, value: block.value }
        }),
      now: () => Math.floor(node.now),
      epochTime: () => node.now,
      elapsed: () => node.elapsed,
      entry: () => cells.entry(node, life.application.state),
      generation: () => cells.entry(node, life.application.state).generation,
      isDue: () => cells.isDue(node, life.application.state),
      speaksForCell: (peer) => cells.isMate(node, peer.key),
      // Both answers are the least careful ones, because safety must not depend on them.
      isStalled: () => true,
      isCurrent: async () => true,
      save: (memory) => this.#save(memory),
      votedHeight: () => node.disk.image.height,
      stopVoting: async () => {
        await life.participant.send({ type: 'pledging' })
        const { height, records } = node.disk.image
        return height > life.application.height ? precommittedIn(records, key) : []
      },
      resumeVoting: async () => void (await life.participant.send({ type: 'released' })),
      voteFrom: (height) => life.disk.append(height, [], []),
      sign: async (domain, body) => keys.sign(node.identity, domain, body),
      fetch: async (peer, height) => {
        const other = nodes.find(({ identity }) => identity === keys.ofKey(peer.key))
        return other?.life && other.disk.image.chain[height - 1]?.recovery
      },
      follow: (recovery) => this.#follow(recovery),
    }
  }
}

const opened = new WeakMap<Uint8Array, Recovery>()

/** The recoveries on a node's disk, oldest first. */
export function recoveriesOf({ keys }: World, node: MeshNode): Recovery[] {
  return Object.values(node.disk.image.chain).flatMap(({ recovery: bytes }) => {
    if (bytes === undefined) return []
    if (!opened.has(bytes)) opened.set(bytes, openRecovery(keys.mesh, bytes, keys.ports)!)
    return [opened.get(bytes)!]
  })
}
