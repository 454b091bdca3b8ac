import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { DEFAULT_SIGNAL } from '../../../protocols/signals/index.ts'
import { formatOffset } from '../../base/cli/span-text.ts'
import { SlotMaker, MIN_READINGS, type Sample, INDEPENDENT } from '../phase/index.ts'
import { shortestWindow, type CoherenceService, type Windows } from '../coherence/index.ts'
import type { Consumer, NamedSignal } from './own-signal.ts'
import type { SignalSettings } from './routes.ts'
import { shapeOf } from './settings.ts'

/** Shorter blocks would cost work and gain nothing. */
const MIN_BLOCK_S = 0.02
/** A report describes the present, so readings that are older than this do not reach the transducers. */
const MAX_AGE_S = 60
/** The windows of a fast signal. The Master's is short enough for a person to wait for the first phase lock. */
const USUAL: Windows = { emissary: 1, master: 30 }

/** @throws {CodedError} E_SIGNAL_EXISTS, E_INVALID_INPUT unless a further signal can feed the chain */
export function requireFreeChain({ feed, hasTransducers }: CoherenceService): void {
  if (!hasTransducers)
    throw new CodedError('E_INVALID_INPUT', 'this node runs no transducer, so no signal can feed the chain', {
      hint: `run ${kairos('config set emissary.enabled true')} and restart the node, or leave out --chain`,
    })
  if (feed === undefined) return
  const remedy =
    feed.name === DEFAULT_SIGNAL
      ? `run ${kairos('config set signal.source none')} and restart the node`
      : `run ${kairos(`signal rm ${feed.name}`)}`
  throw new CodedError('E_SIGNAL_EXISTS', `the signal ${feed.name} already feeds the chain`, {
    hint: `a node has one such signal; leave out --chain, or first ${remedy}`,
  })
}

/** The seconds between two samples: the fewest whole cycles that can be fitted, or a slot if the rate is unknown. */
function blockOf(settings: SignalSettings): number {
  const { rhythmHz = 1, rateHz, phases = false } = settings
  const slotS = shapeOf(settings).slotUs / 1e6
  if (rateHz === undefined) return slotS
  const leastS = Math.max(MIN_BLOCK_S, MIN_READINGS / rateHz)
  if (phases) return leastS
  // Near two readings a cycle, a block must span the beat between the rhythm and its alias.
  const cycles = Math.ceil(rhythmHz * Math.max(leastS, 1 / (rateHz - 2 * rhythmHz)) - 1e-6)
  return Math.max(1, cycles) / rhythmHz
}

/** The windows are widened until noise cannot phase-lock them, and the Master's is at least twice the Emissary's. */
function windowsOf(settings: SignalSettings, threshold: number): Windows {
  const emissary = Math.max(USUAL.emissary, shortestWindow(blockOf(settings), INDEPENDENT, threshold))
  return { emissary, master: Math.max(settings.windowS ?? USUAL.master, 2 * emissary) }
}

/** Attaches the transducers to a signal. Its readings are fitted as for slots, but in blocks that are as short as can be. */
export function feedChain(coherence: CoherenceService, signal: NamedSignal): Consumer {
  const { name, phases = false } = signal.settings
  const { omega, slotUs } = signal.series
  const blockUs = Math.round(blockOf(signal.settings) * 1e6)
  const step = blockUs / 1e6
  let samples: Sample[] = []
  const blocks = new SlotMaker({ omega, slotUs: blockUs }, phases, (number, { re, im, value }) => {
    samples.push({ time: number * step, re, im, valid: value > 0 })
  })
  const pauseS = Math.max(step, slotUs / 1e6)
  const windows = windowsOf(signal.settings, coherence.threshold)
  const identity = JSON.stringify([name, omega, phases])
  coherence.attach({ name, identity, omega: omega!, step, independent: INDEPENDENT, windows, pauseS })
  return {
    begin: (latest) => blocks.startOverIfAfter(latest),
    add: (time, value) => void blocks.add(time, value),
    end() {
      const oldest = signal.meshTimeMs / 1000 - MAX_AGE_S - 3 * pauseS
      const recent = samples.filter(({ time }) => time >= oldest)
      if (recent.length > 0) coherence.advance(recent)
      else if (samples.length > 0) {
        const age = formatOffset(signal.meshTimeMs / 1000 - samples.at(-1)!.time)
        signal.note(
          `the readings are too old to feed the chain, ${age} behind this node; check the sensor’s clock, or give --times count`,
        )
      }
      samples = []
    },
  }
}
