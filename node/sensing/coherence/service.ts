import type { Role } from '../../../protocols/admission/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { KernelFault } from '../../../wasm/index.ts'
import type { Config } from '../../base/config/schema.ts'
import { errorBody, type ErrorDocument } from '../../base/host/errors.ts'
import type { MeshTime } from '../../base/host/mesh-time.ts'
import type { SignalDocument } from './schemas.ts'
import type { Service } from '../../base/host/service.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { Log } from '../../base/telemetry/log.ts'
import { DroppedReadings } from './dropped-readings.ts'
import { createEngine, restarting, SILENT, type Engine } from './engine.ts'
import { createIngest, signalStep, type IngestDeps, type IngestEvent, type SignalConfig } from './ingest/index.ts'
import { kernelSource } from './kernels.ts'
import { keyedReference } from './keyed.ts'
import { engineInit, signalConfig } from './settings.ts'
import type { Sample } from './transducer.ts'

/** This many bad samples of a stream are reported individually. Later ones are only counted. */
const MAX_TOLD_BAD_SAMPLES = 10
/** The limit on messages about the input of one stream. */
const MAX_TOLD_TEXTS = 10
/** The monotonic clock stands still while a machine sleeps. A time of day that has gained this much shows the pause. */
const SUSPENDED_MS = 60_000

export interface CoherenceService extends Service {
  readonly engine: Engine
  readonly signal: SignalDocument
  /** Whether samples still arrive. Without them, T is neither reported nor shown. */
  readonly isLive: boolean
  /** The source is open, but its samples are overdue. */
  readonly isStalled: boolean
  readonly dropped: DroppedReadings
  /** Makes the signal seem stalled, for `kairos chaos`. The transducers still get every sample. */
  mute(isMuted: boolean): void
  /** Calls `listener` with each batch of samples that the transducers get. */
  onSamples(listener: (samples: readonly Sample[]) => void): void
  /** The transducers' current values; null if the role runs no such transducer or the signal is silent. */
  document(): ReturnType<Engine['document']>
}

/** The events that this node publishes about its signal. */
export type SignalEvent =
  | Extract<IngestEvent, { type: 'loop' | 'end' }>
  | { type: 'bad-sample'; line: number; error: ErrorDocument }
  | { type: 'failed'; error: ErrorDocument }

export interface CoherenceInit {
  config: Config
  role: Role
  peerId: string
  log: Log
  onEvent: (event: SignalEvent) => void
  /** Counts what went wrong below the batched kernels. */
  onKernelFault: (fault: KernelFault) => void
  stdin?: AsyncIterable<Uint8Array>
  meshTime?: MeshTime
}

/**
 * Runs the ingest into the transducers. If the signal ends or fails, the node says so and stops reporting, but keeps
 * running.
 *
 * @throws {CodedError} E_WINDOW_TOO_SHORT, E_WINDOW_UNDER_CYCLE, E_SIGNAL_CONFIG for a configuration that cannot work
 */
export function createCoherence(init: CoherenceInit): CoherenceService {
  const { config, role, log } = init
  const source = signalConfig(config)
  const { emissary, master } = engineInit(config, role)
  const listens = source.source !== 'none' && (emissary ?? master) !== undefined
  const signal: SignalDocument = { state: 'none', samples: 0, badSamples: 0, passes: 0 }
  const told = new Set<string>()
  const abort = new AbortController()
  const [patienceMs, startedAt] = [silenceAfterMs(config, source), performance.now()]
  const engine = listens ? restarting(() => buildEngine(init, source), patienceMs / 1000) : SILENT
  let [lastSample, isMuted] = [{ at: -Infinity, time: -Infinity }, false]
  const listeners: ((samples: readonly Sample[]) => void)[] = []
  let done: Promise<void> = Promise.resolve()
  const dropped = new DroppedReadings()

  function onEvent(event: IngestEvent): void {
    if (event.type === 'bad-sample') return noteBadSample(init, signal, event)
    if (event.type === 'dropped') dropped.note(event.text)
    if ('text' in event) return noteText(log, told, event)
    if (event.type === 'loop') signal.passes = event.pass
    init.onEvent(event)
  }

  async function run(): Promise<void> {
    signal.state = 'running'
    try {
      for await (const batch of createIngest(source, { signal: abort.signal, onEvent, ...depsOf(init) })) {
        engine.advance(batch)
        if (isMuted) continue
        for (const listener of listeners) listener(batch)
        signal.samples += batch.length
        lastSample = { at: performance.now(), time: machineTime() }
      }
      signal.state = 'ended'
    } catch (error) {
      noteFailure(init, signal, error)
    }
  }

  const isLive = (): boolean => isWithin(lastSample, patienceMs)

  return {
    name: 'coherence',
    engine,
    signal,
    get isLive() {
      return isLive()
    },
    get isStalled() {
      return signal.state === 'running' && !isLive() && performance.now() - startedAt > patienceMs
    },
    dropped,
    mute: (isOn) => void (isMuted = isOn),
    onSamples: (listener) => void listeners.push(listener),
    document: () => (isLive() ? engine : SILENT).document(),
    async start() {
      if (listens) done = run()
    },
    async stop() {
      abort.abort()
      await done
    },
  }
}

function isWithin({ at, time }: { at: number; time: number }, ms: number): boolean {
  return performance.now() - at <= ms && machineTime() - time <= ms + SUSPENDED_MS
}

function depsOf(init: CoherenceInit): Pick<IngestDeps, 'kernels' | 'stdin' | 'meshTime'> {
  // A keyed reference is numbered by the sensor's own times, so they must stay as they are.
  const meshTime = init.config.signal.reference === 'keyed' ? undefined : init.meshTime
  return { kernels: kernelsOf(init), meshTime, ...(init.stdin === undefined ? {} : { stdin: init.stdin }) }
}

function kernelsOf({ log, onKernelFault }: CoherenceInit): ReturnType<typeof kernelSource> {
  return kernelSource((fault) => {
    const { kind, engine, cause } = fault
    log.warn('the wasm kernels failed; falling back to TypeScript', { kind, engine, reason: messageOf(cause) })
    onKernelFault(fault)
  })
}

/** Logs each text only once, because a looping recording repeats its messages. */
function noteText(log: Log, told: Set<string>, { type, text }: Extract<IngestEvent, { text: string }>): void {
  if (told.has(text) || told.size >= MAX_TOLD_TEXTS) return
  told.add(text)
  if (type === 'input') log.info('reads the signal', { input: text })
  else log.warn('the signal may mislead', { reason: text })
}

function noteFailure(init: CoherenceInit, signal: SignalDocument, error: unknown): void {
  signal.state = 'failed'
  signal.error = errorBody(error).error
  init.log.error('the signal failed; the node keeps running', { ...signal.error })
  init.onEvent({ type: 'failed', error: signal.error })
}

/** Limits the reports of bad samples, so that a stream of garbage cannot flood the log or the events. */
function noteBadSample(init: CoherenceInit, signal: SignalDocument, bad: { line: number; error: unknown }): void {
  if (++signal.badSamples > MAX_TOLD_BAD_SAMPLES) return
  const { error } = errorBody(bad.error)
  init.log.warn('bad sample taken as invalid', { line: bad.line, reason: error.message })
  init.onEvent({ type: 'bad-sample', line: bad.line, error })
}

function buildEngine({ config, role, peerId }: CoherenceInit, source: SignalConfig): Engine {
  const key = config.signal.reference === 'keyed' ? config.signal.key : undefined
  const reference = key === undefined ? undefined : keyedReference(Buffer.from(key, 'hex'), peerId)
  return createEngine(engineInit(config, role, signalStep(source), reference))
}

/**
 * Returns the pause after which a signal counts as silent. It tolerates gaps in a slow signal and pauses in a fast one.
 */
function silenceAfterMs({ phase }: Config, source: SignalConfig): number {
  const speed = source.source === 'stdin' ? 1 : (source.speed ?? 1)
  const stepMs = speed === 'max' ? 0 : ((signalStep(source) ?? 0) * 1000) / speed
  return phase.stale_periods * Math.max(phase.rate_s * 1000, stepMs)
}
