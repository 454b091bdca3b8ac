import type { Slot } from '../../../protocols/signals/index.ts'
import { ASSUMED_ERROR_MS, doubt, inner, SlotMaker, toTurns, unit, wrap, type Sample } from '../phase/index.ts'
import { signalConfig } from '../coherence/index.ts'
import { signalOmega, signalStep } from '../inputs/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { keepSlot, type OwnSignal } from './own-signal.ts'
import { SlotSeries } from './sites.ts'
import type { ConfiguredInput } from './inputs/configured.ts'

/** A slot that is further than this from now belongs to a recording. */
const LIVE_WITHIN_S = 3600
const MAX_SLOT_S = 1e8
/** The mean phasor of a slot is shorter than this if the rhythm is over half a turn a slot from its nominal frequency. */
const AMBIGUOUS_LENGTH = 0.45
const MAX_KEPT_SAMPLES = 4096

/** Slots tell a frequency only up to whole turns. This checks that the samples hold the one that is nearest to `nearHz`. */
function holdsFrequency(
  samples: readonly Sample[],
  [last, slot]: [Slot, Slot],
  slotS: number,
  nearHz: number,
): boolean {
  const turns = nearHz * slotS + wrap(toTurns(inner(last, slot)) - nearHz * slotS)
  const sum = { re: 0, im: 0, weight: 0 }
  for (const sample of samples) {
    const place = sample.time / slotS - slot.number
    const weight = 1 - Math.abs(place)
    if (weight <= 0 || !sample.valid) continue
    const { re, im } = inner(unit(2 * Math.PI * turns * place), sample)
    sum.re += weight * re
    sum.im += weight * im
    sum.weight += weight
  }
  return Math.hypot(sum.re, sum.im) >= (sum.weight * slot.value) / 2
}

/** Makes slots of the samples of the configured input, which `take` is given. */
export function defaultSignal(
  node: NodeContext,
  input: Pick<ConfiguredInput, 'isAliased'>,
  onSlot: (slot: Slot) => void,
): { signal: OwnSignal; take: (samples: readonly Sample[]) => void } {
  const { coherence, meshTime } = node
  const config = signalConfig(node.config)
  const omega = Math.abs(signalOmega(config))
  const step = signalStep(config) ?? 0
  const cycle = Math.max(1, omega === 0 ? 1 : (2 * Math.PI) / omega)
  // A slot that is shorter than a block would often be empty, and at different times at each site.
  const slotS = Math.min(MAX_SLOT_S, cycle * Math.max(1, Math.ceil(step / cycle - 0.01)))
  const series = new SlotSeries({ omega, slotUs: Math.round(slotS * 1e6) }, true)
  let isLive = config.source === 'stdin'
  const liveTimes = config.times ?? (config.time_column === undefined ? 'count' : 'host')
  const latencyMs = liveTimes === 'count' && !config.delay_ms ? ASSUMED_ERROR_MS : 0
  const signal: OwnSignal = {
    series,
    unsent: [],
    get isStalled() {
      return coherence.isStalled || coherence.signal.state !== 'running'
    },
    get isLive() {
      return isLive
    },
    get input() {
      const { samples, badSamples, error, state } = coherence.signal
      const times = isLive ? liveTimes : 'recorded'
      const { count: dropped, reason = null } = coherence.dropped
      const problem = error?.message ?? (state === 'ended' ? 'the signal has ended' : reason)
      return { source: config.source, times, readings: samples, dropped, bad: badSamples, problem } as const
    },
  }
  const sign = signalOmega(config) < 0 ? -1 : 1
  const recent: Sample[] = []
  function addDoubt(slot: Slot): Slot {
    if (input.isAliased) return { ...slot, ...doubt('outside-band') }
    const last = series.slots.get(slot.number - 1)
    if (sign < 0 || !last?.value || slot.value === 0 || slot.value > AMBIGUOUS_LENGTH) return slot
    const nearHz = coherence.standing()?.frequencyHz ?? omega / (2 * Math.PI)
    return holdsFrequency(recent, [last, slot], slotS, nearHz) ? slot : { ...slot, ...doubt('noisy') }
  }
  const maker = new SlotMaker(series, true, (number, measured) => {
    isLive = config.source === 'stdin' && Math.abs(number * slotS - meshTime.now() / 1000) < LIVE_WITHIN_S + slotS
    const boundMs = isLive && config.times !== 'utc' ? meshTime.boundMs() + latencyMs : 0
    const slot = addDoubt({ number, ...measured, boundMs })
    recent.splice(0, 1 + recent.findLastIndex(({ time }) => time < number * slotS))
    keepSlot(signal, slot)
    onSlot(slot)
  })
  function take(samples: readonly Sample[]): void {
    if (samples[0] !== undefined) maker.startOverIfAfter(samples[0].time + step / 2)
    for (const sample of samples) {
      const { time, re, im, valid } = sample
      if (recent.push(sample) > 2 * MAX_KEPT_SAMPLES) recent.splice(0, MAX_KEPT_SAMPLES)
      if (Math.abs(time) < 1e12) maker.add(time, valid ? sign * Math.atan2(im, re) : NaN, time + step / 2)
    }
  }
  return { signal, take }
}
