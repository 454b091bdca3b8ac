import { untilAborted } from '../../../../protocols/shared/until-aborted.ts'
import {
  blockStep,
  createBlocks,
  type BlockParams,
  type BlockState,
  type Reading,
  BATCH_LEAST,
  type KernelSource,
  UnitPhasors,
  phasorFromPhase,
  type Sample,
} from '../../phase/index.ts'
import { signalOmega, type SignalConfig } from './config.ts'
import type { Clock } from './events.ts'
import { gaussian, mulberry32 } from './random.ts'

type Transform<A, B> = (source: AsyncIterable<A[]>) => AsyncGenerator<B[]>

// Waking more often than this costs more than the smoothness is worth.
const PACE_TICK_MS = 20
// Nobody compares a playback of this speed with the clock, so it takes larger steps.
const FAST_SPEED = 100
const FAST_PACE_TICK_MS = 100
const PACE_LONGEST_MS = 1000

/** Adds seeded Gaussian sensor noise and loses readings at `gap_rate`. */
export function disturb(config: SignalConfig): Transform<Reading, Reading> {
  const { noise = 0, gap_rate: gapRate = 0, seed = 1 } = config
  return async function* (source) {
    const random = mulberry32(seed)
    for await (const batch of source) {
      yield batch.map(({ time, value, valid }) => ({
        time,
        value: value + noise * gaussian(random),
        valid: valid && random() >= gapRate,
      }))
    }
  }
}

/**
 * Releases readings so that their time runs at `speed` seconds per second of the clock, counted from the first; ends
 * when the signal aborts.
 */
export function pace(speed: number, clock: Clock, signal: AbortSignal): Transform<Reading, Reading> {
  const tickMs = speed >= FAST_SPEED ? FAST_PACE_TICK_MS : PACE_TICK_MS
  return async function* (source) {
    let origin: number | undefined
    const started = clock.now()
    for await (const batch of source) {
      origin ??= batch[0]?.time ?? 0
      let sent = 0
      while (sent < batch.length && !signal.aborted) {
        const due = origin + ((clock.now() - started) / 1000) * speed
        const upTo = dueCount(batch, sent, due)
        if (upTo > sent) yield batch.slice(sent, upTo)
        sent = upTo
        const next = batch[sent]
        const ahead = next === undefined ? 0 : ((next.time - due) / speed) * 1000
        if (next !== undefined) await clock.sleep(Math.min(Math.max(tickMs, ahead), PACE_LONGEST_MS), signal)
      }
    }
  }
}

function dueCount(batch: readonly Reading[], from: number, due: number): number {
  let upTo = from
  while (upTo < batch.length && (batch[upTo]?.time ?? 0) <= due) upTo += 1
  return upTo
}

/**
 * The front end, which converts phases or Goertzel blocks of raw samples to phasors. Batches of 256 or more use the
 * kernels, and smaller ones use TypeScript. The results agree to 1e-12.
 */
export function phasors(config: SignalConfig, kernels: KernelSource, stretches?: boolean): Transform<Reading, Sample> {
  const { block = 1 } = config
  return async function* (source) {
    const blocks = config.block === undefined ? undefined : createBlocks({ ...blockParams(config), stretches })
    let units: UnitPhasors | undefined
    try {
      for await (const batch of source) {
        if (Math.max(block, batch.length) >= BATCH_LEAST) units ??= new UnitPhasors(await kernels())
        const samples = blocks === undefined ? phaseSamples(batch, units) : blockSamples(blocks, batch, units)
        if (samples.length > 0) yield samples
      }
    } finally {
      units?.free()
    }
  }
}

function blockParams({ block = 1, rate_hz: rate, noise_gate: noiseGate = 0, ...config }: SignalConfig): BlockParams {
  return { omega: signalOmega(config), block, step: rate === undefined ? undefined : 1 / rate, noiseGate }
}

function phaseSamples(batch: readonly Reading[], units: UnitPhasors | undefined): Sample[] {
  if (units === undefined || batch.length < BATCH_LEAST) return batch.map(phaseSample)
  const { re, im } = units.of(batch.length, (k) => batch[k]!.value)
  return batch.map(({ time, valid }, k) => ({ time, re: re[k]!, im: im[k]!, valid }))
}

function phaseSample({ time, value, valid }: Reading): Sample {
  const u = phasorFromPhase(value)
  return { time, re: u.re, im: u.im, valid }
}

/** Small corrections of mesh time only make a block longer. */
const MAX_STEP_BACK_S = 1

function blockSamples(blocks: BlockState, batch: readonly Reading[], units: UnitPhasors | undefined): Sample[] {
  const samples: Sample[] = []
  // When mesh time goes back, the open block would otherwise not be closed until the time had caught up.
  const earliest = blocks.start - (blocks.params.step ?? 0) - MAX_STEP_BACK_S
  if ((batch[0]?.time ?? Infinity) < earliest) Object.assign(blocks, createBlocks(blocks.params))
  for (const reading of batch) for (const sample of blockStep(blocks, reading, units)) samples.push(sample)
  return samples
}

/** Shows each batch to a listener. */
export function tap(onBatch: (batch: readonly Reading[]) => void): Transform<Reading, Reading> {
  return async function* (source) {
    for await (const batch of source) {
      onBatch(batch)
      yield batch
    }
  }
}

/** Ends a source when the signal aborts, also while it waits for input that may never come. */
export async function* until<T>(source: AsyncIterable<T>, signal: AbortSignal): AsyncGenerator<T> {
  try {
    yield* untilAborted(source, signal)
  } catch (error) {
    if (!signal.aborted || error !== signal.reason) throw error
  }
}
