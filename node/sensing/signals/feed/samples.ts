import type { Clock } from '../../inputs/index.ts'

const BATCH_S = 0.05
/** A source that gets this far ahead of the clock is a recording. A sound card is ahead only by what its pipe held. */
const MAX_LEAD_S = 30
/** No sound card runs faster than this, compared with its nominal rate. */
const MAX_SPEED = 1.01
/** The first samples are held until the source has been no faster than twice the clock for this long. */
const PROBE_S = 1

/** Keeps one sample of each `factor`, as a triangular mean, so that higher tones do not fold onto the rhythm. */
export async function* decimate(source: AsyncIterable<Float64Array[]>, factor: number): AsyncGenerator<number[]> {
  let [current, next, at] = [0, 0, 0]
  for await (const [samples] of source) {
    const means: number[] = []
    for (const sample of samples!) {
      // A sample that is not a number counts as silence.
      current += (factor - at) * (sample || 0)
      next += at * (sample || 0)
      if (++at < factor) continue
      means.push(current / factor ** 2)
      ;[current, next, at] = [next, 0, 0]
    }
    yield means
  }
}

/** Passes a live source on as it arrives, and plays a recording at its own speed. */
export async function* paceSamples(
  source: AsyncIterable<number[]>,
  rateHz: number,
  clock: Clock,
  stop: AbortSignal,
): AsyncGenerator<number[]> {
  const batchLength = Math.ceil(BATCH_S * rateHz)
  const held: number[] = []
  let [count, isLive] = [0, false]
  let probe = { elapsedS: 0, count: 0 }
  let startMs: number | undefined
  /** When the last batch of a recording was due. */
  let dueMs: number | undefined
  async function* play(least: number): AsyncGenerator<number[]> {
    while (held.length >= least && !stop.aborted) {
      const batch = held.splice(0, batchLength)
      dueMs = (dueMs ?? clock.now()) + (1000 * batch.length) / rateHz
      await clock.sleep(Math.max(0, dueMs - clock.now()), stop)
      yield batch
    }
  }
  for await (const samples of source) {
    held.push(...samples)
    count += samples.length
    startMs ??= clock.now()
    const elapsedS = (clock.now() - startMs) / 1000
    if (count - probe.count > 2 * PROBE_S * rateHz + samples.length) probe = { elapsedS, count }
    isLive ||= elapsedS - probe.elapsedS >= PROBE_S
    if (dueMs !== undefined || count / rateHz > MAX_SPEED * elapsedS + MAX_LEAD_S) yield* play(batchLength)
    else if (isLive && held.length >= batchLength) yield held.splice(0)
  }
  yield* play(1)
  stop.throwIfAborted()
}
