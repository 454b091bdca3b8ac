import {
  certificateCodec,
  DOMAIN,
  EpochApplication,
  NO_RECOVERY,
  openBlock,
  proposerOf,
  stateCodec,
} from '../../../consensus/chain/index.ts'
import type { Participant } from '../../../consensus/chain/participation/participant.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { BftDriver, type Wal } from '../../../consensus/bft/index.ts'
import { decodeMessage } from '../../../wasm/bft/messages.ts'
import { startParticipant } from '../../helpers/chain/participant.ts'
import type { OpenDisk } from './disk.ts'
import { eventsOf, transportOf, watched } from './life-ports.ts'
import type { MeshNode } from './node.ts'
import { Recovering } from './recovering.ts'
import { Reporting } from './reporting.ts'
import { SyncWire } from './sync-wire.ts'
import type { World } from './world.ts'

const NEVER = new Promise<never>(() => {})

/** One life of a node: what is left of it after a crash has no effect on anything. */
export interface Life {
  isAlive: boolean
  readonly disk: OpenDisk
  readonly application: EpochApplication
  readonly reporting: Reporting
  readonly participant: Participant
  sync: SyncWire
  /** It is absent while the state machine keeps the engine stopped. */
  mesh: BftDriver | undefined
  /** The last messages that found no engine. They arrive late, so that a short schedule does not wait for their repetition. */
  readonly late: ((mesh: BftDriver) => void)[]
  readonly fail: (cause: unknown) => void
  readonly recovering: Recovering | undefined
  /** contradictions that this process has seen, by validator's number */
  readonly accused: Set<number>
  failedAt: number | undefined
}

/** A process begins on what its node's disk has. */
export function begin(world: World, node: MeshNode): Life {
  const life = { isAlive: true, accused: new Set<number>(), late: [], failedAt: undefined } as unknown as {
    -readonly [K in keyof Life]: Life[K]
  }
  life.disk = node.disk.open({
    after: (ms, run) => void node.after(life, ms, run),
    flushMs: () => 0.2 + node.dice.exponential(world.profile.flushMs) * node.flushFactor,
    step: () => node.step(life),
    failed: () => {
      life.failedAt ??= world.time.now
      world.trace.note('fsync fails', world.time.now, node.id)
    },
  })
  life.application = applicationOf(world, node, life)
  life.reporting = new Reporting(world, node, life)
  life.application.hearClocks = life.reporting.hearClocks
  life.fail = (cause) => life.isAlive && world.observer.fatal(node, life.failedAt !== undefined, cause)
  for (const named of node.disk.image.reports.values())
    for (const bytes of named.values()) life.application.reports.restore(bytes)
  if (world.cells !== undefined) life.recovering = new Recovering(world, node, life)
  life.participant = connectMachine(world, node, life)
  life.sync = new SyncWire(world, node, life)
  life.sync.start()
  return life
}

/** Connects the product's state machine as `node/mesh/chain/participation.ts` does. */
function connectMachine(world: World, node: MeshNode, life: Life): Participant {
  const { application, disk, recovering } = life
  const { key, cell } = node.identity
  const facts = {
    self: { key, cell: world.cells?.cellOf(node) ?? cell },
    knowsPeers: true,
    get chain() {
      return application.state
    },
    // A faulty node does not stop when it sees the votes of its twin.
    get logHeight() {
      return node.isHonest ? node.disk.image.height : application.height + 1
    },
    get memory() {
      return recovering?.recoverer.memory ?? NO_RECOVERY
    },
    get ownRecovery() {
      return world.cells?.isDue(node, application.state) ? ('due' as const) : undefined
    },
    get nowMs() {
      return node.elapsed
    },
  }
  return startParticipant(facts, {
    clock: { after: (ms, run) => node.after(life, ms, run) },
    async startEngine() {
      await application.nameAnew(key, async (body) => world.keys.sign(node.identity, DOMAIN.extension, body))
      if (!life.isAlive) return NEVER
      life.mesh = meshOf(world, node, life)
      for (const deliver of life.late.splice(0)) deliver(life.mesh)
    },
    async stopEngine() {
      await life.mesh?.stop()
      life.mesh = undefined
    },
    async commit(epochs, isEngineRunning) {
      if (!isEngineRunning) return application.commitAll(epochs)
      for (const { block, certificate } of epochs) await life.mesh!.synced(block, certificate)
    },
    moveLog: (height) => disk.append(height, [], []),
    renewRequest: (height) => recovering!.recoverer.renew(height),
    wake: () => life.sync.wake(),
    onStep: (from, _facts, _event, { state: to }) =>
      from.duty !== to.duty && world.trace.note(to.duty, world.time.now, node.id),
    onFatal: life.fail,
  })
}

function applicationOf(world: World, node: MeshNode, life: Life): EpochApplication {
  const { genesis, keys, observer, mutant } = world
  const last = node.disk.image.chain.at(-1)
  const isMutant = node.isHonest && mutant !== undefined
  let before = last === undefined ? genesis : stateCodec.decode(last.state)
  return new EpochApplication({
    state: before,
    certificate: last === undefined ? null : certificateCodec.decode(last.certificate),
    ports: (isMutant ? mutant.ports?.(keys.ports) : undefined) ?? keys.ports,
    store: life.disk.store,
    fetchReports: (epoch, missing, signal) => life.reporting.fetch(epoch, missing, signal),
    now: () => node.now,
    onFinal: ({ certificate }, state) => {
      observer.final(
        node,
        state.recovery?.height === state.height ? life.recovering!.before! : before,
        state,
        certificate,
      )
      before = state
      life.reporting.enter()
      life.participant.refresh()
    },
  })
}

function meshOf(world: World, node: MeshNode, life: Life): BftDriver {
  const { keys, mutant } = world
  const mutated = node.isHonest ? mutant : undefined
  let named: readonly Uint8Array[] = []
  const wal: Wal = {
    read: (height) => (life.isAlive ? life.disk.read(height) : NEVER),
    append: (height, records) => {
      const reports = named
      named = []
      return life.disk.append(height, records, reports)
    },
  }
  const application = watched(world, node, life, (reports) => (named = reports))
  return BftDriver.start({
    mesh: keys.mesh,
    seed: node.identity.seed,
    key: node.identity.key,
    loadEngine: async () => mutated?.engine?.(keys.bft) ?? keys.bft,
    decode: decodeMessage,
    proposerOf,
    matches: ({ value, bytes }) => {
      const block = openBlock(bytes)
      return typeof block !== 'string' && equalBytes(block.value, value)
    },
    pace: () => life.application.state.policy,
    wal: mutated?.wal?.(wal) ?? wal,
    application: mutated?.application?.(application) ?? application,
    transport: transportOf(world, node, life),
    clock: {
      now: () => node.elapsed,
      after: (ms, run) => node.after(life, ms, run),
    },
    events: eventsOf(world, node, life),
  })
}
