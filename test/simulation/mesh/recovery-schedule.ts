import type { MeshState } from '../../../consensus/chain/index.ts'
import { heightLimit, MIN_SKIP } from '../../../consensus/chain/recovery/heights.ts'
import { inOrder } from '../../../consensus/chain/validators.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { powersOf } from '../../../consensus/light/powers.ts'
import { Dice } from '../dice.ts'
import { Network } from '../network.ts'
import { VirtualTime } from '../time.ts'
import { Trace } from '../trace.ts'
import { emptyImage } from './disk.ts'
import { falseStatus } from './false-statuses.ts'
import { Keys } from './keys.ts'
import { MeshNode } from './node.ts'
import type { MeshViolation } from './observer.ts'
import { meshProfileOf, OPTIONS } from './options.ts'
import { recoveriesOf, type Cells } from './recovering.ts'
import { RecoveryObserver } from './recovery-observer.ts'
import type { World } from './world.ts'

/**
 * `operators`: a third or more of four operators are lost. `validator`: the only validator of a cell of three is lost.
 * `restore`: that validator is restored without its epochs and its votes, as a new generation. `liar`: two of four
 * operators are lost, or one, and another lies in its pledges until the rest leave it out. `halves`: two halves of four
 * operators are cut off from each other, and each recovers without the other.
 */
export const ACCIDENTS = ['operators', 'validator', 'restore', 'liar', 'halves'] as const
export type Accident = (typeof ACCIDENTS)[number]

export interface RecoveryOutcome {
  readonly violation: MeshViolation | undefined
  /** Whether a lost node had a final epoch that the recovery abandoned. */
  readonly hasAbandoned: boolean
  /** Lost nodes that followed the recovery in the end. */
  readonly returned: number
}

const EPOCH_MS = 100
/** From the accident on, nodes crash, links are cut and lost nodes come and go for this long. */
const FAULTS_MS = 3_000
const HEAL_MS = 60_000
const CELL = 'cell-a'

/** One accident and its recovery through the product's own recoverer, driver and engine. Lost nodes return at any moment. */
export async function simulateRecovery(accident: Accident, seed: number): Promise<RecoveryOutcome> {
  return new RecoverySchedule(accident, seed, await Keys.of(hasOperators(accident) ? 4 : 3, false)).run()
}

/** Two of four operators are lost for good, at a moment when an epoch is final at one of them and nowhere else. */
export async function simulateAbandonment(seed: number): Promise<RecoveryOutcome> {
  return new RecoverySchedule('operators', seed, await Keys.of(4, false)).run(true)
}

function hasOperators(accident: Accident): boolean {
  return accident !== 'validator' && accident !== 'restore'
}

class RecoverySchedule {
  readonly #accident: Accident
  readonly #dice: Dice
  readonly #world: World
  readonly #observer: RecoveryObserver
  #lost: MeshNode[] = []
  #liar: MeshNode | undefined

  constructor(accident: Accident, seed: number, keys: Keys) {
    this.#accident = accident
    this.#dice = new Dice(seed)
    const profile = { ...meshProfileOf({ ...OPTIONS, seed }), clockSkewMs: 50, clockDrift: 0 }
    const [time, trace] = [new VirtualTime(), new Trace(false)]
    const network = new Network(time, this.#dice.fork(), profile.network)
    const several = keys.genesis({ epochMs: EPOCH_MS, idleEpochMs: EPOCH_MS })
    const genesis = hasOperators(accident) ? several : oneCell(several, keys)
    const nodes: MeshNode[] = []
    const observer = (this.#observer = new RecoveryObserver(keys))
    this.#world = {
      time,
      trace,
      network,
      profile,
      keys,
      genesis,
      observer,
      mutant: undefined,
      nodes,
      cells: this.#cells(),
    }
    for (const identity of keys.identities.slice(0, -1)) {
      const init = { id: nodes.length + 1, identity, role: 'honest', dice: this.#dice.fork(), liar: undefined } as const
      nodes.push(new MeshNode({ world: this.#world, ...init }))
    }
  }

  async run(isAbandoning = false): Promise<RecoveryOutcome> {
    const { nodes } = this.#world
    for (const node of nodes) node.start()
    await this.#pass(this.#dice.between(300, 1500))
    const isSplit = this.#accident === 'halves'
    const outcome = await (isAbandoning ? this.#abandon() : isSplit ? this.#split() : this.#suffer())
    const { violation } = this.#observer
    for (const node of nodes) node.crash()
    await this.#pass(0)
    return { violation, hasAbandoned: false, returned: 0, ...outcome }
  }

  async #suffer(): Promise<Omit<RecoveryOutcome, 'violation'> | undefined> {
    const { time, network } = this.#world
    await this.#happen()
    for (const end = time.now + FAULTS_MS; time.now < end; await this.#pass(this.#dice.exponential(120))) {
      this.#disturb()
      this.#checkLogs()
    }
    network.mend()
    if (this.#liar !== undefined) this.#lost.push(this.#liar)
    for (const node of this.#lost) node.crash()
    return (await this.#heal()) ? this.#judge() : undefined
  }

  async #abandon(): Promise<Omit<RecoveryOutcome, 'violation'> | undefined> {
    const { nodes, time } = this.#world
    this.#lost = nodes.slice(0, 2)
    const isAhead = ({ height }: MeshNode): boolean =>
      this.#remaining.every((node) => node.height < height && node.life?.mesh?.status.step === 'deciding')
    for (const end = time.now + HEAL_MS; time.now < end && !this.#lost.some(isAhead);) await this.#pass(0.5)
    for (const node of nodes) node.crash()
    return (await this.#heal()) ? this.#judge() : undefined
  }

  /** Each half takes the other for lost, and recovers. */
  async #split(): Promise<undefined> {
    const { nodes, genesis } = this.#world
    const mate = this.#dice.pick(nodes.slice(1))!
    const halves = [[nodes[0]!, mate], nodes.slice(1).filter((node) => node !== mate)]
    this.#cutOff(halves[0]!)
    for (const lost of halves) {
      this.#lost = lost
      if (!(await this.#heal())) return
      const [recovery] = recoveriesOf(this.#world, this.#remaining[0]!)
      this.#observer.checkHalf(recovery!, genesis)
    }
  }

  #cutOff(group: readonly MeshNode[]): void {
    const { nodes, network } = this.#world
    for (const { id } of group)
      for (const other of nodes.filter((node) => !group.includes(node))) {
        network.cut(id, other.id)
        network.cut(other.id, id)
      }
  }

  #checkLogs(): void {
    for (const node of this.#remaining.filter((one) => one !== this.#liar)) {
      // A slow epoch lowers the limit, and the log may have moved before the node had that epoch.
      const limit = Math.max(...[this.#world.genesis, node.state].map((state) => heightLimit(state, node.now)))
      if (node.disk.image.height > limit + MIN_SKIP)
        this.#observer.report('no log is further ahead than the elapsed time explains', node.describe())
    }
  }

  get #remaining(): MeshNode[] {
    return this.#world.nodes.filter((node) => !this.#lost.includes(node))
  }

  async #happen(): Promise<void> {
    const { nodes, time, observer } = this.#world
    const [first] = nodes as [MeshNode]
    if (this.#accident === 'restore') {
      first.crash()
      first.disk.image = emptyImage()
      this.#lost = nodes.slice(1)
      return
    }
    const fewest = this.#accident === 'liar' ? 1 : 2
    const lost = this.#accident === 'validator' ? [first] : nodes.slice(0, this.#dice.whole(fewest, fewest + 1))
    if (this.#accident === 'liar') this.#liar = nodes.at(-1)
    // Half of the accidents happen at the moment when an epoch is final at a lost node, perhaps at no other.
    const { height } = first
    const until = this.#dice.whole(0, 1) === 0 ? time.now : time.now + 2000
    while (first.height === height && observer.violation === undefined && time.now < until) await this.#pass(0.5)
    this.#lost = lost
    for (const node of nodes) if (lost.includes(node) || this.#dice.whole(0, 1) === 0) node.crash()
  }

  #disturb(): void {
    const node = this.#dice.pick(this.#world.nodes)!
    const isLost = this.#lost.includes(node)
    const what = this.#dice.whole(0, 11)
    if (what === 10) this.#cutOff(this.#world.nodes.filter(() => this.#dice.chance(0.5)))
    else if (what === 11) this.#world.network.mend()
    else if (node.life === undefined) {
      if (!isLost || what < 4) node.start()
    } else if (what === 0 || (isLost && what < 4)) node.crash()
    else if (what === 1) node.armed = this.#dice.whole(1, 8)
    else if (!isLost && what === 2) this.#lose(node)
    else if (!isLost) this.#ask(node)
  }

  /** Another operator is lost while the recovery is under way. */
  #lose(node: MeshNode): void {
    if (this.#accident !== 'operators' || this.#remaining.length === 1 || this.#dice.whole(0, 2) > 0) return
    node.crash()
    this.#lost.push(node)
  }

  /** Its operator runs `kairos chain recover`. */
  #ask(node: MeshNode): void {
    const { life } = node
    if (!hasOperators(this.#accident) || life === undefined) return
    const gone = this.#lost.map(({ identity }) => identity.cell)
    const without = life.application.state.operators.map(({ cell }) => cell).filter((cell) => gone.includes(cell))
    if (without.length > 0) void life.recovering!.recoverer.request({ without, accept: [], isWithdrawn: false })
  }

  /** @returns whether the remaining nodes have recovered the chain and decide epochs again */
  async #heal(): Promise<boolean> {
    const { time } = this.#world
    const isGoingOn = (node: MeshNode): boolean => {
      const { recovery, height, validators } = node.state
      const isWithoutLost = validators.every(({ key }) =>
        this.#remaining.some((one) => equalBytes(one.identity.key, key)),
      )
      return recovery !== undefined && isWithoutLost && height >= recovery.height + 3
    }
    for (
      const end = time.now + HEAL_MS;
      time.now < end && this.#observer.violation === undefined;
      await this.#pass(500)
    ) {
      if (this.#remaining.every(isGoingOn)) return true
      for (const node of this.#remaining) {
        node.armed = 0
        this.#moveChainAway(node)
        node.start()
        this.#ask(node)
      }
    }
    this.#observer.report('a recovered chain goes on', this.#remaining.map((node) => node.describe()).join('; '))
    return false
  }

  /** A node that went on with returning validators beyond the recovery cannot follow it. Its operator does as it is told. */
  #moveChainAway(node: MeshNode): void {
    const [recovery] = this.#remaining.flatMap((one) => recoveriesOf(this.#world, one))
    if (recovery === undefined || node.state.recovery !== undefined || node.height < recovery.certificate.height) return
    node.crash()
    node.disk.image.chain.length = 0
  }

  /** The lost nodes return. None follows by itself; their operators then supply the checkpoint. */
  async #judge(): Promise<Omit<RecoveryOutcome, 'violation'>> {
    const world = this.#world
    const recovery = recoveriesOf(world, this.#remaining[0]!).at(-1)!
    const { height, value } = recovery.certificate
    const follows = (node: MeshNode): boolean =>
      equalBytes(node.disk.image.chain[height - 1]?.value ?? new Uint8Array(), value)
    for (const node of this.#lost) node.start()
    await this.#pass(1000)
    const isSigner = ({ identity }: MeshNode) =>
      recovery.statement.state.validators.some(({ key }) => equalBytes(key, identity.key))
    for (const node of this.#lost) {
      if (follows(node) && !isSigner(node)) this.#observer.report('nobody follows unasked', node.describe())
      void node.life?.recovering!.recoverer.trust({ height, cid: value })
    }
    await this.#pass(1000)
    this.#observer.checkFollowers(world.nodes.filter(follows))
    const isForgetful = this.#accident === 'restore'
    const hasAbandoned = !isForgetful && this.#observer.checkStatement(recovery, this.#remaining, world.genesis)
    return { hasAbandoned, returned: this.#lost.filter(follows).length }
  }

  #cells(): Cells {
    const isSeveral = hasOperators(this.#accident)
    const keysOf = (nodes: readonly MeshNode[]) => inOrder(nodes.map(({ identity }) => identity.key))
    const matesOf = (node: MeshNode): MeshNode[] =>
      isSeveral ? [node] : this.#lost.includes(node) ? this.#lost : this.#remaining
    const generationOf = (node: MeshNode): number =>
      this.#accident === 'restore' && this.#lost.length > 0 && !this.#lost.includes(node) ? 1 : 0
    return {
      cellOf: ({ identity }) => (isSeveral ? identity.cell : CELL),
      entry: (node) => {
        const mates = matesOf(node)
        return { generation: generationOf(node), members: keysOf(mates), validators: keysOf(mates.slice(0, 1)) }
      },
      isDue: (node, { validators, operators }) => {
        if (isSeveral || this.#lost.includes(node)) return false
        const isGone = this.#lost.some(({ identity }) => equalBytes(identity.key, validators[0]!.key))
        return isGone || generationOf(node) > (operators[0]!.generation ?? 0)
      },
      tell: (node, standing) => (node === this.#liar ? falseStatus(node, standing) : standing),
      isMate: (node, key) => matesOf(node).some(({ identity }) => equalBytes(identity.key, key)),
    }
  }

  async #pass(ms: number): Promise<void> {
    const { time } = this.#world
    const until = time.now + ms
    time.later(ms, () => undefined)
    do await new Promise((resolve) => process.nextTick(resolve))
    while (time.step(until))
  }
}

/** One operator with three members, of which the first votes. */
function oneCell(genesis: MeshState, { identities }: Keys): MeshState {
  const members = inOrder(identities.slice(0, -1).map(({ key }) => key))
  const operators = [{ ...genesis.operators[0]!, members, validators: [identities[0]!.key] }]
  const validators = powersOf(operators)
  return { ...genesis, operators, validators, nextValidators: validators }
}
