import type { Socket } from 'node:dgram'
import { CID } from 'multiformats/cid'
import { sign } from '../../../protocols/shared/signature.ts'
import { STAMP_DOMAIN, stampBody, TimeHandler, type SignedTime } from '../../../protocols/time/index.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import type { PeriodicTask } from '../../base/host/scheduler.ts'
import { checkMeshClock } from './checks.ts'
import type { TimeConfig } from './config.ts'
import { TOLERATED_AHEAD_MS } from './guarded-clock.ts'
import { checkJump, recallRecorded, watchJumps } from './jumps.ts'
import { MeshClock } from './mesh/mesh-clock.ts'
import { msText, summaryText } from './text.ts'
import { unconfirmedClockOf } from './verdicts.ts'

const TICK_MS = 1000
/** The ceiling must be raised before the time reaches it, which takes at least five seconds. */
const LOW_POWER_CEILING_MS = 4000
const DIAL_EVERY_MS = 16_000
/** `time reset` does not mention a smaller step. */
const NOTABLE_MS = 1

export async function create(node: EarlyContext, config: TimeConfig): Promise<RunningFeature<MeshClock>> {
  const meshClock = await MeshClock.open(node, config.host_error_ms)
  const sockets: Socket[] = []
  const isLowPower = node.config.power === 'low'
  const handler = new TimeHandler({
    libp2p: node.network.libp2p,
    state: (isAfterCrash) => meshClock.tell(isAfterCrash),
    udp: (peer) => meshClock.sources.datagrams?.accessFor(peer.toString()) ?? null,
    stamp: (sha256) => signTime(node, meshClock, sha256),
    judge: node.judge,
  })
  node.clock.onReset(async () => {
    const backMs = await meshClock.reset()
    return backMs > NOTABLE_MS ? `Mesh time on this node went back by ${msText(backMs)}.` : undefined
  })
  watchJumps(node)
  registerMetrics(node, meshClock)
  return {
    provides: meshClock,
    async start() {
      if (config.sntp.listen !== undefined || node.config.signal.source !== 'none') await meshClock.keep()
      if (config.udp.listen !== undefined || config.sntp.listen !== undefined)
        await (await import('./listeners.ts')).listen(node, config, meshClock, sockets)
      await handler.start()
    },
    async stop() {
      for (const socket of sockets.splice(0)) socket.close()
      await handler.stop()
      // If the store has failed, the ceiling that it holds is still above every reading.
      await meshClock.close().catch(() => undefined)
    },
    tasks: tasksOf(node, meshClock, isLowPower),
    status: () => [
      { label: 'time', text: node.clock.isUnconfirmed ? 'unconfirmed' : summaryText(meshClock.quality()) },
    ],
    warnings: () =>
      [unconfirmedClockOf(node.clock)].flatMap((problem) =>
        problem ? `${problem.message}. ${problem.hint.text}` : [],
      ),
    checks: () => [checkJump(node), ...checkMeshClock(meshClock.quality(), meshClock.rows(), config, isLowPower)],
  }
}

function tasksOf(node: EarlyContext, meshClock: MeshClock, isLowPower: boolean): PeriodicTask[] {
  let ticking: Promise<void> | undefined
  const tick = (signal: AbortSignal) => (ticking ??= measure(signal).finally(() => (ticking = undefined)))
  const measure = async (signal: AbortSignal): Promise<void> => {
    if (node.clock.behindMs > 0) recallRecorded(node)
    const interrupt = (): void => meshClock.interrupt()
    signal.addEventListener('abort', interrupt)
    await meshClock.tick().finally(() => signal.removeEventListener('abort', interrupt))
  }
  return [
    { name: 'measure clocks', everyMs: TICK_MS, run: tick },
    {
      name: 'store the ceiling of mesh time',
      everyMs: isLowPower ? LOW_POWER_CEILING_MS : TICK_MS,
      isPunctual: true,
      // In low power, the next measurement would prolong the wait after a crash.
      run: (signal) => (isLowPower && meshClock.waiting() ? tick(signal) : meshClock.raiseCeiling()),
    },
    {
      name: 'dial a source of time',
      everyMs: DIAL_EVERY_MS,
      delayMs: DIAL_EVERY_MS,
      run: (signal) => meshClock.dialLeader(signal),
    },
  ]
}

/** Signs that this node sees the hash now. @returns null if the node has no bound, or its clock is unconfirmed */
export async function signTime(
  node: EarlyContext,
  meshClock: MeshClock,
  sha256: Uint8Array,
): Promise<SignedTime | null> {
  if (meshClock.waiting() !== undefined) return null
  const { time, boundMs, utcBoundMs } = await meshClock.readOnce()
  const isUtc = Number.isFinite(utcBoundMs)
  const errorMs = isUtc ? utcBoundMs : boundMs
  if (!Number.isFinite(errorMs) || node.clock.isUnconfirmed) return null
  // Mesh time needs a few rounds to follow a jump that was confirmed.
  if (time + errorMs < node.clock.unconfirmedSpans.endedAt - TOLERATED_AHEAD_MS) return null
  const interval = { earliest: Math.max(0, Math.floor(time - errorMs)), latest: Math.ceil(time + errorMs), isUtc }
  const body = stampBody(CID.parse(node.membership.meshId).bytes, sha256, interval)
  return { ...interval, signature: await sign(node.privateKey, STAMP_DOMAIN, body) }
}

function registerMetrics({ metrics }: EarlyContext, meshClock: MeshClock): void {
  const inStep = metrics.gauge('kairos_time_in_step_ratio', '1 while a quorum of validators tells this node the time')
  const bound = metrics.gauge('kairos_time_bound_seconds', 'Bound on the error of mesh time; +Inf without one')
  const utcBound = metrics.gauge('kairos_time_utc_bound_seconds', 'Bound on the distance to UTC; +Inf without one')
  const host = metrics.gauge(
    'kairos_time_host_offset_seconds',
    'How far the clock of the machine is ahead of mesh time',
  )
  metrics.beforeScrape(() => {
    const reading = meshClock.quality()
    inStep.set(reading.state === 'in step' ? 1 : 0)
    bound.set(reading.boundMs / 1000)
    utcBound.set(reading.utcBoundMs / 1000)
    host.set(reading.hostAheadMs / 1000)
  })
}
