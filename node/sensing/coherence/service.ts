import { hash } from 'node:crypto'
import type { Reference } from '../../../consensus/chain/types.ts'
import type { Role } from '../../../protocols/admission/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { KernelFault } from '../../../wasm/index.ts'
import type { Config } from '../../base/config/schema.ts'
import { errorBody, type ErrorDocument } from '../../base/host/errors.ts'
import type { MeshTime } from '../../base/host/mesh-time.ts'
import type { SignalDocument, LockStatus } from './schemas.ts'
import type { Service } from '../../base/host/service.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { Log } from '../../base/telemetry/log.ts'
import { DEFAULT_SIGNAL } from '../../../protocols/signals/names.ts'
import { DroppedReadings } from './dropped-readings.ts'
import { createEngine, restarting, SILENT, type Engine } from './engine.ts'
import { createIngest, type IngestDeps, type IngestEvent } from './ingest/index.ts'
import { kernelSource } from './kernels.ts'
import { keyedReference } from './keyed.ts'
import { pipeHeader } from './pipe-header.ts'
import type { Resumption } from './resumption.ts'
import { engineInit, sampleShapeOf, signalConfig, type SampleShape } from './settings.ts'
import { SiteEngine } from './site-engine.ts'
import { AliasCheck } from './tracking/alias-check.ts'
import type { Sample } from './transducer.ts'

/** This many bad samples of a stream are reported individually. Later ones are only counted. */
const MAX_TOLD_BAD_SAMPLES = 10
/** The limit on messages about the input of one stream. */
const MAX_TOLD_TEXTS = 10
/** The monotonic clock stands still while a machine sleeps. A time of day that has gained this much shows the pause. */
const SUSPENDED_MS = 60_000
const NEVER = { at: -Infinity, time: -Infinity }

/** The one signal of a node that feeds its transducers, and through them the chain. */
export interface Feed extends SampleShape {
  readonly name: string
  /** The longest usual pause between two batches of samples, in seconds of real time. */
  readonly pauseS: number
  /** Seconds of the signal's time in one second of real time; by default 1. */
  readonly speed?: number
  /** Stays the same while the samples mean the same. Only a feed that has it keeps its state through a restart. */
  readonly identity?: string | undefined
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
  /** Called when a signal is attached to the running node. */
  onAttached: () => void
  /** The node's directory. */
  root?: string
  stdin?: AsyncIterable<Uint8Array>
  meshTime?: MeshTime
  resumption?: Resumption
  /** The reference that the chain asks for; by default the oscillator. */
  reference?: () => Reference
}

/**
 * Runs the transducers on the signal that is attached. The configuration's signal is read here and attached from the
 * start. If it ends or fails, the node says so and stops reporting, but keeps running.
 */
export class CoherenceService implements Service {
  readonly name = 'coherence'
  readonly engine: SiteEngine
  feed: Feed | undefined
  readonly signal: SignalDocument = { state: 'none', samples: 0, badSamples: 0, passes: 0 }
  readonly dropped = new DroppedReadings()
  /** Makes the signal seem stalled, for `kairos chaos`. The transducers still get every sample. */
  isMuted = false
  readonly #lockListeners: ((timeS?: number) => void)[] = []
  readonly #init: CoherenceInit
  readonly #abort = new AbortController()
  readonly #listeners: ((samples: readonly Sample[]) => void)[] = []
  #aliases: AliasCheck | undefined
  #staleAfterMs = 0
  #attachedAt = 0
  #lastSample = NEVER
  #done: Promise<void> = Promise.resolve()

  /** @throws {CodedError} E_WINDOW_TOO_SHORT, E_WINDOW_UNDER_CYCLE, E_SIGNAL_CONFIG for a configuration that cannot work */
  constructor(init: CoherenceInit) {
    this.#init = init
    this.engine = new SiteEngine(this.threshold, init.reference ?? (() => 'oscillator'))
    if (init.config.signal.source !== 'none' && this.hasTransducers) this.#connect(configuredFeed(init))
  }

  get hasTransducers(): boolean {
    const { emissary, master } = engineInit(this.#init.config, this.#init.role, { omega: 0, step: undefined })
    return (emissary ?? master) !== undefined
  }

  get threshold(): number {
    return this.#init.config.kairos.coherence_threshold
  }

  /** A perfect signal becomes phase-locked within this many seconds, if its feed has windows of its own. */
  get warmUpS(): number | undefined {
    if (this.feed === undefined) return undefined
    return this.feed.windows?.[engineInit(this.#init.config, this.#init.role, this.feed).master ? 'master' : 'emissary']
  }

  /** Whether samples still arrive. Without them, T is neither reported nor shown. */
  get isLive(): boolean {
    return isWithin(this.#lastSample, this.#staleAfterMs)
  }

  /** The source is open, but its samples are overdue. */
  get isStalled(): boolean {
    return this.signal.state === 'running' && !this.isLive && performance.now() - this.#attachedAt > this.#staleAfterMs
  }

  /** Whether the wave of `default` is so far from its nominal frequency that its blocks show another one. */
  get isAliased(): boolean {
    return this.#aliases?.isAliased === true
  }

  /** The transducers start from T = 0, or from their saved state. The caller makes sure that no other signal is attached. */
  attach(feed: Feed): void {
    this.#connect(feed)
    Object.assign(this.signal, { state: 'running', samples: 0 })
    this.#init.onAttached()
  }

  detach(): void {
    this.engine.transducers = SILENT
    this.#lastSample = NEVER
    this.noteLock()
    this.feed = undefined
    this.signal.state = 'none'
    this.#init.resumption?.forget()
  }

  advance(given: readonly Sample[]): void {
    const { identity = '', step = 0 } = this.feed ?? {}
    const { transducers } = this.engine
    const resumption = identity === '' ? undefined : this.#init.resumption
    const batch = resumption?.resume(transducers, identity, step, given) ?? given
    if (batch.length === 0 && given.length > 0) return
    if (batch.length > 0) resumption?.note(transducers, identity)
    if (this.isMuted) return transducers.advance(batch)
    this.#lastSample = { at: performance.now(), time: machineTime() }
    transducers.advance(batch, (timeS) => this.noteLock(timeS))
    this.noteLock(batch.at(-1)?.time)
    for (const listener of this.#listeners) listener(batch)
    this.signal.samples += batch.length
  }

  /** Calls `listener` whenever the lock may have changed, with the time of the sample if one is the cause. */
  onChange(listener: (timeS?: number) => void): void {
    this.#lockListeners.push(listener)
  }

  noteLock(timeS?: number): void {
    for (const listener of this.#lockListeners) listener(timeS)
  }

  /** Calls `listener` with each batch of samples that the transducers get. */
  onSamples(listener: (samples: readonly Sample[]) => void): void {
    this.#listeners.push(listener)
  }

  /** The transducers' current values; null if the role runs no such transducer or the signal is silent. */
  document(): ReturnType<Engine['document']> {
    return (this.isLive ? this.engine : SILENT).document()
  }

  /** @returns null if the signal is silent */
  standing(): LockStatus | null {
    let standing = this.isLive ? this.engine.standing() : null
    if (standing?.frequencyHz && this.#aliases?.confirms(standing.frequencyHz) === false)
      standing = { ...standing, frequencyHz: null }
    return standing?.leftS ? { ...standing, leftS: standing.leftS / (this.feed?.speed ?? 1) } : standing
  }

  async start(): Promise<void> {
    await this.#init.resumption?.load()
    if (this.feed !== undefined) this.#done = this.#readConfigured()
  }

  async stop(): Promise<void> {
    this.#abort.abort()
    await this.#done
    await this.#init.resumption?.flush()
  }

  #connect(feed: Feed): void {
    const { config, role } = this.#init
    const staleAfterS = config.phase.stale_periods * Math.max(config.phase.rate_s, feed.pauseS)
    this.engine.transducers = restarting(() => createEngine(engineInit(config, role, feed)), staleAfterS)
    this.feed = feed
    this.#staleAfterMs = 1000 * staleAfterS
    this.#attachedAt = performance.now()
  }

  async #readConfigured(): Promise<void> {
    const [init, { signal }] = [this.#init, this]
    const told = new Set<string>()
    const onEvent = (event: IngestEvent): void => {
      if (event.type === 'bad-sample') return noteBadSample(init, signal, event)
      if (event.type === 'dropped') this.dropped.note(event.text)
      if ('text' in event) return noteText(init.log, told, event)
      if (event.type === 'loop') signal.passes = event.pass
      init.onEvent(event)
    }
    signal.state = 'running'
    try {
      const deps = { signal: this.#abort.signal, onEvent, header: headerOf(init), ...depsOf(init) }
      const config = signalConfig(init.config)
      if (config.block !== undefined) this.#aliases = new AliasCheck(this.feed!.omega, config.block)
      for await (const batch of createIngest(config, {
        ...deps,
        onReadings: (all) => this.#aliases?.takeReadings(all),
      })) {
        this.#aliases?.takeBlocks(batch)
        this.advance(batch)
      }
      signal.state = 'ended'
    } catch (error) {
      noteFailure(init, signal, error)
    }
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

function headerOf({ config, root, log }: CoherenceInit): IngestDeps['header'] {
  if (config.signal.source !== 'stdin' || root === undefined) return undefined
  return pipeHeader(root, (error) =>
    log.warn('the header of the signal was not saved for a restart', { reason: messageOf(error) }),
  )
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

function configuredFeed({ config, peerId }: CoherenceInit): Feed {
  const source = signalConfig(config)
  const key = config.signal.reference === 'keyed' ? config.signal.key : undefined
  const reference = key === undefined ? undefined : keyedReference(Buffer.from(key, 'hex'), peerId)
  const speed = source.source === 'stdin' ? 1 : source.speed === 'max' ? Infinity : (source.speed ?? 1)
  const shape = sampleShapeOf(source)
  // A recording or a synthetic signal begins again with each start, and must not be counted twice.
  const identity = source.source === 'stdin' ? hash('sha256', JSON.stringify([source, key])) : undefined
  return { ...shape, name: DEFAULT_SIGNAL, reference, identity, speed, pauseS: (shape.step ?? 0) / speed }
}
