import { randomBytes } from 'node:crypto'
import { requestOf, timeOf, timeReset } from '../../consensus/cell-state/index.ts'
import type { RunningFeature } from '../host/feature.ts'
import { bad, good, type Finding } from '../host/findings.ts'
import type { NodeContext } from '../host/node-context.ts'
import { serve } from '../http/serve.ts'
import { Confirmations } from './confirmations.ts'
import { resetClock, showClock, trustClock, type ClockDocument } from './routes.ts'
import { spanText } from './span-text.ts'
import { aheadText, jumpText, RESET_REMEDY, TOLERATED_AHEAD_MS, TRUST_REMEDY } from './verdicts.ts'

export function create(node: NodeContext): RunningFeature {
  const { clock, metrics } = node
  const log = node.log.forComponent('kairos:clock')
  const gauge = metrics.gauge('kairos_clock_untrusted_jump_seconds', 'How far the clock has jumped ahead unconfirmed')
  metrics.beforeScrape(() => gauge.set(clock.jumpMs / 1000))
  clock.onReset(() => resetCell(node))
  clock.onReset(() => node.mesh.recovery.rewind())

  const trust = async (by: string): Promise<string[]> => {
    const { jumpMs } = clock
    if (jumpMs === 0) return []
    clock.trust()
    log.info('the jump of the clock is confirmed', { jumpMs, by })
    await clock.save()
    return [`The node now trusts the clock, which had jumped ${spanText(jumpMs)} ahead.`]
  }
  return {
    async start() {
      if (clock.jumpMs > 0) log.warn(jumpText(clock), { hint: TRUST_REMEDY })
      // A database that cannot be written stops the node by itself.
      whenConfirmed(node, (by) => void trust(by).catch(() => undefined))
    },
    handlers: [
      serve(showClock, () => documentOf(node, [])),
      serve(trustClock, async () => documentOf(node, await trust('the operator'))),
      serve(resetClock, async () => documentOf(node, await clock.reset())),
    ],
    checks: () => [check(node)],
  }
}

function whenConfirmed({ clock, network, membership, mesh }: NodeContext, confirmed: (by: string) => void): void {
  const confirmations = new Confirmations(membership.self.cell)
  const heard = (peerId: string, time: number): void => {
    if (clock.jumpMs === 0) return confirmations.forget()
    const member = membership.member(peerId)
    const operators = mesh.state.operators.map(({ cell }) => cell)
    if (member !== undefined && confirmations.heard(member.cell, time - clock.system(), operators))
      confirmed(member.name || peerId)
  }
  network.events.on('status', ({ peerId, status }) => heard(peerId, status.time))
  // Some members have connected while the node was starting.
  for (const peer of network.libp2p.getPeers()) {
    const status = network.status(peer.toString())
    if (status !== undefined) heard(peer.toString(), status.time)
  }
}

async function resetCell({ cellState, clock }: NodeContext): Promise<string | undefined> {
  if (cellState === undefined) return undefined
  await cellState.read()
  const aheadMs = timeOf(cellState.tree) - clock.now()
  if (aheadMs <= TOLERATED_AHEAD_MS) return undefined
  await cellState.submit(requestOf(timeReset, { to: clock.now(), series: Uint8Array.from(randomBytes(16)) }))
  return `The cell’s time went back by ${spanText(aheadMs)}. Open tickets are void.`
}

/** @returns the latest time in the cell's state and in the chain; 0 where there is none */
function recordedTimes({ cellState, mesh }: NodeContext): { cell: number; chain: number } {
  return {
    cell: cellState === undefined ? 0 : timeOf(cellState.tree),
    chain: mesh.state.height === 0 ? 0 : mesh.state.time,
  }
}

function documentOf(node: NodeContext, done: string[]): ClockDocument {
  const { clock } = node
  const { cell, chain } = recordedTimes(node)
  return {
    system: iso(clock.system()),
    trusted: iso(clock.now()),
    jumpMs: clock.jumpMs,
    cell: cell === 0 ? null : iso(cell),
    chain: chain === 0 ? null : iso(chain),
    done,
  }
}

function iso(ms: number): string {
  return new Date(ms).toISOString()
}

function check(node: NodeContext): Finding {
  const { clock } = node
  if (clock.jumpMs > 0) return bad('clock', jumpText(clock), TRUST_REMEDY)
  for (const [what, time] of Object.entries(recordedTimes(node))) {
    const aheadMs = time - clock.now()
    if (aheadMs > TOLERATED_AHEAD_MS) return bad('clock', aheadText(`the ${what}`, aheadMs), RESET_REMEDY)
  }
  return good('clock', 'has not jumped')
}
