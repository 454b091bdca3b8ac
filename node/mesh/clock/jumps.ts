import { randomBytes } from 'node:crypto'
import { requestOf, timeOf, timeReset } from '../../../consensus/cell-state/index.ts'
import { bad, good, type Finding } from '../../base/host/findings.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { Confirmations } from './confirmations.ts'
import { spanText } from './span-text.ts'
import { aheadText, jumpText, RESET_REMEDY, TOLERATED_AHEAD_MS, TRUST_REMEDY } from './verdicts.ts'

/** Reports a large jump of the machine's clock, lets other members confirm it, and prepares `time reset`. */
export function watchJumps(node: EarlyContext): void {
  const { clock, metrics } = node
  const gauge = metrics.gauge('kairos_clock_untrusted_jump_seconds', 'How far the clock has jumped ahead unconfirmed')
  metrics.beforeScrape(() => gauge.set(clock.jumpMs / 1000))
  clock.onReset(() => resetCell(node))
  clock.onReset(() => node.mesh.recovery.rewind())
  if (clock.jumpMs > 0) node.log.forComponent('kairos:clock').warn(jumpText(clock), { hint: TRUST_REMEDY })
  // A database that cannot be written stops the node by itself.
  whenConfirmed(node, (by) => void trustJump(node, by).catch(() => undefined))
}

/** @returns what was done */
export async function trustJump({ clock, log }: EarlyContext, by: string): Promise<string[]> {
  const { jumpMs } = clock
  if (jumpMs === 0) return []
  clock.trust()
  log.forComponent('kairos:clock').info('the jump of the clock is confirmed', { jumpMs, by })
  await clock.save()
  return [`The node now trusts the clock, which had jumped ${spanText(jumpMs)} ahead.`]
}

function whenConfirmed({ clock, network, membership, mesh }: EarlyContext, confirmed: (by: string) => void): void {
  const confirmations = new Confirmations(membership.self.cell)
  const heard = (peerId: string, time: number): void => {
    if (clock.jumpMs === 0) return confirmations.forget()
    const member = membership.member(peerId)
    const operators = mesh.state.operators.map(({ cell }) => cell)
    if (
      member !== undefined &&
      member.allow === undefined &&
      confirmations.heard(member.cell, time - clock.system(), operators)
    )
      confirmed(member.name || peerId)
  }
  network.events.on('status', ({ peerId, status }) => heard(peerId, status.time))
  // Some members have connected while the node was starting.
  for (const peer of network.libp2p.getPeers()) {
    const status = network.status(peer.toString())
    if (status !== undefined) heard(peer.toString(), status.time)
  }
}

async function resetCell({ cellState, clock }: EarlyContext): Promise<string | undefined> {
  if (cellState === undefined) return undefined
  await cellState.read()
  const aheadMs = timeOf(cellState.tree) - clock.now()
  if (aheadMs <= TOLERATED_AHEAD_MS) return undefined
  await cellState.submit(requestOf(timeReset, { to: clock.now(), series: Uint8Array.from(randomBytes(16)) }))
  return `The cell’s time went back by ${spanText(aheadMs)}. Open tickets are void.`
}

/** @returns the latest time in the cell's state and in the chain; 0 where there is none */
export function recordedTimes({ cellState, mesh }: EarlyContext): { cell: number; chain: number } {
  return {
    cell: cellState === undefined ? 0 : timeOf(cellState.tree),
    chain: mesh.state.height === 0 ? 0 : mesh.state.time,
  }
}

export function checkJump(node: EarlyContext): Finding {
  const { clock } = node
  if (clock.jumpMs > 0) return bad('clock', jumpText(clock), TRUST_REMEDY)
  for (const [what, time] of Object.entries(recordedTimes(node))) {
    const aheadMs = time - clock.now()
    if (aheadMs > TOLERATED_AHEAD_MS) return bad('clock', aheadText(`the ${what}`, aheadMs), RESET_REMEDY)
  }
  return good('clock', 'has not jumped')
}
