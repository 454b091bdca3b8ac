import { MAX_OPEN_READINGS, type Answers } from '../peer-routes.ts'
import { backoffMs } from '../../../../../protocols/shared/backoff.ts'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../../protocols/shared/pause.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import { filtered, isReading, type Columns, type Span } from '../format/columns.ts'
import { countOf, GrowingTable, mapped, NO_TABLE, PLAIN, united, type Table } from '../format/table.ts'
import type { Terms } from '../format/root.ts'
import type { Recorder } from '../../../../sensing/signals/index.ts'
import type { Acceptance } from './acceptance-clock.ts'
import { admitImport } from './admit-import.ts'
import { KINDS, type Backlog, type Slice } from './backlog.ts'
import type { Portion } from './hand-in.ts'
import type { SeriesList } from './series-list.ts'

/** Readings that nobody acknowledges are written this often, which spares the flash memory of a small device. */
const FLUSH_MS = 30_000
/** Readings share a time of acceptance for no longer than an erasure waits for a connected site. */
const SLICE_MS = 5000
/** So many readings nearly fill a segment. They are written and handed in without waiting. */
const ENOUGH_READINGS = 60_000
/** So many readings of series make a segment that need not be merged again. */
const ENOUGH_OF_SERIES = 131_072
const FIRST_RETRY_MS = 500
const LAST_RETRY_MS = 30_000
/** Readers can make a site close a segment only this often. */
const ASKED_EVERY_MS = 2000
const CATCH_UP_MS = 2000

export interface KeptSignalInit {
  backlog: Backlog
  series: SeriesList
  handInMs: number
  stopped: AbortSignal
  handIn(terms: Terms, portion: Portion): Promise<Answers['head']>
  /** @returns false if the cell has not taken the report of an erasure */
  applyErasures(): Promise<void>
  /** Called after a write. It throws if the readings must not be acknowledged. */
  requireOpen(): void
  compact: (from: Uint8Array, to: Uint8Array) => Promise<void>
  /** Called whenever the whole backlog has been handed in. */
  onDrained(): void
  onCount(what: 'recorded' | 'refused' | 'handed_in', readings: number): void
}

/** Records the readings of one signal, and decides when they are handed in. */
export class KeptSignal implements Recorder {
  terms: Terms
  /** False once the signal has been removed. Its backlog is still handed in. */
  isRecording = false
  /** Whether the sensor's own times come from GNSS or PTP. */
  isUtc = false
  /** Why the last hand-in failed, and since when hand-ins fail, in monotonic milliseconds. */
  failure: { error: unknown; since: number; count: number } | undefined
  /** Why the last readings could not be written. */
  refusal: string | undefined
  head: Answers['head'] | undefined
  readonly backlog: Backlog
  readonly series: SeriesList
  readonly #init: KeptSignalInit
  readonly #turn = new Semaphore(1)
  #rows = new GrowingTable()
  /** When the first of `#rows` was accepted. */
  #first: { accepted: Acceptance; systemMs: number } | undefined
  /** The unwritten readings before `#rows`. */
  readonly #slices: Slice[] = []
  #unwritten = 0
  #flushTimer: NodeJS.Timeout | undefined
  #plan: { timer: NodeJS.Timeout; at: number } | undefined
  #askedAt = -Infinity
  /** Whether an unwritten reading has a time that is not from UTC. */
  #hasOtherTimes = false

  constructor(terms: Terms, init: KeptSignalInit) {
    this.terms = terms
    this.backlog = init.backlog
    this.series = init.series
    this.#init = init
  }

  get readings(): number {
    return this.backlog.readings + this.#unwritten
  }

  admit(series: string): string | undefined {
    return this.series.admit(series)
  }

  add(timeUs: number, value: number, isUntimed = false, series = PLAIN): void {
    if (!isReading(timeUs, value)) throw new RangeError('the reading cannot be kept')
    const flush = (): void => void this.#flush().catch(() => undefined)
    const systemMs = this.backlog.clock.system()
    if (this.#first !== undefined && Math.abs(systemMs - this.#first.systemMs) >= SLICE_MS) this.endSlice()
    this.#first ??= { accepted: this.backlog.now(), systemMs }
    this.#rows.add(series, timeUs, value)
    this.#hasOtherTimes ||= isUntimed || !this.isUtc
    // The caller's own `sync` comes before the microtask, so it waits for its whole batch.
    if (++this.#unwritten === ENOUGH_READINGS) queueMicrotask(flush)
    this.#flushTimer ??= setTimeout(flush, FLUSH_MS).unref()
  }

  /** Gives the next readings a time of acceptance of their own. */
  endSlice(): void {
    if (this.#first === undefined) return
    this.#slices.push({ table: this.#rows.finish(), accepted: this.#first.accepted })
    ;[this.#rows, this.#first] = [new GrowingTable(), undefined]
  }

  async sync(): Promise<void> {
    await this.#flush()
    this.#init.requireOpen()
  }

  async #flush(): Promise<void> {
    this.endSlice()
    const [slices, count] = [this.#slices.splice(0), this.#unwritten]
    clearTimeout(this.#flushTimer)
    ;[this.#unwritten, this.#flushTimer] = [0, undefined]
    if (count === 0) return
    const isUtc = !this.#hasOtherTimes
    this.#hasOtherTimes = false
    try {
      await Promise.all([this.backlog.append(slices, isUtc), this.series.save()])
    } catch (error) {
      this.refusal = messageOf(error)
      this.#init.onCount('refused', count)
      if (this.failure === undefined) this.plan(0)
      throw error
    }
    this.refusal = undefined
    this.#init.onCount('recorded', count)
    // A hand-in that is under way makes the next plan when it ends.
    if (this.#turn.used === 0) this.#planNext()
  }

  async import(batches: AsyncIterable<Columns | Table>, series = PLAIN): Promise<number> {
    await this.#catchUp()
    try {
      const count = await this.backlog.import(admitImport(batches, series, this.terms, this.series))
      await this.series.save()
      this.#init.onCount('recorded', count)
      this.#init.requireOpen()
      return count
    } finally {
      this.plan(0)
    }
  }

  /** Returns the readings of a span that the cell may not have yet, in no order. */
  async open({ fromUs, toUs }: Span, signal: AbortSignal): Promise<Table> {
    if (this.backlog.mayMissErasures) await this.#catchUp()
    if (this.readings > MAX_OPEN_READINGS / 2) {
      await this.handInNow(signal).catch((cause: unknown) => {
        // The reader must not mistake a cell that this site cannot reach for a site that is away.
        throw new CodedError('E_READINGS_PARTIAL', `the backlog cannot be handed in: ${messageOf(cause)}`, { cause })
      })
      // What has arrived meanwhile came after the question.
      return NO_TABLE
    }
    const all = [...this.#slices.map(({ table }) => table), this.#rows.finish()]
    const before = this.backlog.next
    await this.backlog.settled()
    if (!this.backlog.isEmpty)
      for (const kind of KINDS) for await (const { table } of this.backlog.portions(kind, before)) all.push(table)
    return mapped(united(all), (one) => filtered(one, (at) => one.timesUs[at]! >= fromUs && one.timesUs[at]! < toUs))
  }

  async handInNow(signal: AbortSignal): Promise<void> {
    for (let ms; (ms = this.#askedAt + ASKED_EVERY_MS - performance.now()) > 0;) await sleep(ms, signal)
    this.#askedAt = performance.now()
    await this.#flush()
    await this.drain(signal)
  }

  /** Learns of erasures, if the cell answers soon. */
  #catchUp(): Promise<void> {
    const deadline = AbortSignal.timeout(CATCH_UP_MS)
    return unlessAborted(this.drain(deadline), deadline).catch(() => undefined)
  }

  /** Hands in the backlog as it is now. If it is empty, the cell still learns the terms. */
  drain(signal?: AbortSignal): Promise<void> {
    return this.#turn.run(async () => {
      this.#cancelPlan()
      try {
        await this.#handInAll()
      } catch (error) {
        const { since = performance.now(), count = 0 } = this.failure ?? {}
        this.failure = { error, since, count: count + 1 }
        this.#cancelPlan()
        this.plan(backoffMs(count, FIRST_RETRY_MS, LAST_RETRY_MS))
        throw error
      }
      this.failure = undefined
      this.#planNext()
      this.#init.onDrained()
    }, signal)
  }

  /** No hand-in comes between the cell's work and the new terms, because it would get the shorter time. */
  lengthen(keepS: number, inCell: () => Promise<number>, signal: AbortSignal): Promise<number> {
    return this.#turn.run(async () => {
      const segments = await inCell()
      this.terms = { ...this.terms, keepS }
      return segments
    }, signal)
  }

  /** Has the backlog handed in after this time at the latest. */
  plan(ms: number): void {
    const at = performance.now() + ms
    if (this.#init.stopped.aborted || (this.#plan?.at ?? Infinity) <= at) return
    this.#cancelPlan()
    const run = (): void => {
      this.#plan = undefined
      if (this.#turn.waiting === 0) this.drain().catch(() => undefined)
    }
    this.#plan = { at, timer: setTimeout(run, ms).unref() }
  }

  async stop(): Promise<void> {
    this.#cancelPlan()
    await this.sync().catch(() => undefined)
    await Promise.all([this.backlog.settled(), this.#turn.settled()])
  }

  async #handInAll(): Promise<void> {
    if (this.isRecording || !this.backlog.isEmpty) await this.#init.applyErasures()
    const [{ terms, backlog, head: earlier }, before] = [this, this.backlog.next]
    await backlog.settled()
    await this.#handInRows(terms, before)
    if (this.head === earlier && this.isRecording)
      this.head = await this.#init.handIn(terms, { readings: NO_TABLE, isImported: false })
    if (this.head !== earlier) await backlog.noteDrained(this.head!.nowMs)
    await backlog.reclaim(this.#init.compact)
  }

  async #handInRows(terms: Terms, before: number): Promise<void> {
    for (const kind of KINDS) {
      for await (const { table, keys, isUtc } of this.backlog.portions(kind, before)) {
        const portion = { readings: table, isImported: kind === 'imported', isUtc }
        this.head = await this.#init.handIn(terms, portion)
        await this.backlog.drop(keys)
        this.#init.onCount('handed_in', countOf(table))
      }
    }
  }

  #planNext(): void {
    const { readings } = this.backlog
    if (readings === 0 || this.failure !== undefined) return
    const enough = this.terms.hasSeries ? ENOUGH_OF_SERIES : ENOUGH_READINGS
    this.plan(readings >= enough || !this.isRecording ? 0 : this.#init.handInMs)
  }

  #cancelPlan(): void {
    clearTimeout(this.#plan?.timer)
    this.#plan = undefined
  }
}
