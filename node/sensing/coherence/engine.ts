import type { CoherenceDocument, CoherenceValue } from './schemas.ts'
import { magnitudeSquared, ZERO, type Complex } from './complex.ts'
import { falseAlarm, syncFalseAlarm } from './statistics.ts'
import { createSync, readSync, syncStep, type SyncState } from './sync-layer.ts'
import { createTransducer, step, type Sample, type TransducerState } from './transducer.ts'
import type { TransducerConfig } from './transducer-params.ts'

export interface EngineInit {
  /** Either transducer is absent if it is switched off, but at least one is present. */
  emissary: TransducerConfig | undefined
  /** Absent on a light node. */
  master: TransducerConfig | undefined
  threshold: number
  phaseThreshold: number
}

interface Own {
  t: Complex
  nEff: number
  collapsed: boolean
}

/** The transducers that a role runs, on one stream of samples. Synchronous and without a clock. */
export interface Engine {
  advance(batch: readonly Sample[]): void
  /** T_P of this node: T_sync, or the T of the one transducer that runs. */
  readonly own: Own
  document(): Pick<CoherenceDocument, 'emissary' | 'master' | 'sync'>
}

/** @throws {CodedError} E_WINDOW_TOO_SHORT, E_TRANSDUCER_CONFIG */
export function createEngine(init: EngineInit): Engine {
  const { emissary, master } = init
  if (emissary !== undefined && master !== undefined) return fullEngine(init, master, emissary)
  if (emissary !== undefined) return singleEngine('emissary', emissary)
  return master === undefined ? SILENT : singleEngine('master', master)
}

function fullEngine(init: EngineInit, master: TransducerConfig, emissary: TransducerConfig): Engine {
  const { threshold, phaseThreshold } = init
  let state: SyncState = createSync(createTransducer(master), createTransducer(emissary), {
    threshold,
    phaseThreshold,
  })
  return {
    advance(batch) {
      for (const sample of batch) state = syncStep(state, sample)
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

function singleEngine(name: 'emissary' | 'master', config: TransducerConfig): Engine {
  let state = createTransducer(config)
  return {
    advance(batch) {
      for (const sample of batch) state = step(state, sample)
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
    advance(batch) {
      if ((batch[0]?.time ?? Infinity) < newest - toleranceS) [engine, newest] = [create(), -Infinity]
      newest = Math.max(newest, batch.at(-1)?.time ?? newest)
      engine.advance(batch)
    },
    get own() {
      return engine.own
    },
    document: () => engine.document(),
  }
}

/** The engine of a node without a signal. It never reports coherence. */
export const SILENT: Engine = {
  advance: () => undefined,
  own: { t: ZERO, nEff: 0, collapsed: false },
  document: () => ({ emissary: null, master: null, sync: null }),
}

function valueOf(state: TransducerState): CoherenceValue {
  return coherenceValue(state, falseAlarm)
}

/** Adds the false-alarm rate, which must accompany every coherence value (docs/coherence.md P5). */
function coherenceValue({ t, nEff, collapsed }: Own, alarm: (nEff: number, power: number) => number): CoherenceValue {
  const power = magnitudeSquared(t)
  return { t: [t.re, t.im], magnitudeSquared: power, collapsed, nEff, falseAlarm: alarm(nEff, power) }
}
