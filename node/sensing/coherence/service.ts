import type { Reference } from '../../../consensus/chain/types.ts'
import type { Role } from '../../../protocols/admission/index.ts'
import type { Config } from '../../base/config/schema.ts'
import type { Service } from '../../base/host/service.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { Sample } from '../phase/index.ts'
import { DroppedReadings } from './dropped-readings.ts'
import { createEngine, restarting, SILENT, type Engine } from './engine.ts'
import type { MeshReading } from './mesh-reading.ts'
import type { Resumption } from './resumption.ts'
import type { SignalDocument, LockStatus } from './schemas.ts'
import { engineInit, type SampleShape } from './settings.ts'
import { SiteEngine } from './site-engine.ts'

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
  /** Whether the readings hold a frequency that the samples show. Samples alone know it only up to whole turns. */
  confirms?(frequencyHz: number): boolean | undefined
}

export interface CoherenceInit {
  config: Config
  role: Role
  /** Called when a signal is attached to the running node. */
  onAttached: () => void
  resumption?: Resumption
  /** The reference that the chain asks for; by default the oscillator. */
  reference?: () => Reference
  /** This site against the others, if its signal can be compared with theirs. */
  compare?: () => MeshReading | undefined
}

/** Computes the T of the signal that is attached. It reads no input itself. */
export class CoherenceService implements Service {
  readonly name = 'coherence'
  readonly engine: SiteEngine
  feed: Feed | undefined
  readonly signal: SignalDocument = { state: 'none', samples: 0, badSamples: 0, passes: 0 }
  readonly dropped = new DroppedReadings()
  /** Makes the signal seem stalled, for `kairos chaos`. The transducers still get every sample. */
  isMuted = false
  readonly #lockListeners: ((timeS?: number) => void)[] = []
  readonly #feedListeners: (() => void)[] = []
  readonly #init: CoherenceInit
  #staleAfterMs = 0
  #attachedAt = 0
  #lastSample = NEVER

  constructor(init: CoherenceInit) {
    this.#init = init
    this.engine = new SiteEngine(this.threshold, init.reference ?? (() => 'oscillator'), init.compare)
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

  /** The transducers start from T = 0, or from their saved state. The caller makes sure that no other signal is attached. */
  attach(feed: Feed): void {
    const { config, role } = this.#init
    const staleAfterS = config.phase.stale_periods * Math.max(config.phase.rate_s, feed.pauseS)
    this.engine.transducers = restarting(() => createEngine(engineInit(config, role, feed)), staleAfterS)
    this.feed = feed
    this.#staleAfterMs = 1000 * staleAfterS
    this.#attachedAt = performance.now()
    Object.assign(this.signal, { state: 'running', samples: 0 })
    this.#init.onAttached()
    for (const listener of this.#feedListeners) listener()
  }

  detach(): void {
    this.engine.transducers = SILENT
    this.#lastSample = NEVER
    this.noteLock()
    this.feed = undefined
    this.signal.state = 'none'
    this.#init.resumption?.forget()
    for (const listener of this.#feedListeners) listener()
  }

  /** Calls `listener` when a signal has been attached or detached. */
  onFeed(listener: () => void): void {
    this.#feedListeners.push(listener)
  }

  /** @returns the samples that count, without those from before a restart */
  advance(given: readonly Sample[]): readonly Sample[] {
    const { identity = '', step = 0 } = this.feed ?? {}
    const { transducers } = this.engine
    const resumption = identity === '' ? undefined : this.#init.resumption
    const batch = resumption?.resume(transducers, identity, step, given) ?? given
    if (batch.length === 0 && given.length > 0) return []
    if (batch.length > 0) resumption?.note(transducers, identity)
    if (this.isMuted) {
      transducers.advance(batch)
      return []
    }
    this.#lastSample = { at: performance.now(), time: machineTime() }
    transducers.advance(batch, (timeS) => this.noteLock(timeS))
    this.noteLock(batch.at(-1)?.time)
    this.signal.samples += batch.length
    return batch
  }

  /** Calls `listener` whenever the lock may have changed, with the time of the sample if one is the cause. */
  onChange(listener: (timeS?: number) => void): void {
    this.#lockListeners.push(listener)
  }

  noteLock(timeS?: number): void {
    for (const listener of this.#lockListeners) listener(timeS)
  }

  /** The transducers' current values; null if the role runs no such transducer or the signal is silent. */
  document(): ReturnType<Engine['document']> {
    return (this.isLive ? this.engine : SILENT).document()
  }

  /** @returns null if the signal is silent */
  standing(): LockStatus | null {
    let standing = this.isLive ? this.engine.standing() : null
    if (standing?.frequencyHz && this.feed?.confirms?.(standing.frequencyHz) === false)
      standing = { ...standing, frequencyHz: null }
    return standing?.leftS ? { ...standing, leftS: standing.leftS / (this.feed?.speed ?? 1) } : standing
  }

  async start(): Promise<void> {
    await this.#init.resumption?.load()
  }

  async stop(): Promise<void> {
    await this.#init.resumption?.flush()
  }
}

function isWithin({ at, time }: { at: number; time: number }, ms: number): boolean {
  return performance.now() - at <= ms && machineTime() - time <= ms + SUSPENDED_MS
}
