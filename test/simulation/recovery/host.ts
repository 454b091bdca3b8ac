import { z } from 'zod'
import {
  applyEntries,
  configurationOf,
  CORE_COMMANDS,
  createCommandTable,
  defineCommand,
  defineFeatureMap,
  initialState,
  root,
  type Result,
  type State,
} from '../../../consensus/cell-state/index.ts'
import { Cell, type CreateEngine, type SnapshotMeta, type StateMachine } from '../../../consensus/raft/index.ts'
import type { Log, LogStart, LogWrite } from '../../../consensus/raft/ports.ts'
import { addressees, desiredMembers, leastId } from '../../../node/mesh/cell/members/membership-queries.ts'
import type { Dice } from '../dice.ts'
import type { Network } from '../network.ts'
import type { VirtualTime } from '../time.ts'

export const writes = defineFeatureMap('writes', z.boolean(), { maxKeys: 100_000, maxBytes: 1 << 24 })
const write = defineCommand({
  type: 'write',
  since: 5,
  schema: { key: z.string() },
  grows: 1,
  apply: (draft, { key }) => writes.set(draft, key, true),
})
export const TABLE = createCommandTable([...CORE_COMMANDS, write])

const TIMEOUT_MS = 1500
const NOBODY = { voters: [], learners: [], votersOutgoing: [], learnersNext: [] }

export interface World {
  readonly time: VirtualTime
  readonly network: Network
  readonly dice: Dice
  readonly createEngine: CreateEngine
  readonly hosts: Host[]
  /** Snapshots by their roots: fetching blocks is not simulated. */
  readonly snapshots: Map<string, State>
  /** A planted defect: messages are taken whatever Raft id they are for. */
  readonly ignoresIds: boolean
  applied(host: Host, state: State): void
  report(invariant: string, detail: string): void
}

/** The directory `cell`. The state machine is not kept: every start rebuilds it from the snapshot and the log. */
export interface Stores {
  /** Known only to the simulation: which generation gave out the Raft id. */
  readonly generation: string
  readonly raftId: number
  log: LogStart
  isSuperseded: boolean
}

export function emptyStores(generation: string, raftId: number): Stores {
  const snapshot = { index: 0, term: 0, configuration: NOBODY, root: new Uint8Array() }
  const log = { hardState: { term: 0, vote: 0, commit: 0 }, snapshot, entries: [] }
  return { generation, raftId, log, isSuperseded: false }
}

export const keyOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

/** One machine with the product's Raft driver, state machine and rules for Raft ids. */
export class Host {
  readonly number: number
  readonly peerId: string
  stores: Stores | undefined
  state = initialState()
  cell: Cell | undefined
  isUp = false
  #life = 0
  #sequence = 0
  readonly #learned = new Map<number, Host>()
  readonly #world: World

  constructor(world: World, number: number) {
    this.#world = world
    this.number = number
    this.peerId = `12D3KooWhost${number + 1}`.padEnd(52, 'x')
  }

  start(): void {
    const { stores } = this
    if (this.isUp || stores === undefined || stores.isSuperseded) return
    const { time, dice, createEngine, report } = this.#world
    this.isUp = true
    this.state = initialState()
    this.#learned.clear()
    const life = this.#life
    const after = (ms: number, run: () => void) => time.after(ms, () => life === this.#life && run())
    const failed = (cause: unknown) => life === this.#life && report('a member never fails', String(cause))
    Cell.start({
      id: stores.raftId,
      log: this.#log(stores, after),
      machine: this.#machine(life),
      transport: { send: (to, bytes, snapshot) => this.#send(stores, to, bytes, snapshot) },
      clock: { now: () => time.now, after },
      loadEngine: async () => createEngine,
      seed: dice.whole(0, 2 ** 32 - 1),
      nonce: Buffer.from(`host ${this.number} life ${life}`),
      desired: () => desiredMembers(this.state.tree, this.cell?.configuration),
      events: { onTrap: failed, onFatal: failed },
      options: { snapshotEvery: 40, keepEntries: 10, retryMs: 500 },
    }).then((cell) => void (life === this.#life ? (this.cell = cell) : cell.stop()), failed)
  }

  /** As a power cut: the write that is under way is lost. */
  stop(): void {
    this.#life += 1
    this.isUp = false
    void this.cell?.stop()
    this.cell = undefined
  }

  /** @returns undefined if no answer came */
  async submit(request: { type: string } & Record<string, unknown>): Promise<Result | undefined> {
    const session = { client: `h${this.number}l${this.#life}`, opened: 0, sequence: ++this.#sequence }
    const id = `${session.client}.${session.sequence}`
    const head = { v: TABLE.versionOf(request.type), id, session, time: Math.round(this.#world.time.now) }
    const proposed = this.cell?.propose(id, TABLE.codec.encode({ ...request, ...head } as never), TIMEOUT_MS)
    return (await proposed?.catch(() => undefined))?.result as Result | undefined
  }

  #log(stores: Stores, after: (ms: number, run: () => void) => unknown): Log {
    const append = (change: LogWrite) =>
      new Promise<void>((resolve) => {
        after(0.2 + this.#world.dice.exponential(5), () => {
          stores.log = appended(stores.log, change)
          resolve()
        })
      })
    return { read: async () => stores.log, append }
  }

  #machine(life: number): StateMachine {
    const { snapshots, applied } = this.#world
    let state = initialState()
    const take = (next: State): void => {
      state = next
      if (life !== this.#life) return
      this.state = next
      applied(this, next)
    }
    return {
      get applied() {
        return state.applied.index
      },
      get configuration() {
        return configurationOf(state.tree)
      },
      async apply(entries, configured) {
        const batch = applyEntries(state, entries, configured, TABLE)
        if (batch.halt !== undefined) throw new Error(batch.halt)
        take(batch.state)
        return batch.applied
      },
      async snapshot() {
        snapshots.set(keyOf(root(state.tree).bytes), state)
        return { index: state.applied.index, root: root(state.tree).bytes }
      },
      install: async (meta) => take(snapshots.get(keyOf(meta.root))!),
    }
  }

  #send(stores: Stores, to: number, bytes: Uint8Array, snapshot: SnapshotMeta | undefined): void {
    const { hosts, network, time } = this.#world
    const { tree } = this.state
    const peerId = addressees(tree, configurationOf(tree)).find(({ id }) => id === to)?.peerId
    const target = hosts.find((host) => host.peerId === peerId) ?? this.#learned.get(to)
    if (target !== undefined)
      network.send(this.number, target.number, () => target.#receive(this, stores, to, { bytes, snapshot }))
    const { cell } = this
    if (snapshot !== undefined) time.after(300, () => cell === this.cell && cell?.snapshotSent(to, true))
  }

  /** The rule of protocols/raft/spec.md, "Ids". */
  #receive(sender: Host, sent: Stores, to: number, message: { bytes: Uint8Array; snapshot: SnapshotMeta | undefined }) {
    const { stores, cell, state } = this
    if (stores === undefined || cell === undefined) return
    const isForOther =
      to !== stores.raftId || sent.raftId < leastId(state.tree, configurationOf(state.tree), sender.peerId)
    if (isForOther && !this.#world.ignoresIds) return
    if (sent.generation !== stores.generation)
      return this.#world.report('generations exchange no Raft messages', `${sent.generation} to ${stores.generation}`)
    this.#learned.set(sent.raftId, sender)
    void cell.receive([{ from: sent.raftId, ...message }])
  }
}

function appended(log: LogStart, { snapshot = log.snapshot, hardState = log.hardState, entries }: LogWrite): LogStart {
  const follows =
    snapshot === log.snapshot || log.entries.some((e) => e.index === snapshot.index && e.term === snapshot.term)
  const end = entries[0]?.index ?? Infinity
  const kept = follows ? log.entries.filter(({ index }) => index > snapshot.index && index < end) : []
  const commit = Math.max(hardState.commit, snapshot.index)
  return { snapshot, hardState: { ...hardState, commit }, entries: [...kept, ...entries] }
}
