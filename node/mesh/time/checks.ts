import { command, suggest } from '../../../protocols/shared/advice.ts'
import { someOf } from '../../base/cli/text.ts'
import { bad, good, warning, type Finding } from '../../base/host/findings.ts'
import type { TimeConfig } from './config.ts'
import type { SourceRow, TimeQuality } from './mesh/mesh-clock.ts'
import { aheadOrBehind, msText, summaryText } from './text.ts'
import { RESET_TIME } from './verdicts.ts'

/** A machine that NTP keeps is closer than this. */
const HOST_TOLERANCE_MS = 100
/** A time that is no further ahead than this soon becomes right by itself. */
const MAX_EXCESS_MS = 15_000
const LOW_POWER_BOUND_MS = 1000

export function checkMeshClock(
  reading: TimeQuality,
  sources: readonly SourceRow[],
  config: TimeConfig,
  isLowPower = false,
): Finding[] {
  return [
    meshClock(reading, sources, isLowPower),
    ...hostClock(reading, config),
    ...listeners(reading, sources, config),
  ]
}

function meshClock(reading: TimeQuality, sources: readonly SourceRow[], isLowPower: boolean): Finding {
  const check = 'mesh clock'
  const summary = summaryText(reading)
  const namesOf = (state: SourceRow['state']): string =>
    someOf(sources.flatMap((source) => (source.state === state ? [source.name] : [])))
  if (reading.isWaiting)
    return warning(
      check,
      'is not known since a crash, so this node takes no readings',
      suggest`Connect the node to its cell, or set its clock. The wait ends by itself within ten minutes; to end it now, run ${RESET_TIME}.`,
    )
  if (reading.excessMs > MAX_EXCESS_MS)
    return bad(
      check,
      `is ${msText(reading.excessMs)} ahead, and runs slowly because it must not go backwards`,
      suggest`If a clock was wrong and is right again, run ${RESET_TIME}.`,
    )
  // A node in low power measures only once a minute, so it is usually in holdover.
  if (reading.state === 'in step' || (isLowPower && reading.boundMs < LOW_POWER_BOUND_MS)) return good(check, summary)
  const silent = namesOf('silent') === '' ? '' : `; no answer from ${namesOf('silent')}`
  return warning(
    check,
    `${summary}${silent}`,
    suggest`More than two thirds of the validators must answer; see ${command('time sources')}.`,
  )
}

function hostClock({ hostAheadMs, boundMs }: TimeQuality, config: TimeConfig): Finding[] {
  if (!(Math.abs(hostAheadMs) - boundMs > Math.max(HOST_TOLERANCE_MS, config.host_error_ms ?? 0))) return []
  const message = `is ${aheadOrBehind(hostAheadMs)}, compared with mesh time`
  return [
    warning(
      'machine clock',
      message,
      suggest`Set the clock by NTP (chronyc tracking, timedatectl). If it is right, look for the wrong one in ${command('time sources')}.`,
    ),
  ]
}

function listeners({ utcBoundMs }: TimeQuality, sources: readonly SourceRow[], { sntp, udp }: TimeConfig): Finding[] {
  const findings: Finding[] = []
  const slow = sources.filter(({ via }) => via === 'stream').map(({ name }) => name)
  if (udp.listen !== undefined && slow.length > 0)
    findings.push(
      warning(
        'time over udp',
        `is not used with ${slow.join(', ')}`,
        'Set time.udp.listen on those nodes too, and open the port in their firewalls.',
      ),
    )
  if (sntp.listen !== undefined)
    findings.push(
      Number.isFinite(utcBoundMs)
        ? good('sntp', `serves UTC ± ${msText(utcBoundMs)} on ${sntp.listen}`)
        : warning(
            'sntp',
            'tells its clients that it is not synchronised, because nobody vouches for UTC',
            'Set time.host_error_ms on more than two thirds of the validators.',
          ),
    )
  return findings
}
