import { setImmediate as settled } from 'node:timers/promises'
import {
  configurationOf,
  initialState,
  nextGeneration,
  revocations,
  root,
  withWholeLog,
  type State,
} from '../../../consensus/cell-state/index.ts'
import type { CreateEngine } from '../../../consensus/raft/index.ts'
import { currentMembers } from '../../../node/mesh/cell/members/membership-queries.ts'
import { generationHeads, readRival, successorOf } from '../../../node/mesh/cell/members/succession.ts'
import { loadRaft } from '../../../wasm/raft/load.ts'
import { Dice } from '../dice.ts'
import { Network } from '../network.ts'
import { VirtualTime } from '../time.ts'
import { emptyStores, Host, keyOf, TABLE, writes, type World } from './host.ts'

export const RECOVERY_MUTANTS = ['committed-only', 'ignores-ids', 'believes-anybody'] as const

export interface RecoveryOptions {
  readonly seed: number
  /** When the lost members return, counted from the recovery; before it if negative. The seed decides unless told. */
  readonly returnMs?: number
  readonly mutant?: string | undefined
}

export interface RecoveryOutcome {
  readonly violation: { readonly invariant: string; readonly detail: string } | undefined
  /** Writes that the old generation acknowledged after the recovery: it had formed a second cell. */
  readonly secondCellWrites: number
  /** Writes that the survivor had in its log without knowing that they were committed. */
  readonly unconfirmed: number
}

const LOSS_TO_RECOVERY_MS = 2500
const LONGEST_WAIT_MS = 120_000
const OLD = 'generation 0'
let engines: Promise<CreateEngine> | undefined

/**
 * A cell of two, three or five loses its majority while clients write. A survivor recovers, the lost members return at
 * some moment, stop when they learn of it, and rejoin.
 */
export async function simulateRecovery(options: RecoveryOptions): Promise<RecoveryOutcome> {
  return new Schedule(options, await (engines ??= loadRaft())).run()
}

class Schedule implements World {
  readonly time = new VirtualTime()
  readonly snapshots = new Map<string, State>()
  readonly dice: Dice
  readonly network: Network
  readonly createEngine: CreateEngine
  readonly hosts: Host[]
  readonly ignoresIds: boolean
  readonly #options: RecoveryOptions
  readonly #hasOtherOperators: boolean
  /** The generation that the chain names. */
  #accepted = 0
  /** The generation that was started last. */
  #current = OLD
  /** By generation: the keys that it must hold in the end, and all that it may hold. */
  readonly #required = new Map([[OLD, new Set<string>()]])
  readonly #allowed = new Map([[OLD, new Set<string>()]])
  readonly #roots = new Map<string, string>()
  readonly #lost = new Set<Host>()
  readonly #joinedAt = new Map<Host, number>()
  #count = 0
  #isCalm = false
  #violation: RecoveryOutcome['violation']
  #secondCellWrites = 0
  #unconfirmed = 0

  constructor(options: RecoveryOptions, createEngine: CreateEngine) {
    this.#options = options
    this.createEngine = createEngine
    this.dice = new Dice(options.seed)
    const weather = { loss: this.dice.between(0, 0.1), duplication: 0.1, delayMs: this.dice.between(5, 40) }
    this.network = new Network(this.time, this.dice.fork(), weather)
    this.hosts = Array.from({ length: this.dice.pick([2, 3, 3, 5])! }, (_, at) => new Host(this, at))
    this.ignoresIds = options.mutant === 'ignores-ids'
    this.#hasOtherOperators = this.dice.chance(0.4)
  }

  readonly report = (invariant: string, detail: string): void => void (this.#violation ??= { invariant, detail })

  readonly applied = (host: Host, { applied, tree }: State): void => {
    const [place, hash] = [`${host.stores!.generation} at ${applied.index}`, root(tree).toString()]
    if ((this.#roots.get(place) ?? hash) !== hash) this.report('one state at each index of a generation', place)
    this.#roots.set(place, hash)
  }

  async run(): Promise<RecoveryOutcome> {
    await this.#found()
    this.#every(60, () => this.#write())
    this.#every(700, () => this.#exchangeStatus())
    this.#every(1500, () => this.#crash())
    await this.#pass(this.dice.between(100, 1500))
    this.#loseMajority()
    await this.#pass(LOSS_TO_RECOVERY_MS + 6000)
    this.#isCalm = true
    await this.#until('all members end as voters of the last generation', () => this.#isWhole())
    this.#checkWrites()
    for (const host of this.hosts) host.stop()
    return { violation: this.#violation, secondCellWrites: this.#secondCellWrites, unconfirmed: this.#unconfirmed }
  }

  async #found(): Promise<void> {
    const founder = this.hosts[0]!
    founder.stores = emptyStores(OLD, 1)
    founder.start()
    await this.#until('the founder leads', () => founder.cell?.status.role === 'leader')
    void founder.submit({ type: 'member-join', peerId: founder.peerId, incarnation: this.#random() })
    await this.#until('the founder joins', () => currentMembers(founder.state.tree).length === 1)
    this.#every(400, () => this.hosts.forEach((host) => this.#tend(host)))
    await this.#until('the cell grows', () => this.#isWhole())
  }

  #loseMajority(): void {
    const { dice, hosts, time, network } = this
    const [survivor, ...others] = hosts
      .map((host) => ({ host, order: dice.next() }))
      .sort((a, b) => a.order - b.order)
      .map(({ host }) => host)
    const lost = others.slice(0, Math.ceil(hosts.length / 2))
    // Members that are only cut off go on as a cell of their own, if they are a majority.
    const isCutOff = dice.chance(0.5)
    for (const host of lost) {
      if (!isCutOff) this.#keepOff(host)
      for (const other of hosts.filter((one) => isCutOff && !lost.includes(one))) {
        network.cut(host.number, other.number)
        network.cut(other.number, host.number)
      }
    }
    const { returnMs = dice.between(-LOSS_TO_RECOVERY_MS, 5000) } = this.#options
    time.after(LOSS_TO_RECOVERY_MS + returnMs, () => {
      network.mend()
      for (const host of lost) this.#lost.delete(host)
    })
    time.after(dice.between(0, LOSS_TO_RECOVERY_MS), () => this.#keepOff(survivor!))
    time.after(LOSS_TO_RECOVERY_MS, () => this.#recover(survivor!))
    if (this.#hasOtherOperators) time.after(LOSS_TO_RECOVERY_MS + dice.between(0, 5000), () => (this.#accepted = 1))
    // Somebody also recovers on another old member, which has not heard of the first recovery.
    else if (dice.chance(0.3)) time.after(LOSS_TO_RECOVERY_MS + dice.between(1, 2000), () => this.#recover(others[0]!))
  }

  #keepOff(host: Host): void {
    host.stop()
    this.#lost.add(host)
  }

  /** What `kairos cell recover` does. */
  #recover(host: Host): void {
    if (host.stores?.generation !== OLD || host.stores.isSuperseded) return
    host.stop()
    const { snapshot, entries, hardState } = host.stores.log
    const base = this.snapshots.get(keyOf(snapshot.root)) ?? initialState()
    const commands = entries.flatMap(({ index, data }) => {
      const read = TABLE.read(data)
      return 'command' in read ? [{ ...(read.command as { type: string; key?: string; peerId?: string }), index }] : []
    })
    const logged = commands.filter(({ type }) => type === 'write' || type === 'certificate-revoke')
    const had = [...keysIn(base), ...keysIn(host.state), ...logged.map(({ key, peerId }) => (key ?? peerId)!)]
    this.#unconfirmed += logged.filter(({ index }) => index > hardState.commit).length
    const kept = entries.filter(({ index }) => this.#options.mutant !== 'committed-only' || index <= hardState.commit)
    const start = { by: host.peerId, time: Math.round(this.time.now), id: this.#random(), incarnation: this.#random() }
    const state = nextGeneration(withWholeLog(base, kept, TABLE), { ...start, cause: 'recover' })
    const [{ index, term }, configuration, hash] = [state.applied, configurationOf(state.tree), root(state.tree).bytes]
    this.snapshots.set(keyOf(hash), state)
    this.#current = `generation 1 of host ${host.number}`
    this.#required.set(this.#current, new Set(had))
    this.#allowed.set(this.#current, new Set(had))
    host.stores = emptyStores(this.#current, configuration.voters[0]!)
    host.stores.log = {
      hardState: { term, vote: 0, commit: index },
      snapshot: { index, term, configuration, root: hash },
      entries: [],
    }
    this.#lost.delete(host)
    host.start()
  }

  /** The operator and the leader's duties: start, `cell rejoin`, join and promote. */
  #tend(host: Host): void {
    if (this.#lost.has(host)) return
    const isStuck = host.isUp && host.state.applied.index === 0 && this.time.now > this.#joinedAt.get(host)! + 10_000
    if (isStuck || (host.stores?.isSuperseded === true && this.dice.chance(0.3))) {
      host.stop()
      host.stores = undefined
    }
    if (host.stores === undefined) void this.#join(host)
    host.start()
    if (host.cell?.status.role !== 'leader') return
    for (const { id, status } of currentMembers(host.state.tree))
      if (status === 'joining' && host.cell.configuration.voters.includes(id))
        void host.submit({ type: 'member-promoted', raftId: id })
  }

  /** Through any node that it reaches, of whatever generation. */
  async #join(host: Host): Promise<void> {
    const asked = this.dice.pick(
      this.hosts.filter(({ cell, number }) => cell && this.network.open(host.number, number)),
    )
    if (asked === undefined || this.#joinedAt.get(host) === Infinity) return
    this.#joinedAt.set(host, Infinity)
    const { generation } = asked.stores!
    const result = await asked.submit({ type: 'member-join', peerId: host.peerId, incarnation: this.#random() })
    this.#joinedAt.set(host, this.time.now)
    if (result?.ok === true) host.stores = emptyStores(generation, result.raftId!)
  }

  #exchangeStatus(): void {
    const operators = [{ cell: 'own', members: [], generation: this.#accepted }]
    const isAlone = !this.#hasOtherOperators || this.#options.mutant === 'believes-anybody'
    if (!isAlone) operators.push({ cell: 'other', members: [], generation: 0 })
    for (const host of this.hosts) {
      if (!host.isUp || host.state.applied.index === 0 || this.dice.chance(0.5)) continue
      const { tree } = host.state
      // A lone operator keeps the generation that it has started last, as soon as a member reports that rival.
      const yields =
        isAlone &&
        this.hosts
          .filter(
            (peer) =>
              peer.isUp && peer.stores!.generation === this.#current && this.network.open(peer.number, host.number),
          )
          .some(({ state }) => state.applied.index > 0 && readRival(generationHeads(state.tree, true), tree))
      if (!yields && successorOf({ cell: 'own', tree, operators, isLeader: false }) === undefined) continue
      if (host.stores!.generation === this.#current) this.report('the last generation never stops', host.peerId)
      if (this.#hasOtherOperators && this.#accepted === 0) this.report('nobody stops before the motion', host.peerId)
      host.stores!.isSuperseded = true
      host.stop()
    }
  }

  #write(): void {
    const host = this.dice.pick(this.hosts.filter(({ cell }) => cell !== undefined))
    if (host === undefined || this.#isCalm) return
    const { generation } = host.stores!
    const key = `12D3KooW${(this.#count++).toString(9).replaceAll('0', '9')}`.padEnd(52, 'y')
    const revocation = { type: 'certificate-revoke', peerId: key, by: host.peerId, reason: '' }
    this.#allowed.get(generation)!.add(key)
    const isLate = generation === OLD && this.#current !== OLD
    void host.submit(this.dice.chance(0.2) ? revocation : { type: 'write', key }).then((result) => {
      if (result?.ok !== true) return
      this.#required.get(generation)!.add(key)
      if (isLate) this.#secondCellWrites += 1
    })
  }

  #crash(): void {
    if (!this.#isCalm) this.dice.pick(this.hosts)!.stop()
  }

  #isWhole(): boolean {
    const { applied } = this.hosts[0]!.state
    return this.hosts.every(
      ({ stores, state, cell }) =>
        stores?.generation === this.#current &&
        cell !== undefined &&
        cell.status.leader !== 0 &&
        cell.status.lastIndex === applied.index &&
        state.applied.index === applied.index &&
        currentMembers(state.tree).filter(({ status }) => status === 'voter').length === this.hosts.length,
    )
  }

  #checkWrites(): void {
    if (this.#current === OLD) this.report('the cell was recovered', 'no generation was started')
    const held = new Set(keysIn(this.hosts[0]!.state))
    const [lost] = this.#required.get(this.#current)!.difference(held)
    if (lost !== undefined) this.report('nothing is lost that the survivor had or that was acknowledged since', lost)
    const [foreign] = held.difference(this.#allowed.get(this.#current)!)
    if (foreign !== undefined) this.report('nothing of another generation gets in', foreign)
  }

  #random(): Uint8Array {
    return Uint8Array.from({ length: 16 }, () => this.dice.whole(0, 255))
  }

  #every(meanMs: number, run: () => void): void {
    this.time.after(this.dice.between(0.5, 1.5) * meanMs, () => {
      run()
      this.#every(meanMs, run)
    })
  }

  async #pass(ms: number): Promise<void> {
    const end = this.time.now + ms
    while (this.#violation === undefined && this.time.step(end)) await settled()
  }

  async #until(invariant: string, holds: () => boolean): Promise<void> {
    const end = this.time.now + LONGEST_WAIT_MS
    while (this.#violation === undefined && !holds()) {
      if (this.time.now > end) this.report(invariant, 'not within two virtual minutes')
      await settled()
      await this.#pass(100)
    }
  }
}

function keysIn({ tree }: State): string[] {
  return [...writes.keys(tree), ...revocations(tree).map(({ peerId }) => peerId)]
}
