import { DEFAULT_SIGNAL } from '../../../protocols/signals/index.ts'
import { AT_THE_SENSOR, good, lasting, warning, withSubject, type Finding } from '../../base/host/findings.ts'
import type { Metrics } from '../../base/telemetry/metrics.ts'
import type { SignalComparison } from './routes.ts'
import { gapText, showCommand } from './text.ts'

/** A loss at the broker is a warning for this long. */
const GAP_WARNING_MS = 86_400_000

/** Checks the signals that this node takes part in. */
export function findingsOf(signals: readonly SignalComparison[], self: string, nowMs = 0): Finding[] {
  const findings = signals.flatMap(({ name, input, sites }) => {
    if (input === null) return []
    const check = `signal ${name}`
    const ofCell = (message: string, remedy: string): Finding =>
      withSubject(lasting(warning(check, message, remedy), AT_THE_SENSOR), { kind: 'signal', name, isOfCell: true })
    const own = sites.find(({ peerId }) => peerId === self)!
    const named = (state: string): string =>
      sites.flatMap((site) => (site !== own && site.state === state ? [site.name] : [])).join(', ')
    const look = `run \`${showCommand(name)}\``
    // The check `signal` already covers this node's own part of `default`.
    const isDefault = name === DEFAULT_SIGNAL
    if (!isDefault && own.state === 'stalled') {
      const cause = input.problem ?? 'the readings have stopped'
      return [ofCell(`stalled: ${cause}`, `check the sensor and its connection (${input.source})`)]
    }
    // A device that sends only what has changed may not have sent the field yet.
    const isEarly = (input.skipped ?? 0) > 0 && input.readings + input.dropped + input.bad === 0
    if (isEarly) return [good(check, `waiting for the first reading: ${input.problem}`)]
    if (!isDefault && input.problem !== null)
      return [
        withSubject(lasting(warning(check, input.problem, 'check what the sensor sends'), AT_THE_SENSOR), {
          kind: 'signal',
          name,
        }),
      ]
    if (named('stalled') !== '') return [ofCell(`stalled at ${named('stalled')}`, `${look} on that node`)]
    if (named('different') !== '')
      return [ofCell(`another rhythm or slot at ${named('different')}`, `${look}, and use the same settings`)]
    return isDefault ? [] : [good(check, own.state === 'waiting' ? 'waiting for the first slot' : 'readings arrive')]
  })
  return [...findings, ...signals.flatMap((signal) => gapFindings(signal, nowMs))]
}

function gapFindings({ name, input }: SignalComparison, nowMs: number): Finding[] {
  const gap = input?.gaps?.findLast(({ cause, noticedMs }) => cause !== 'away' && nowMs - noticedMs < GAP_WARNING_MS)
  const remedy = 'in Mosquitto, set `persistence true` and raise `max_queued_messages`'
  return gap === undefined
    ? []
    : [lasting(warning(`broker of ${name}`, gapText(gap), remedy), 'This finding covers the last day.')]
}

export function registerMetrics(metrics: Metrics, all: () => SignalComparison[]): void {
  const bySite = ['signal', 'site'] as const
  const together = metrics.gauge('kairos_signal_together_ratio', 'How far the sites of a signal move together', [
    'signal',
  ])
  const stalled = metrics.gauge('kairos_signal_stalled_ratio', '1 if the readings of a site have stopped', bySite)
  const lag = metrics.gauge('kairos_signal_lag_seconds', 'How far a site is behind the reference site', bySite)
  const level = metrics.gauge('kairos_signal_level_value', 'The mean of the last slot of a level', bySite)
  const amplitude = metrics.gauge('kairos_signal_amplitude_value', 'The amplitude in the last slot of a rhythm', bySite)
  const readings = metrics.counter('kairos_signal_readings_total', 'Readings of this node', ['signal', 'outcome'])
  metrics.beforeScrape(() => {
    for (const metric of [together, stalled, lag, level, amplitude, readings]) metric.reset()
    for (const { name: signal, together: value, sites, input } of all()) {
      if (value !== null) together.set({ signal }, value)
      for (const site of sites) {
        stalled.set({ signal, site: site.name }, Number(site.state === 'stalled'))
        if (site.lag !== null) lag.set({ signal, site: site.name }, site.lag.ms / 1000)
        const gauge = site.rhythmHz === null ? level : amplitude
        if (site.value !== null && site.state !== 'stalled') gauge.set({ signal, site: site.name }, site.value)
      }
      if (input === null) continue
      readings.inc({ signal, outcome: 'accepted' }, input.readings)
      readings.inc({ signal, outcome: 'dropped' }, input.dropped)
      readings.inc({ signal, outcome: 'bad' }, input.bad)
    }
  })
}
