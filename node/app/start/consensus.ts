import { resolve } from 'node:path'
import type { NodeCell } from '../../mesh/cell/service.ts'
import type { NodeChain } from '../../mesh/chain/service.ts'
import { departures } from '../../mesh/departures/feature.ts'
import { readTicketCheckpoint } from '../../mesh/membership/files.ts'
import { LOW_POWER_TICK_MS } from '../../base/config/power.ts'
import { ROLES } from '../../base/host/roles.ts'
import type { PinsetIndex } from '../../files/pins/pinset-index.ts'
import type { Connected } from './network.ts'
import { pinCount } from '../../../consensus/cell-state/index.ts'
import type { CellState } from '../../mesh/cell/index.ts'
import type { Runtime } from './runtime.ts'
import type { Stored } from './storage.ts'

/** A member that leaves must still learn that it has lost its vote, so its connections stay open this long. */
const FAREWELL_MS = 5_000

/** Both are undefined in roles that take no part in a cell. */
interface InCell {
  cell: NodeCell | undefined
  pinsetIndex: PinsetIndex | undefined
}

/** The services that run once the chain has started. */
export type Agreeing = Stored & Connected & InCell & { chain: NodeChain }

/** Call it before the cell opens its state, so that no entry is missed. A cell without pins loads nothing for it. */
function followGuardedRoots({ late, main }: Runtime, { database, clock }: Stored & Connected, cell: CellState): void {
  const onError = (error: unknown): void => main.debug('the guards of a root were not recorded', { error })
  const load = async () =>
    (await import('../../files/shared-content/guarded-roots.ts')).recordGuardedRoots({
      openStore: (name) => database.sublevel(`feature-${name}`),
      cell,
      has: async (cid) => (await late.content?.has(cid)) ?? true,
      now: clock.system,
      onError,
    })
  let recording: ReturnType<typeof load> | undefined
  function onChange(keys?: readonly string[]): void {
    if (recording === undefined && pinCount(cell.tree) === 0) return
    ;(recording ??= load()).then((record) => record(keys)).catch(onError)
  }
  cell.subscribe(onChange, () => onChange())
}

/** Starts Raft with the other full nodes of this node's cell. */
export async function startCell(runtime: Runtime, services: Stored & Connected): Promise<InCell> {
  const { life, late } = runtime
  const { database, membership, network, clock } = services
  if (ROLES[membership.self.role].cellConsensus === 'none') return { cell: undefined, pinsetIndex: undefined }
  const pinsetIndex = await life.hold(
    'pinset index',
    async () => new (await import('../../files/pins/pinset-index.ts')).PinsetIndex(database.sublevel('pin-catalog')),
    // If this write fails, the database has already stopped the node.
    (index) => index.close().catch(() => undefined),
  )
  late.cell = await life.start('cell', async () => {
    const { NodeCell } = await import('../../mesh/cell/service.ts')
    const cell = new NodeCell({
      libp2p: network.libp2p,
      membership,
      log: runtime.log,
      scheduler: runtime.scheduler,
      directory: resolve(runtime.paths.data, '../cell'),
      root: runtime.paths.root,
      store: database.sublevel('cell'),
      commands: runtime.commands,
      now: clock.earliest,
      system: clock.system,
      jumpMs: () => clock.jumpMs,
      headsOf: (peerId) => network.status(peerId)?.heads,
      refreshStatus: () => network.refreshStatus(),
      judge: services.judge,
      onRecord: services.onCellRecord,
      chain: () => late.chain,
      guard: () => runtime.features.load(departures),
      onSuperseded: (error) => void runtime.started.promise.then(() => runtime.stop(error)),
      onFatal: runtime.fatal,
    })
    pinsetIndex.follow(cell.state)
    followGuardedRoots(runtime, services, cell.state)
    disconnectFormerMembers(cell, services)
    const release = (): void => releaseHeldNodes(services)
    cell.state.subscribe(release, release)
    return cell
  })
  return { cell: late.cell, pinsetIndex }
}

function disconnectFormerMembers({ roster }: NodeCell, { membership, hangUp }: Stored & Connected): void {
  // A revocation of another operator's node, which an earlier release could commit, leaves that node a member.
  roster.events.on('revoked', (peerId) => membership.member(peerId) === undefined && hangUp(peerId))
  roster.events.on('left', (peerId) => {
    setTimeout(() => roster.entry(peerId)?.status === 'left' && hangUp(peerId), FAREWELL_MS).unref()
  })
}

function releaseHeldNodes({ membership, hangUp }: Stored & Connected): void {
  for (const peerId of membership.verifier.held.release()) hangUp(peerId)
}

/** Starts the chain of epochs between cells, and connects it to this node's cell. */
export async function startChain(runtime: Runtime, services: Stored & Connected & InCell): Promise<NodeChain> {
  const { membership, network, clock, cell } = services
  const chain = await runtime.life.start('mesh', async () => {
    const { NodeChain } = await import('../../mesh/chain/service.ts')
    return new NodeChain({
      libp2p: network.libp2p,
      privateKey: services.privateKey,
      membership,
      role: ROLES[membership.self.role].meshConsensus,
      config: runtime.config.mesh,
      ticketCheckpoint: await readTicketCheckpoint(runtime.paths),
      now: clock.earliest,
      latest: clock.latest,
      system: clock.system,
      pollMs: runtime.config.power === 'low' ? LOW_POWER_TICK_MS : undefined,
      knowsPeers: network.knowsPeers,
      directory: resolve(runtime.paths.data, '../mesh'),
      cell: cell?.state,
      judge: services.judge,
      log: runtime.log,
      scheduler: runtime.scheduler,
      onFatal: runtime.fatal,
    })
  })
  runtime.late.chain = chain
  cell?.recorded(chain.state)
  chain.onFinal((_final, state) => {
    cell?.recorded(state)
    // A held guest may have become an operator.
    releaseHeldNodes(services)
  })
  network.events.on('status', ({ peerId, status }) => {
    chain.heard(status.heads['mesh'])
    cell?.heard(peerId, status.time)
  })
  return chain
}
