import { command, configure, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { advice, asRisk, bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { ReadingsConfig } from './config.ts'
import type { KeptSignal } from './site/kept-signal.ts'
import type { Site } from './site/site.ts'

const CHECK = 'readings'
const NEARLY_FULL = 0.8
/** A cell that is electing a leader is no incident. */
const TIMEOUT_MS = 5000

/** The findings of `doctor`, which become alerts too. */
export function findingsOf(site: Site, config: ReadingsConfig, self: { peerId: string; role: string }): Finding[] {
  const all = [...site.signals.values()]
  if (all.length === 0) return []
  const waiting = all.reduce((sum, { readings }) => sum + readings, 0)
  const findings = [...all.flatMap((one) => findingsOfSignal(one, self)), ...findingsOfRoom(site, config)]
  const isHealthy = findings.length === 0
  if (isHealthy) findings.push(good(CHECK, `${waiting} readings wait to be handed in`))
  return waiting === 0 ? findings : [...findings, riskOf(waiting, config, isHealthy)]
}

/** Readings always wait between two hand-ins, so that alone is no warning. */
function riskOf(waiting: number, { hand_in_s: handInS }: ReadingsConfig, isHealthy: boolean): Finding {
  const remedy = `The node hands them in within ${handInS} s. Lower readings.hand_in_s to lose fewer.`
  return asRisk(
    (isHealthy ? advice : warning)(
      'backlog',
      `the readings that wait to be handed in would be lost: ${waiting}`,
      remedy,
    ),
  )
}

function findingsOfSignal(
  { terms: { signal }, failure, refusal, readings, series }: KeptSignal,
  { peerId, role }: { peerId: string; role: string },
): Finding[] {
  const check = `${CHECK} of ${signal}`
  const error = failure?.error instanceof CodedError ? failure.error : undefined
  const forget = command('signal forget', [signal, peerId], {
    on: role === 'full' ? 'here' : 'fellow',
    if: 'content-lost',
  })
  const hint =
    error?.code === 'E_CONTENT_NOT_FOUND'
      ? suggest`start the members that are away; if the block is lost, ${forget} on a full node deletes all that the cell holds of this site’s readings`
      : error?.hint
  const cause = failure === undefined ? '' : `; the cell does not take the backlog: ${messageOf(failure.error)}`
  if (refusal !== undefined)
    return [bad(check, `new readings are not kept: ${refusal}${cause}`, hint ?? 'make room for the backlog')]
  if (failure === undefined && series.refusal !== undefined)
    return [
      bad(
        check,
        series.refusal,
        suggest`narrow what is sent to the signal; or, to raise readings.max_series, ${configure('readings.max_series', 'COUNT')}`,
      ),
    ]
  if (failure === undefined || performance.now() - failure.since < TIMEOUT_MS) return []
  return [
    warning(check, `${readings} readings are only on this node${cause}`, hint ?? 'check the full nodes of the cell'),
  ]
}

function findingsOfRoom({ signals, backlogBytes }: Site, { backlog_bytes: most }: ReadingsConfig): Finding[] {
  const shares = signals.values().map(({ head }) => (head?.allowedBytes ? head.usedBytes / head.allowedBytes : 0))
  const rooms = [
    ['backlog', backlogBytes / most, 'raise readings.backlog_bytes, or let the site reach its cell'],
    ['allowance', Math.max(...shares), 'raise readings.allowance_bytes on the full nodes, or shorten --keep'],
  ] as const
  return rooms.flatMap(([room, share, remedy]) =>
    share < NEARLY_FULL ? [] : warning(`${CHECK} ${room}`, `the ${room} is ${Math.floor(100 * share)} % full`, remedy),
  )
}
