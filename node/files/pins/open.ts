import type { Libp2p, PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import { sleeps } from '../../../consensus/cell-state/index.ts'
import { askPins, createPinsHandler } from '../../../protocols/pins/index.ts'
import { query } from '../../../protocols/query/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import type { Handler } from '../../../protocols/shared/serve.ts'
import type { Verdict } from '../../../protocols/shared/verdict.ts'
import { certifiedName, currentMembers, type CellState } from '../../mesh/cell/index.ts'
import type { Config } from '../../base/config/schema.ts'
import type { Content, GcRow } from '../content/index.ts'
import type { Scheduler } from '../../base/host/scheduler.ts'
import { isOfCell, peerIdNamed, type Membership, type PeerNode } from '../../mesh/membership/index.ts'
import type { PinOperations } from './types.ts'
import type { PinDocument, PinOptions, PinStatusDocument, PinSummary } from './schemas.ts'
import type { Service } from '../../base/host/service.ts'
import type { Database } from '../../base/storage/database.ts'
import type { NodeLog } from '../../base/telemetry/log.ts'
import type { WallClock } from '../../base/host/wall-clock.ts'
import { ownWork } from '../../base/http/caller.ts'
import { OwnPins } from './standalone-pins.ts'
import { createAudit, type AuditResult } from './audit/index.ts'
import { DeferredPins } from './add/deferred.ts'
import { boundedAsk } from './bounded-ask.ts'
import { Removals } from './claims/removals.ts'
import { askDrained, createCopiesHandler, hashAt, type CopyCheckInit } from './copies/copy-check.ts'
import type { Census } from './copies/census.ts'
import { CopyGuard } from './copies/guard.ts'
import type { Drain } from './drain.ts'
import { Handovers } from './handovers.ts'
import { askingFullNodes, LightClientPins } from './remote-pins.ts'
import { claims } from './holders.ts'
import type { PinHealth } from './health.ts'
import type { PinsetIndex } from './pinset-index.ts'
import type { PinVersions } from './optional.ts'
import type { PinMesh } from './ports.ts'
import type { Recovering } from './reconciler.ts'
import { NodePins, type PinEvent } from './service.ts'
import type { Tracked } from './tracker/index.ts'
import { HiddenPins, type HiddenCounts } from './hidden-pins.ts'

/** A quarter of the commands that a node may have in flight. */
const MAX_BULK_ADDS = 64

const recovered = z.object({ recovered: z.int().min(0) })
const withCounts = z.object({
  pins: z.object({
    pinned: z.int(),
    underWay: z.int(),
    failed: z.int(),
    memory: z.int().exactOptional(),
    isChecking: z.literal(true).exactOptional(),
  }),
})

export interface PinsInit {
  libp2p: Libp2p
  /** A light node asks its cell through this. */
  node: PeerNode
  membership: Pick<Membership, 'self' | 'member' | 'members' | 'limitOf'>
  /** Undefined on a node that is in no cell. */
  cell: { readonly state: CellState; readonly pinsetIndex: PinsetIndex } | undefined
  content: Content
  database: Pick<Database, 'sublevel'>
  config: Pick<Config, 'pins'>
  clock: WallClock
  scheduler: Scheduler
  log: NodeLog
  onEvent: (event: PinEvent) => void
  onAudit: (result: AuditResult) => void
  onRefused: (peer: PeerId, code: string) => void
  /** A peer's fault, for the score. */
  judge: (peer: PeerId, verdict: Verdict) => void
  versions: () => Promise<PinVersions>
}

/** The pins of a node, in whichever way its role has them. */
export interface PinService extends Service {
  readonly operations: PinOperations
  readonly deferred: DeferredPins
  /** Only on a full node. */
  readonly removals?: Removals
  /** On a full node, bounds the pins that all adds of many files propose at a time. */
  readonly bulkAdds?: Semaphore
  /** How many pins of this node are in each status that is not final. */
  readonly counts: Partial<Record<Tracked['status'], number>>
  summary(): Promise<PinSummary>
  /** On a full node, counts the pins of memory. */
  countHidden?(): Promise<HiddenCounts>
  /** For `doctor`. */
  health(): Promise<PinHealth>
  /** On a full node, asks the holders which copies they have. */
  census?(): Promise<Census>
  /** On a full node, returns those of its damaged pins that it is fetching again from a whole copy. */
  findHealing?(cids: readonly string[]): Promise<string[]>
  /** The peer ids of the members that are likely to get a copy of new content. */
  placement(options: PinOptions): readonly string[]
  /** On a full node, aborts when its own copy is complete. @returns undefined if no copy is under way */
  doneSignal?(cid: string): AbortSignal | undefined
  /** On a full node, asks each holder once about these pins. It leaves out those that this node does not know. */
  statusesOf?(cids: readonly string[], signal: AbortSignal): Promise<PinStatusDocument[]>
  /** On a full node, has its copies moved elsewhere, then leaves. @see drainAndLeave */
  drain?(how: Drain, signal: AbortSignal): AsyncIterable<number>
  /** On a light node, lists the pins that it has asked for, and of which no holder has shown a whole copy. */
  listAwaited?(): AsyncIterable<string>
  /** Collects garbage, but nothing that is to be pinned here. @throws {CodedError} E_NO_QUORUM */
  gc(signal: AbortSignal): AsyncIterable<GcRow>
  /** Makes challenges for the one copy of a pin that another node is to have. */
  beforePin?(root: string, options: PinOptions, signal: AbortSignal): Promise<void>
}

/** A full node agrees with its cell, a light node asks one and keeps its own, a witness keeps its own. */
export function createPins(init: PinsInit): PinService {
  const { content, database, scheduler, membership, clock } = init
  const pins = pinsOfRole(init)
  const [{ start, stop }, store] = [pins, database.sublevel('pin-deferred')]
  const { self } = membership
  const deferred = new DeferredPins({
    pins: pins.operations,
    local: content.local,
    store,
    scheduler,
    self,
    now: clock.now,
  })
  return Object.assign(pins, {
    deferred,
    async start() {
      await start()
      deferred.errands.start()
    },
    async stop() {
      await deferred.errands.stop()
      await stop()
    },
  })
}

type RolePins = Omit<PinService, 'deferred'>

function pinsOfRole(init: PinsInit): RolePins {
  if (init.cell !== undefined) return cellPins(init, init.cell)
  return init.membership.self.role === 'light' ? lightClientPins(init) : ownPins(init)
}

function cellPins(init: PinsInit, { state: cell, pinsetIndex }: NonNullable<PinsInit['cell']>): RolePins {
  const { libp2p, content, database, config, membership } = init
  const { self } = membership
  const log = init.log.forComponent('kairos:pins')
  const mesh = meshOf(init)
  const copyCheck = { libp2p, content, sleeps: (peerId: string) => sleeps(cell.tree, peerId) }
  const audit = createAudit({
    libp2p,
    cell,
    self: self.peerId,
    local: content.local,
    readBlock: (cid) => content.stored(cid),
    store: database.sublevel('pin-audit'),
    isOfCell: (peer) => isOfCell(membership, peer, ['full']),
    log: init.log.forComponent('kairos:audit'),
    now: init.clock.now,
    periodMs: config.pins.audit_period_s * 1000,
    onResult: init.onAudit,
    onRefused: init.onRefused,
    judge: init.judge,
    claims: (cid, peerId, signal) => claims(mesh, { cid, peerId, signal }),
  })
  const removals = new Removals({ store: database.sublevel('pin-removals'), cell, now: init.clock.now })
  const hidden = new HiddenPins(cell, pinsetIndex, content.local)
  const pins = new NodePins({
    removals,
    versions: init.versions,
    clock: init.clock,
    scheduler: init.scheduler,
    cell,
    mesh,
    content,
    local: content.local,
    pinsetIndex,
    proofs: audit,
    guard: guardOf(init, copyCheck),
    askDrained: (...asked) => askDrained(libp2p, ...asked),
    policy: {
      enabled: config.pins.repair,
      rebalance: config.pins.rebalance,
      graceMs: config.pins.repair_grace_s * 1000,
      movesPerMinute: config.pins.repair_moves_per_minute,
    },
    measure: () => content.space(),
    findWriteFault: async () => content.health?.findWriteFault(),
    log,
    onEvent: (event) => void (hidden.hides(event) || init.onEvent(event)),
  })
  return cellPinService(init, { pins, hidden, audit, removals, handlers: handlersOf(init, pins, copyCheck) })
}

function handlersOf(init: PinsInit, pins: NodePins, copyCheck: CopyCheckInit): Handler[] {
  const { libp2p, membership } = init
  const handler = createPinsHandler({
    libp2p,
    isLightClient: (peer) => isOfCell(membership, peer, ['light', 'full']),
    serve: async (op, args, signal, peer) =>
      (await import('./serve-light-clients.ts')).serveLightClient(
        pins,
        op,
        args,
        signal,
        membership.limitOf(peer),
        `${peer}`,
      ),
    judge: init.judge,
    log: init.log.forComponent('kairos:pins'),
  })
  const isDrained = async (cid: string, peer: PeerId, signal: AbortSignal): Promise<boolean> =>
    isOfCell(membership, peer, ['full']) && pins.isDrained(cid, signal)
  return [
    handler,
    createCopiesHandler(copyCheck, isDrained, (peer) => isOfCell(init.membership, peer, ['full', 'light'])),
  ]
}

function guardOf({ content, log }: PinsInit, copyCheck: CopyCheckInit): CopyGuard {
  return new CopyGuard({
    local: content.local,
    hashAt: (...asked) => hashAt(copyCheck, ...asked),
    log: log.forComponent('kairos:pins'),
  })
}

interface CellPins {
  pins: NodePins
  hidden: HiddenPins
  audit: ReturnType<typeof createAudit>
  removals: Removals
  handlers: readonly Handler[]
}

function cellPinService(
  { content, membership }: PinsInit,
  { pins, hidden, audit, removals, handlers }: CellPins,
): RolePins {
  return {
    name: 'pins',
    operations: pins,
    removals,
    bulkAdds: new Semaphore(MAX_BULK_ADDS),
    doneSignal: (cid) => pins.doneSignal(cid),
    statusesOf: (cids, signal) => pins.statusesOf(cids, signal),
    get counts() {
      return pins.counts
    },
    async summary() {
      const [all, { agreed, here }] = [await pins.summary(), await hidden.count()]
      const memory = Math.min(all.pinned, here.pinned)
      const underWay = Math.max(0, all.underWay - here.pinning)
      return {
        ...all,
        agreed: Math.max(0, all.agreed! - agreed),
        pinned: all.pinned - memory,
        underWay,
        ...(memory > 0 && { memory }),
      }
    },
    countHidden: () => hidden.count(),
    health: () => pins.health(),
    census: () => pins.census(),
    findHealing: (cids) => pins.findHealing(cids),
    placement: (options) => pins.placement(options),
    drain: (how, signal) => pins.drain(how, signal),
    async *gc(signal) {
      await pins.known()
      yield* content.repo.gc(signal)
    },
    async beforePin(root, options, signal) {
      const placed = pins.placement(options)
      if (placed.length === 1 && placed[0] !== membership.self.peerId) await audit.precompute(root, signal)
    },
    async start() {
      content.local.guardGc(() => pins.caughtUp())
      await audit.start()
      await pins.start()
      hidden.load()
      for (const handler of handlers) await handler.start()
    },
    async stop() {
      for (const handler of handlers) await handler.stop()
      await pins.stop()
      await audit.stop()
    },
  }
}

function lightClientPins(init: PinsInit): RolePins {
  const { libp2p, membership } = init
  const own = ownOf(init)
  const ask = askingFullNodes(init.node)
  const { local } = init.content
  // The status tells which holders sleep.
  const guard = guardOf(init, { libp2p, content: init.content, sleeps: () => false })
  const handovers = new Handovers({
    local,
    resolve: (path, signal) => init.content.resolve(path, ownWork(signal)),
    store: init.database.sublevel('pin-handovers'),
    clock: init.clock,
    guard,
    lookAt: async (cid, signal) =>
      [await ask('get', [cid], signal), await ask('status', [cid], signal)] as [PinDocument, PinStatusDocument],
  })
  local.listExpected(() => handovers.awaited())
  const operations = new LightClientPins({ own, ask, now: init.clock.now, handovers, content: init.content })
  const placement = ({ replicationMax = 3 }: PinOptions): string[] => {
    const full = libp2p.getPeers().filter((peer) => isOfCell(membership, peer, ['full']))
    return full.slice(0, replicationMax < 0 ? full.length : replicationMax).map(String)
  }
  const service = serviceOf(init, own, { operations, placement })
  return Object.assign(service, {
    listAwaited: () => handovers.awaited(),
    health: async () => ({ ...(await own.health()), withheld: guard.withheld }),
    stop() {
      handovers.stop()
      return own.stop()
    },
  })
}

function ownPins(init: PinsInit): RolePins {
  const own = ownOf(init)
  return serviceOf(init, own, { operations: own, placement: () => [] })
}

function ownOf(init: PinsInit): OwnPins {
  const { content, database, onEvent } = init
  const log = init.log.forComponent('kairos:pins')
  return new OwnPins({
    clock: init.clock,
    scheduler: init.scheduler,
    mesh: meshOf(init),
    content,
    local: content.local,
    store: database.sublevel('own-pins'),
    log,
    onEvent,
  })
}

function serviceOf({ content }: PinsInit, own: OwnPins, how: Pick<PinService, 'operations' | 'placement'>): RolePins {
  return {
    name: 'pins',
    ...how,
    gc: (signal) => content.repo.gc(signal),
    summary: () => own.summary(),
    health: () => own.health(),
    get counts() {
      return own.counts
    },
    start: () => own.start(),
    stop: () => own.stop(),
  }
}

function meshOf(init: PinsInit): PinMesh & Recovering {
  const { libp2p, membership, cell } = init
  return {
    self: membership.self.peerId,
    nameOf: (peerId) => membership.member(peerId)?.name ?? ((cell && certifiedName(cell.state.tree, peerId)) || peerId),
    peerIdOf: (member) => peerIdOf(init, member),
    isConnected: (peerId) => libp2p.getConnections(peerIdFromString(peerId)).length > 0,
    ask: boundedAsk((peer, params, signal) => query(libp2p, peer, { what: 'pins', params }, { signal })),
    askCopies: (peerId, cids, signal) =>
      askPins(libp2p, peerIdFromString(peerId), { op: 'status', args: [cids] }, signal),
    async askCounts(peerId, signal) {
      let status: unknown
      const request = { what: 'status', params: {} }
      for await (const row of query(libp2p, peerIdFromString(peerId), request, { signal })) status = row
      return withCounts.parse(status).pins
    },
    async recoverAt(peerId, cid, signal) {
      const request = { op: 'recover' as const, args: [cid ?? null, { local: true }] }
      const document = await askPins(libp2p, peerIdFromString(peerId), request, signal)
      return recovered.parse(document).recovered
    },
  }
}

/** Includes the members that have been away since this node started. */
function agreedMembers({ tree }: CellState): { peerId: string; name: string }[] {
  return currentMembers(tree).map(({ peerId }) => ({ peerId, name: certifiedName(tree, peerId) }))
}

/** @throws {CodedError} E_MEMBER_UNKNOWN, E_INVALID_INPUT for a name that two have */
function peerIdOf({ membership, cell }: PinsInit, text: string): string {
  const { self } = membership
  const met = [self, ...membership.members()].filter((member) => member.cell === self.cell)
  const found = peerIdNamed(met, text) ?? (cell && peerIdNamed(agreedMembers(cell.state), text))
  if (found !== undefined) return found
  throw new CodedError('E_MEMBER_UNKNOWN', `no member of cell ${self.cell} is named ${text}`, {
    hint: `${kairos('members')} lists them`,
  })
}

declare module '../../base/host/node-context.ts' {
  interface Parts {
    /** Undefined in roles that keep no content. */
    pins: PinService | undefined
  }
}
