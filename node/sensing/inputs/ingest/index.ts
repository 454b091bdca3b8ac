import { pipe } from 'it-pipe'
import { rest } from '../../../../protocols/shared/pause.ts'
import { kernelSource, type Sample } from '../../phase/index.ts'
import { checkSignal, type SignalConfig } from './config.ts'
import type { Clock, IngestDeps } from './events.ts'
import { liveTimes, withKnownTime, wrongTimes } from './live-times.ts'
import { readSource } from './sources.ts'
import { disturb, pace, phasors, tap, until } from './transforms.ts'

export {
  checkSignal,
  signalOmega,
  signalStep,
  type SignalConfig,
  type SyntheticConfig,
  type SyntheticShape,
} from './config.ts'
export type { Clock, IngestDeps, IngestEvent, OnIngestEvent } from './events.ts'
export { gaussian, mulberry32 } from './random.ts'

export const systemClock: Clock = {
  now: () => performance.now(),
  sleep: rest,
}

/**
 * The samples of a configured signal, in batches: source → readings → noise and gaps → pace → front end. One hop per
 * batch, not per sample. Nothing is read before the first batch is asked for.
 *
 * @returns batches of at least one sample; ends at the end of the source or when the signal aborts. The iteration
 *   throws a CodedError E_INPUT_… on bad input (with the line number) or an unreadable file
 * @throws CodedError E_SIGNAL_CONFIG, E_WINDOW_UNDER_CYCLE at once, as {@link checkSignal}
 */
export function createIngest(config: SignalConfig, deps: IngestDeps): AsyncIterable<Sample[]> {
  checkSignal(config)
  const { signal, onEvent = () => undefined, clock = systemClock, stdin = process.stdin } = deps
  const { kernels = kernelSource() } = deps
  let count = 0
  const counted = tap((batch) => {
    count += batch.length
    deps.onReadings?.(batch)
  })
  const { ahead, onElapsed, header } = deps
  const meshTime = config.source === 'stdin' ? deps.meshTime : undefined
  const drops = meshTime && wrongTimes(config, meshTime, (text) => onEvent({ type: 'dropped', text }))
  const raw = deps.readings ?? readSource(config, { onEvent, clock, stdin, ahead, onElapsed, drops, header })
  const read = until(meshTime === undefined ? raw : withKnownTime(raw, meshTime), signal)
  const source = meshTime === undefined ? read : liveTimes(config, meshTime, clock)(read)
  const speed = config.source === 'stdin' ? 'max' : (config.speed ?? 1)
  const paced = speed === 'max' ? source : pace(speed, clock, signal)(source)
  const disturbed = (config.noise ?? 0) > 0 || (config.gap_rate ?? 0) > 0 ? disturb(config)(paced) : paced
  return pipe(disturbed, counted, phasors(config, kernels, deps.stretchesBlocks), async function* (samples) {
    yield* samples
    onEvent({ type: 'end', readings: count })
  })
}
