import type { MeshTime } from '../../host/mesh-time.ts'
import type { Reading } from '../goertzel.ts'
import type { SignalConfig } from './config.ts'
import { CountedTimes } from './counted-times.ts'
import type { Clock } from './events.ts'

/** Unix time in 1973. A smaller time counts from the start of the sensor. */
const LEAST_DATE_S = 1e8
/** A stamp that is further than this from now belongs to a recording. */
const LIVE_WITHIN_S = 3600

/** Moves the readings of a live stream to mesh time (docs/signals.md, "Times"). Recordings keep their times. */
export function liveTimes(
  { times, delay_ms: delayMs = 0 }: SignalConfig,
  meshTime: MeshTime,
  clock: Clock,
): (source: AsyncIterable<Reading[]>) => AsyncGenerator<Reading[]> {
  const counted = new CountedTimes()

  function convert(batch: Reading[], newest: number): Reading[] {
    const now = meshTime.now() / 1000
    if (times === 'count' || (times === undefined && newest < LEAST_DATE_S)) {
      const monotonic = clock.now() / 1000
      counted.arrived(newest, monotonic)
      if (counted.offsetAt(newest) === undefined) return batch
      return shifted(batch, (time) => counted.offsetAt(time)! + now - monotonic - delayMs / 1000)
    }
    if (Math.abs(newest - now) > LIVE_WITHIN_S) return batch
    const offset = times === 'utc' ? 0 : meshTime.fromHost(newest * 1000) / 1000 - newest
    return shifted(batch, () => offset - delayMs / 1000)
  }

  return async function* (source) {
    for await (const batch of source) yield batch.length === 0 ? batch : convert(batch, batch.at(-1)!.time)
  }
}

function shifted(batch: readonly Reading[], offsetAt: (time: number) => number): Reading[] {
  return batch.map(({ time, value, valid }) => ({ time: time + offsetAt(time), value, valid }))
}
