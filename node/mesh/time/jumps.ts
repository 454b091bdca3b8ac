import { randomBytes } from 'node:crypto'
import { withWeight } from '../../../consensus/chain/sites.ts'
import { requestOf, timeOf, timeReset } from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { PeerStatus } from '../../../protocols/status/index.ts'
import { hasDefaultRights } from '../../base/host/member-limit.ts'
import { bad, diagnosed, good, type Finding } from '../../base/host/findings.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { Confirmations } from './confirmations.ts'
import { TOLERATED_AHEAD_MS } from './guarded-clock.ts'
import { spanText } from './span-text.ts'
import { aheadText, unconfirmedClockOf, RESET_REMEDY } from './verdicts.ts'

/** Reports an unconfirmed clock, lets other members end it, and prepares `time reset`. */
export function watchJumps(node: EarlyContext): void {
  const { clock, metrics } = node
  const log = node.log.forComponent('kairos:clock')
  const jump = metrics.gauge('kairos_clock_untrusted_jump_seconds', 'How far the clock has jumped ahead unconfirmed')
  const unconfirmed = metrics.gauge('kairos_clock_in_doubt_ratio', '1 while the clock is unconfirmed')
  metrics.beforeScrape(() => {
    jump.set(clock.jumpMs / 1000)
    unconfirmed.set(Number(clock.isUnconfirmed))
  })
  clock.onReset(() => resetCell(node))
  clock.onReset(() => node.chain.recovery.rewind())
  const tell = (): void => {
    const problem = unconfirmedClockOf(clock)
    if (problem === undefined) log.info('the clock is confirmed again')
    else log.warn(problem.message, { hint: problem.hint.text })
  }
  if (clock.isUnconfirmed) tell()
  clock.onChange(tell)
  recallRecorded(node)
  // A database that cannot be written stops the node by itself.
  whenConfirmed(node, (by) => void trustJump(node, by).catch(() => undefined))
}

/** After a crash, a restore or a long absence, the cell knows a later time than the clock has stored. */
export function recallRecorded(node: EarlyContext): void {
  const { clock } = node
  const { cell } = recordedTimes(node)
  clock.recall(cell)
  // The cell's time stands still while the clock is behind it, and whatever the cell records gets that time.
  if (cell > 0 && clock.behindMs > 0) clock.unconfirmedSpans.reachBack(cell)
}

/** @returns what was done @throws {CodedError} E_CLOCK_AHEAD */
export async function trustJump(node: EarlyContext, by: string): Promise<string[]> {
  const { clock, log } = node
  const { jumpMs, behindMs } = clock
  if (!clock.isUnconfirmed) return []
  const objection = behindMs > 0 ? recordedAhead(node) : undefined
  if (objection !== undefined) throw new CodedError('E_CLOCK_AHEAD', objection, { hint: RESET_REMEDY })
  clock.trust()
  log.forComponent('kairos:clock').info('the jump of the clock is confirmed', { jumpMs: jumpMs - behindMs, by })
  await clock.save()
  const change = jumpMs > 0 ? `jumped ${spanText(jumpMs)} ahead` : `gone back ${spanText(behindMs)}`
  return [`The node now trusts the clock, which had ${change}.`]
}

function whenConfirmed({ clock, network, membership, chain }: EarlyContext, confirmed: (by: string) => void): void {
  const confirmations = new Confirmations(membership.self.cell)
  const heard = (peerId: string, { time, heads }: PeerStatus): void => {
    const member = clock.isUnconfirmed ? membership.member(peerId) : undefined
    // Machines that lose power together boot with the same old date, so they must not confirm each other.
    if (member === undefined || !hasDefaultRights(member.allow) || heads['clock'] === 'behind') return
    if (heads['clock'] === undefined) clock.hear(time, member.cell === membership.self.cell)
    const operators = chain.state.operators.map(({ cell }) => cell)
    // A member that shows the time from which this clock went back must not count as agreeing.
    const withinMs = clock.behindMs > 0 ? TOLERATED_AHEAD_MS / 2 : undefined
    if (confirmations.heard(member.cell, time - clock.system(), operators, withinMs)) confirmed(member.name || peerId)
  }
  clock.onChange(() => {
    confirmations.forget()
    network.refreshStatus()
  })
  network.events.on('status', ({ peerId, status }) => heard(peerId, status))
  // Some members have connected while the node was starting.
  for (const peer of network.libp2p.getPeers()) {
    const status = network.status(peer.toString())
    if (status !== undefined) heard(peer.toString(), status)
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
export function recordedTimes({ cellState, chain }: EarlyContext): { cell: number; chain: number } {
  return {
    cell: cellState === undefined ? 0 : timeOf(cellState.tree),
    chain: chain.state.height === 0 ? 0 : chain.state.time,
  }
}

function recordedAhead(node: EarlyContext): string | undefined {
  for (const [what, time] of Object.entries(recordedTimes(node))) {
    const aheadMs = time - node.clock.earliest()
    if (aheadMs > TOLERATED_AHEAD_MS) return aheadText(`the ${what}`, aheadMs)
  }
  return undefined
}

export function checkJump(node: EarlyContext): Finding {
  const problem = unconfirmedClockOf(node.clock)
  if (problem !== undefined) return bad('clock', problem.message, problem.hint)
  const ahead = recordedAhead(node)
  if (ahead === undefined) return good('clock', 'has not jumped')
  const isShared = withWeight(node.chain.state.operators).length > 1
  const isCellAhead = recordedTimes(node).cell - node.clock.earliest() > TOLERATED_AHEAD_MS
  // `time reset` cannot take back the time of a chain that has several operators.
  if (isShared && !isCellAhead) return diagnosed(bad('clock', ahead, 'Set the clock of this machine.'))
  return bad('clock', ahead, RESET_REMEDY)
}
