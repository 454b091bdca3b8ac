import type { MeshTime } from '../../../base/host/mesh-time.ts'
import type { Reading } from '../../phase/index.ts'
import { formatOffset } from '../../../base/cli/span-text.ts'
import type { SignalConfig } from './config.ts'
import { CountedTimes } from './counted-times.ts'
import type { Clock } from './events.ts'

/** Unix time in 1973. A smaller time counts from the start of the sensor. */
const LEAST_DATE_S = 1e8
/** A stamp that is further than this from now belongs to a recording. */
const LIVE_WITHIN_S = 3600
/** A reading may be stamped this far ahead of mesh time. */
const MAX_AHEAD_S = 2

/**
 * Picks out the readings of a live stream whose dates lie in the future or go backwards. The table reader must not see
 * them, because it would take a few in a row for a new clock, and shift all later times.
 */
export function wrongTimes(
  { times }: SignalConfig,
  meshTime: MeshTime,
  onDropped: (reason: string) => void,
): (time: number, last: number) => boolean {
  let horizon = -Infinity
  return (time, last) => {
    if (times === 'count' || (time >= last && time <= horizon)) return false
    const mesh = meshTime.now()
    const now = (times === 'utc' ? mesh : 2 * mesh - meshTime.fromHost(mesh)) / 1000
    const [isLive, wasLive] = [time, last].map((one) => Math.abs(one - now) <= LIVE_WITHIN_S)
    horizon = now + MAX_AHEAD_S
    if (time > horizon && (isLive || wasLive))
      onDropped(`readings with times in the future were dropped, ${formatOffset(time - now)} ahead of this node`)
    else if (time < last && isLive && wasLive)
      onDropped(`readings with backward times were dropped, ${formatOffset(last - time)} before the last one`)
    else return false
    return true
  }
}

/** Holds a stream back during the wait after a crash. */
export async function* withKnownTime<T>(source: AsyncIterable<T>, { waiting }: MeshTime): AsyncGenerator<T> {
  for await (const batch of source) {
    await waiting?.()
    yield batch
  }
}

/** Moves the readings of a live stream to mesh time (docs/features/signals.md, "Times"). Recordings keep their times. */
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
