import { LockChanges } from '../../coherence/index.ts'
import type { Disturbance, UnknownReason } from '../../phase/index.ts'
import type { WatchRow } from '../routes.ts'
import { Beats, type Rhythm } from './beats.ts'

/** Signals with many sites are examined less often, so that all of them together take at most a twentieth of the time. */
const REST_FACTOR = 20
/** Rest that was not needed is saved up to this much, so that one slow look does not delay the next. */
const SAVED_REST_MS = 5000
const LONGEST_REST_MS = 1000
const LAG_MS = 900

export interface Lag {
  degrees: number
  ms: number
}

/** What a node knows of one signal. */
export interface Source {
  /** Undefined while the signal feeds the chain, whose lock announces its own changes. */
  isLocked(): boolean | undefined
  rhythm(): Rhythm | undefined
  /** The frequency of a sensor, or why it has none. Without a sensor, the rhythm's frequency is shown. */
  measure?(): number | UnknownReason | undefined
  /** How far this node is behind the other sites, where that is known. */
  lag(): Lag | undefined
}

export interface Listener {
  readonly wantsBeats: boolean
  /** It gets no beats while there is no lock. */
  readonly onlyLocked?: boolean
  readonly wantsDisturbances?: boolean
  onRow(row: WatchRow): void
}

/** The followers of one node share this. */
export interface Rest {
  /** Monotonic milliseconds. */
  until: number
}

/** Follows the lock and the beats of one signal, for as long as somebody listens. */
export class Follower {
  readonly listeners = new Set<Listener>()
  readonly #signal: string
  readonly #source: Source
  /** Mesh time in milliseconds. */
  readonly #now: () => number
  readonly #changes = new LockChanges()
  #isLocked: boolean
  #changedAt = -Infinity
  #beats: Beats | undefined
  #rhythm: Rhythm | undefined
  #measured: number | UnknownReason | undefined
  #lag = { at: -Infinity, value: undefined as Lag | undefined }
  #timer: NodeJS.Timeout | undefined
  readonly #rest: Rest

  constructor(signal: string, source: Source, now: () => number, rest: Rest, isLocked: boolean) {
    this.#rest = rest
    this.#signal = signal
    this.#source = source
    this.#now = now
    this.#isLocked = isLocked
    this.#changes.note(isLocked, performance.now())
  }

  /** The present state. */
  get state(): WatchRow {
    this.#readRhythm()
    return this.#row('state', this.#now())
  }

  /** Something has arrived that may change the lock or the phase. */
  touch(): void {
    this.#timer ??= setTimeout(() => this.#look(), Math.max(0, this.#rest.until - performance.now())).unref()
  }

  /** Announces a change of the lock. */
  change(isLocked: boolean, time = this.#now(), skipped?: number): void {
    if (isLocked === this.#isLocked) return
    this.#isLocked = isLocked
    this.#lag.at = -Infinity
    this.#readRhythm()
    // A late sample can restore the lock that its own lateness ended, and must not be dated before that loss.
    this.#changedAt = Math.min(Math.max(time, this.#changedAt), Math.max(time, this.#now()))
    const row = { ...this.#row('lock', this.#changedAt), ...(skipped !== undefined && { skipped }) }
    for (const listener of this.listeners) listener.onRow(row)
  }

  /** The last slots do not describe a disturbed signal, so the row has no frequency and no lag. */
  disturb({ timeMs: time, ...disturbance }: Disturbance): void {
    const row = { signal: this.#signal, time, locked: this.#isLocked, lag: null, frequencyHz: null, disturbance }
    for (const listener of this.listeners)
      if (listener.wantsDisturbances) listener.onRow({ type: 'disturbance', ...row })
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#beats?.stop()
  }

  #look(): void {
    this.#timer = undefined
    const began = performance.now()
    const isLocked = this.#source.isLocked()
    const change = this.#changes.note(isLocked ?? this.#isLocked, began)
    if (isLocked !== undefined && change !== undefined) this.change(isLocked, this.#now(), change.skipped)
    this.#updateBeats()
    const restMs = REST_FACTOR * (performance.now() - began)
    this.#rest.until = Math.min(began + LONGEST_REST_MS, Math.max(this.#rest.until, began - SAVED_REST_MS) + restMs)
  }

  #updateBeats(): void {
    if (![...this.listeners].some(({ wantsBeats }) => wantsBeats)) {
      this.#beats?.stop()
      return void (this.#beats = undefined)
    }
    // Both are computed here, so that no work delays a beat.
    this.#readRhythm()
    if (performance.now() - this.#lag.at > LAG_MS) this.#measureLag()
    this.#beats ??= new Beats({
      nowS: () => this.#now() / 1000,
      rhythm: () => this.#rhythm,
      onBeat: (timeS) => {
        const row = this.#row('beat', 1000 * timeS)
        for (const listener of this.listeners)
          if (listener.wantsBeats && (row.locked || !listener.onlyLocked)) listener.onRow(row)
      },
    })
    this.#beats.update()
  }

  #readRhythm(): void {
    this.#rhythm = this.#source.rhythm()
    this.#measured = this.#source.measure?.()
  }

  #measureLag(): void {
    this.#lag = { at: performance.now(), value: this.#source.lag() }
  }

  #row(type: WatchRow['type'], time: number): WatchRow {
    if (type !== 'beat' && performance.now() - this.#lag.at > LAG_MS) this.#measureLag()
    const measured = this.#measured ?? this.#rhythm?.motion.hertz ?? null
    const frequency =
      typeof measured === 'string' ? { frequencyHz: null, frequencyUnknown: measured } : { frequencyHz: measured }
    return { type, signal: this.#signal, time, locked: this.#isLocked, lag: this.#lag.value ?? null, ...frequency }
  }
}
