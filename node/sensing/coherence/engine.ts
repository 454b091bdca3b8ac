import type { CoherenceDocument, CoherenceValue, LockStatus } from './schemas.ts'
import {
  magnitudeSquared,
  ZERO,
  type Complex,
  falseAlarm,
  syncFalseAlarm,
  createSync,
  readSync,
  syncStep,
  createTransducer,
  resumed,
  step,
  sumsOf,
  type Sample,
  type Sums,
  type TransducerState,
  type TransducerConfig,
} from '../phase/index.ts'
import { LockStatusWatch } from './lock-status.ts'

export interface EngineInit {
  /** Either transducer is absent if it is switched off, but at least one is present. */
  emissary: TransducerConfig | undefined
  /** Absent on a light node. */
  master: TransducerConfig | undefined
  threshold: number
  phaseThreshold: number
}

interface OwnCoherence {
  t: Complex
  nEff: number
  collapsed: boolean
}

type Gathered = { readonly [name in 'emissary' | 'master']?: Sums | undefined }

/** The transducers that a role runs, on one stream of samples. Synchronous and without a clock. */
export interface Engine {
  /** @param onLatch - is called after each sample that changes `own.collapsed`, with the sample's time */
  advance(batch: readonly Sample[], onLatch?: (timeS: number) => void): void
  /** T_P of this node: T_sync, or the T of the one transducer that runs. */
  readonly own: OwnCoherence
  document(): Pick<CoherenceDocument, 'emissary' | 'master' | 'sync'>
  standing(): LockStatus | null
  /** Returns the sums of the transducers and the time of their last sample, or undefined before the first sample. */
  save(): (Gathered & { sampleS: number }) | undefined
  /** Continues from saved sums, as if their last sample had come at `sampleS`. */
  resume(gathered: Gathered, sampleS: number): void
}

/** One or two transducers. */
interface Transducers extends Omit<Engine, 'standing' | 'save'> {
  /** The quickest comes first. */
  readonly states: readonly TransducerState[]
}

/** @throws {CodedError} E_WINDOW_TOO_SHORT, E_TRANSDUCER_CONFIG */
export function createEngine(init: EngineInit): Engine {
  const { emissary, master } = init
  const only = emissary ?? master
  if (only === undefined) return SILENT
  const inner =
    emissary !== undefined && master !== undefined
      ? both(init, master, emissary)
      : single(emissary === undefined ? 'master' : 'emissary', only)
  const watch = new LockStatusWatch()
  const names = (['emissary', 'master'] as const).filter((name) => init[name] !== undefined)
  return {
    advance(batch, onLatch) {
      inner.advance(batch, onLatch)
      watch.note(batch, inner.states, inner.own.collapsed)
    },
    get own() {
      return inner.own
    },
    document: inner.document,
    standing: () => watch.standing(inner.states, inner.own.collapsed),
    save() {
      const { states } = inner
      const gathered = Object.fromEntries(names.map((name, at) => [name, sumsOf(states[at]!)]))
      return Number.isFinite(states[0]!.time) ? { ...gathered, sampleS: states[0]!.time } : undefined
    },
    resume: inner.resume,
  }
}

function both(init: EngineInit, master: TransducerConfig, emissary: TransducerConfig): Transducers {
  let state = createSync(createTransducer(master), createTransducer(emissary), init)
  return {
    advance(batch, onLatch) {
      for (const sample of batch) {
        const { collapsed } = state
        state = syncStep(state, sample)
        if (state.collapsed !== collapsed) onLatch?.(sample.time)
      }
    },
    resume(gathered, sampleS) {
      const [slow, quick] = [
        resumed(state.master, gathered.master, sampleS),
        resumed(state.emissary, gathered.emissary, sampleS),
      ]
      state = { ...state, master: slow, emissary: quick }
    },
    get states() {
      return [state.emissary, state.master]
    },
    get own() {
      return { t: state.t, nEff: Math.min(state.master.nEff, state.emissary.nEff), collapsed: state.collapsed }
    },
    document() {
      const sync = readSync(state)
      return {
        emissary: valueOf(state.emissary),
        master: valueOf(state.master),
        sync: {
          ...coherenceValue(sync, syncFalseAlarm),
          deltaMagnitude: sync.deltaMagnitude,
          deltaArgument: sync.deltaArgument,
          realignments: sync.realignments,
        },
      }
    },
  }
}

function single(name: 'emissary' | 'master', config: TransducerConfig): Transducers {
  let state = createTransducer(config)
  return {
    advance(batch, onLatch) {
      for (const sample of batch) {
        const { collapsed } = state
        state = step(state, sample)
        if (state.collapsed !== collapsed) onLatch?.(sample.time)
      }
    },
    resume: (gathered, sampleS) => void (state = resumed(state, gathered[name], sampleS)),
    get states() {
      return [state]
    },
    get own() {
      return { t: state.t, nEff: state.nEff, collapsed: state.collapsed }
    },
    document: () => ({ emissary: null, master: null, sync: null, [name]: valueOf(state) }),
  }
}

/**
 * Starts over when the samples go back by more than `toleranceS`, as they do when a wrong clock is corrected. Transducers
 * refuse such samples, so the node would report a frozen T until the time had caught up.
 */
export function restarting(create: () => Engine, toleranceS: number): Engine {
  let engine = create()
  let newest = -Infinity
  return {
    advance(batch, onLatch) {
      if ((batch[0]?.time ?? Infinity) < newest - toleranceS) [engine, newest] = [create(), -Infinity]
      newest = Math.max(newest, batch.at(-1)?.time ?? newest)
      engine.advance(batch, onLatch)
    },
    get own() {
      return engine.own
    },
    document: () => engine.document(),
    standing: () => engine.standing(),
    save: () => engine.save(),
    resume: (gathered, sampleS) => engine.resume(gathered, sampleS),
  }
}

/** The engine of a node without a signal. It never reports coherence. */
export const SILENT: Engine = {
  advance: () => undefined,
  own: { t: ZERO, nEff: 0, collapsed: false },
  document: () => ({ emissary: null, master: null, sync: null }),
  standing: () => null,
  save: () => undefined,
  resume: () => undefined,
}

function valueOf(state: TransducerState): CoherenceValue {
  return coherenceValue(state, falseAlarm)
}

/** Adds the false-alarm rate, which must accompany every coherence value (docs/internals/coherence.md P5). */
export function coherenceValue(
  { t, nEff, collapsed }: OwnCoherence,
  alarm: (nEff: number, power: number) => number,
): CoherenceValue {
  const power = magnitudeSquared(t)
  return { t: [t.re, t.im], magnitudeSquared: power, collapsed, nEff, falseAlarm: alarm(nEff, power) }
}
