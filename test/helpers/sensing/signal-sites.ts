import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { compareSites } from '../../../node/sensing/signals/compare.ts'
import { NamedSignal } from '../../../node/sensing/signals/own-signal.ts'

export const START_S = 1_800_000_000

/** A site whose clocks the test sets. `time` is in seconds since `START_S`. */
export function virtualSite(name: string, settings: object, { boundMs = 0, hostAheadMs = 0 } = {}) {
  const clock = { time: 0 }
  const meshTime = {
    now: () => 1000 * (START_S + clock.time),
    boundMs: () => boundMs,
    fromHost: (ms: number) => ms - hostAheadMs,
  }
  const init = { meshTime, now: () => 1000 * clock.time, onSlot: () => undefined }
  const signal = new NamedSignal({ name: 'x', push: true, ...settings }, init)
  return {
    clock,
    signal,
    /** Sends stamped samples of a function of time, in ten batches a second. */
    hear(wave: (time: number) => number, seconds: number, rateHz = 1000) {
      for (let batch = 0; batch < 10 * seconds; batch++) {
        const times = Array.from({ length: rateHz / 10 }, (_, k) => batch / 10 + k / rateHz)
        clock.time = (batch + 1) / 10
        signal.take({ values: times.map(wave), times: times.map((time) => START_S + time + hostAheadMs / 1000) })
      }
      return this
    },
    site: () => ({ ...signal.series, peerId: name, name, isOwn: false, isStalled: signal.isStalled }),
  }
}

export function compared(...sites: ReturnType<typeof virtualSite>[]) {
  return compareSites(
    'x',
    sites.map(({ site }) => site()),
  )
}

/** Mains whose frequency wanders by 50 mHz either way, with a third harmonic, an offset and noise. */
export function mains(lagDegrees: number, seed = 1): (time: number) => number {
  const random = mulberry32(seed)
  return (time) => {
    const phase =
      2 * Math.PI * 50 * time - 0.05 * 40 * Math.cos((2 * Math.PI * time) / 40) - (lagDegrees * Math.PI) / 180
    return 325 * Math.cos(phase) + 15 * Math.cos(3 * phase) + 2 + 20 * (random() - 0.5)
  }
}
