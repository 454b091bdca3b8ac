import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { isMains } from '../../../protocols/shared/mains.ts'
import { MAX_SLOTS, STEPPED_BOUND_MS, type Clock, type Slot } from '../../../protocols/signals/index.ts'
import {
  areClocksTooCoarse,
  ASSUMED_ERROR_MS,
  Tracker,
  type Disturbance,
  type Finding,
  type TrackedSlot,
} from '../phase/index.ts'
import { CountedTimes } from '../inputs/index.ts'
import { formatOffset } from '../../base/cli/span-text.ts'
import type { MeshTime } from '../../base/host/mesh-time.ts'
import { sourceText } from './inputs/binding.ts'
import { PushedTimes } from './inputs/clocks.ts'
import { isRhythm } from './frequency.ts'
import type { ReadingWriter } from './keep.ts'
import { FIRST_PACE_MS, Learned } from './learned.ts'
import type { SignalInput, SignalSettings } from './routes.ts'
import { brokerOf, shapeOf } from './settings.ts'
import { TextFields } from './inputs/text-fields.ts'
import { SlotSeries } from './sites.ts'

const STALLED_SLOTS = 3
/** The operator gets this long to connect the sensor of a signal that was just added. */
const SET_UP_MS = 300_000
/** A reading may be stamped this far ahead of mesh time. */
const MAX_AHEAD_S = 2
/** A counted reading may seem to arrive this long before its time. */
const MAX_EARLY_S = 0.25
/** A larger step of the counted times would cost the lock for minutes, which is longer than a new warm-up. */
const MAX_STEP_RAD = 0.4
/** The quick Emissary could take a larger step for a disturbance. */
const MAX_UNSEEN_STEP_RAD = 0.05
/** If the count and the clock disagree for this long, the rate is wrong. */
const OFF_RATE_S = 5
/** A bad reading is shown as the signal's problem for this long. */
const PROBLEM_MS = 60_000
/** The usual voltage is saved again when it has changed by this share. */
const MIN_SAVED_CHANGE = 0.1
const DISPLACED = 'it does not feed the chain, because the configuration sets signal.source or disables the transducers'

/** A signal that this node measures. */
export interface OwnSignal {
  readonly series: SlotSeries
  /** The slots that have not been sent yet. */
  readonly unsent: Slot[]
  readonly isStalled: boolean
  /** No reading has arrived for three slots, which a slow sensor may do without having stalled. */
  readonly isSilent?: boolean
  readonly hasSeries?: boolean
  /** False for a recording, whose slots nobody waits for. */
  readonly isLive: boolean
  readonly input: SignalInput
  /** Called once a second. */
  tick?(): void
}

export function keepSlot({ series, unsent }: OwnSignal, slot: Slot): void {
  series.add(slot)
  if (unsent.push(slot) > MAX_SLOTS) unsent.shift()
}

/** Readings that arrived together. */
export interface Batch {
  values: number[]
  /** Unix seconds, or NaN for a reading without a time. The list may be empty if none has one. */
  times: number[]
  /** The series of each reading, if the signal keeps many. */
  series?: string[]
  /** The sender counts its samples itself. `first` is the number of the first of these. */
  stream?: { id: string; rateHz: number; first: number }
  /** The times come from a clock that is not set, so they are fitted to the arrivals like a count. */
  isClockUnset?: boolean
  /** The amplitude that belongs to each phase. */
  magnitudes?: number[]
  /** The sensor has lost its source of UTC, so its clock may drift. */
  isClockFree?: boolean
}

/** Takes the timed readings of each batch, beside the slots. Times are mesh time in seconds. */
export interface Consumer {
  /** @param latest - no reading can have a later time */
  begin(latest: number): void
  add(time: number, value: number): void
  end(): void
}

export interface NamedSignalInit {
  meshTime: MeshTime
  /** Monotonic milliseconds. */
  now(): number
  onSlot(slot: Slot, finding?: Finding): void
  onDisturbance?(disturbance: Disturbance): void
  /** It was just added, and not read from the store. */
  isNew?: boolean
  isOld?: boolean
  learned?: Learned
}

/** Mesh time less monotonic time. A busy machine may pause between two clocks, which would misplace a whole batch. */
function meshAheadMs({ now, meshTime }: NamedSignalInit): number {
  const looks = [0, 1, 2].map(() => {
    const [before, mesh, after] = [now(), meshTime.now(), now()]
    return { aheadMs: mesh - before, tookMs: after - before }
  })
  return looks.reduce((a, b) => (b.tookMs < a.tookMs ? b : a)).aheadMs
}

/** Gives each reading its mesh time (docs/features/signals.md, "Times"), and makes slots of the readings. */
export class NamedSignal implements OwnSignal {
  readonly settings: SignalSettings
  readonly series: SlotSeries
  readonly unsent: Slot[] = []
  readonly isLive = true
  readonly learned: Learned
  readonly texts: TextFields
  readonly clock = new PushedTimes()
  /** Release 0.5.0 or an earlier one added the signal. It goes on taking the inputs that those read correctly. */
  readonly isOld: boolean
  /** Why the broker or the serial port cannot be reached. */
  connectionProblem: string | undefined
  /** How many retained messages were ignored. */
  retained = 0
  /** How far ahead the last readings from the future were, in seconds. */
  aheadS = 0
  /** The transducers, if this signal feeds the chain. */
  chain: Consumer | undefined
  /** Present if the readings are kept, including those that come too late for the slots. */
  readingWriter: ReadingWriter | undefined
  readonly #init: NamedSignalInit
  readonly #maker: Tracker
  #counted = new CountedTimes()
  #streamId: string | undefined
  readonly #counts = { readings: 0, dropped: 0, bad: 0, skipped: 0 }
  #position = 0
  #lastLength = 1
  /** What was added to the count's time at the end of the last batch, in seconds. */
  #lastShift = NaN
  /** The first slot whose window lies wholly after the last step of the counted times. */
  #firstAfterStep = -Infinity
  /** When the count last agreed with the clock, in monotonic seconds. */
  #onTimeAt: number | undefined
  #times: SignalInput['times']
  #lastStamp = -Infinity
  /** The last reading got its time from its arrival. */
  #isUntimed = false
  #isClockFree = false
  #isDark = false
  #heardAt: number
  #slotAt = -Infinity
  /** Why the messages since the last reading were skipped. */
  #miss: string | undefined
  #problem = { text: '', at: -Infinity }

  constructor(settings: SignalSettings, init: NamedSignalInit) {
    this.settings = settings
    this.#init = init
    this.isOld = init.isOld === true
    this.learned = init.learned ?? new Learned()
    this.texts = new TextFields(this.learned)
    this.series = new SlotSeries(shapeOf(settings))
    this.#heardAt = init.now()
    this.#times = settings.times ?? 'host'
    this.#maker = new Tracker(this.series, {
      arePhases: settings.phases === true,
      band: settings.bandHz,
      usualAmplitude: this.learned.facts.usualAmplitude,
      onSlot: (slot, finding) => this.#keep(slot, finding),
      onDisturbance: (disturbance) => init.onDisturbance?.(disturbance),
    })
  }

  /** Only mains and other fast rhythms have one. */
  get emissary(): Tracker['emissary'] {
    return this.#maker.emissary
  }

  #keep(made: TrackedSlot, finding: Finding | undefined): void {
    const { number, track } = made
    const boundMs = number <= this.#firstAfterStep ? STEPPED_BOUND_MS : this.#boundMs
    const slot = { ...made, boundMs, ...(track && { track: { ...track, clock: this.#clockKind } }) }
    if (number >= this.#firstAfterStep) this.#firstAfterStep = -Infinity
    this.#slotAt = this.#init.now()
    keepSlot(this, slot)
    if (finding !== undefined && isMains(this.settings.rhythmHz ?? 0)) this.#keepBaseline(finding)
    const hadRhythm = this.learned.facts.usualAmplitude !== undefined
    this.#init.onSlot(slot, finding?.dark ? { ...finding, hadRhythm } : finding)
  }

  #keepBaseline({ track, dark }: Finding): void {
    const [{ amplitude }, saved = 0] = [this.#maker.baseline, this.learned.facts.usualAmplitude]
    if (Math.abs(amplitude - saved) > MIN_SAVED_CHANGE * saved && (track.isLevel || isRhythm(this.series)))
      this.learned.note({ usualAmplitude: amplitude })
    this.#isDark = dark !== undefined && track.state === 'no-signal'
  }

  get #lossOfVoltage(): string | undefined {
    if (!this.#isDark || this.isStalled) return undefined
    const { name, mqtt, serial, pmu } = this.settings
    const input = mqtt ? '--mqtt URL' : serial ? `--serial ${serial}` : pmu ? `--pmu ${pmu}` : '--push'
    const usual = Number(this.#maker.baseline.amplitude.toPrecision(3))
    return `the amplitude is below a tenth of its usual ${usual}; if the sensor was changed, ${kairos(`signal set ${name} ${input}`)} learns a new one`
  }

  get #clockKind(): Clock {
    if (this.#times === 'count') return 'count'
    return this.#times === 'utc' && !this.#isUntimed && !this.#isClockFree ? 'utc' : 'host'
  }

  get meshTimeMs(): number {
    return this.#init.meshTime.now()
  }

  /** A time of arrival is late by the latency of the sensor's link, which is unknown unless `--delay` names it. */
  get #boundMs(): number {
    if (this.#times === 'utc' && !this.#isUntimed) return this.#isClockFree ? ASSUMED_ERROR_MS : 0
    const isLate = this.#isUntimed && this.settings.delayMs === undefined
    const uncorrectedMs = this.#times === 'count' ? 1000 * this.#counted.offsetDoubtS : 0
    return this.#init.meshTime.boundMs() + (isLate ? ASSUMED_ERROR_MS : 0) + uncorrectedMs
  }

  /** A rhythm needs readings in every slot, whereas the sensor of a level may keep its own pace. */
  get isStalled(): boolean {
    const { slotS, rateHz } = this.settings
    // The pauses between the messages of many sensors are irregular.
    if (this.settings.series === true && this.connectionProblem === undefined)
      return this.#isOverdue(this.learned.paceMs && Math.max(this.learned.paceMs, FIRST_PACE_MS))
    const isGuess = (slotS ?? rateHz) !== undefined && this.learned.paceMs === FIRST_PACE_MS
    return this.#isOverdue(this.connectionProblem !== undefined || isGuess ? 0 : this.learned.paceMs)
  }

  /** Such a signal is running although it makes no slots. */
  get hasSeries(): boolean {
    return this.settings.series === true && this.learned.paceMs > 0
  }

  get isSilent(): boolean {
    return this.#isOverdue(0)
  }

  #isOverdue(paceMs: number): boolean {
    const isSetUp = this.#init.isNew !== true || this.#counts.readings > 0 || this.connectionProblem !== undefined
    const staleAfterMs = Math.max(STALLED_SLOTS * Math.max(this.series.slotUs / 1000, paceMs), isSetUp ? 0 : SET_UP_MS)
    return this.#init.now() - this.#heardAt > staleAfterMs
  }

  /** The newest slot was just made, or was saved so shortly before a restart that it still describes the present. */
  get hasFreshSlot(): boolean {
    const slotMs = this.series.slotUs / 1000
    const endedMs = ((this.series.newest?.number ?? -Infinity) + 1) * slotMs
    const ageMs = Math.min(this.#init.now() - this.#slotAt, this.meshTimeMs - endedMs)
    return !this.isStalled && ageMs <= (STALLED_SLOTS + 1) * slotMs
  }

  get input(): SignalInput {
    const broker = this.settings.mqtt === undefined ? undefined : brokerOf(this.settings.mqtt)
    const recent = this.#init.now() - this.#problem.at < PROBLEM_MS ? this.#problem.text : null
    // Such messages are normal between readings. Without readings, they suggest that the field is misspelt.
    const missed = this.#counts.readings === 0 || this.isStalled ? this.#miss : undefined
    const { source, gaps } = this.learned.facts
    const reads = source === undefined ? '' : sourceText(source)
    const isUnheard =
      broker !== undefined && source === undefined && this.#counts.bad + this.learned.paceMs === 0 && this.isStalled
    const unheard = isUnheard
      ? `no message arrives on ${broker.topic}; check the topic, and the broker’s access rules`
      : undefined
    const isDisplaced = this.settings.chain === true && this.chain === undefined
    return {
      source:
        broker === undefined ? (this.settings.serial ?? this.settings.pmu ?? 'push') : `${broker.url}/${broker.topic}`,
      times: this.#times,
      ...this.#counts,
      ...(this.retained > 0 && { retained: this.retained }),
      ...(reads !== '' && { reads }),
      ...(gaps !== undefined && { gaps }),
      problem:
        this.connectionProblem ??
        recent ??
        this.#lossOfVoltage ??
        missed ??
        unheard ??
        (isDisplaced ? DISPLACED : null),
    }
  }

  /** No later reading will complete the last slot of a level that has fallen silent. */
  tick(): void {
    if (this.series.omega === null && this.isSilent) this.#maker.flush()
  }

  noteSkipped(why = `messages arrive, but have no field "${this.settings.field ?? 'value'}"; see --field`): void {
    this.#counts.skipped += 1
    this.#miss = why
  }

  noteBad(problem: string, count = 1): void {
    this.#counts.bad += count
    this.note(problem)
  }

  /**
   * A value that is NaN stands for a reading that was lost. It keeps its place in a counted stream.
   *
   * @returns how many readings were accepted, and how many were dropped because of their times
   */
  take(batch: Batch): { accepted: number; dropped: number } {
    const { values, times, series, stream } = batch
    this.#isClockFree = batch.isClockFree === true
    const [rateHz, mode] = [stream?.rateHz ?? this.settings.rateHz, this.settings.times]
    if (stream !== undefined && values.length > 0) this.#followStream(stream)
    const isCounted = series === undefined && rateHz !== undefined && (mode === 'count' || times.every(Number.isNaN))
    const isFitted =
      !isCounted && (mode === 'count' || batch.isClockUnset === true) && times.length > 0 && !times.some(Number.isNaN)
    const present = values.reduce((sum, value) => sum + (Number.isNaN(value) ? 0 : 1), 0)
    const latest = this.#init.meshTime.now() / 1000 + MAX_AHEAD_S
    this.#maker.startOverIfAfter(latest)
    this.chain?.begin(latest)
    if (values.length > 0) this.#times = isCounted || isFitted ? 'count' : (mode ?? 'host')
    const dropped =
      values.length === 0
        ? 0
        : isCounted
          ? this.#count(values, rateHz)
          : isFitted
            ? this.#fit(batch)
            : this.#stamp(batch)
    this.chain?.end()
    this.#counts.readings += present - dropped
    this.#counts.dropped += dropped
    if (present > dropped) this.#noteHeard(times)
    if (present > 0) this.#miss = undefined
    return { accepted: present - dropped, dropped }
  }

  /** The samples of two streams would make one false wave, so the newer stream displaces the older. */
  #followStream({ id, first }: NonNullable<Batch['stream']>): void {
    if (id !== this.#streamId) {
      if (first > 0 && this.#streamId !== undefined && !this.isSilent)
        throw new CodedError('E_SIGNAL_STREAM', `another stream now feeds the signal ${this.settings.name}`, {
          hint: 'give each sensor a signal of its own',
        })
      this.#streamId = id
      this.#counted = new CountedTimes()
    }
    this.#position = first
  }

  #noteHeard(times: readonly number[]): void {
    this.#heardAt = this.#init.now()
    if (this.series.omega === null) this.learned.heard(this.#heardAt, times)
  }

  #count(values: number[], rateHz: number): number {
    // A single bad value among arrays of samples is a stray message, and takes no place in the count.
    if (values.length === 1 && Number.isNaN(values[0]) && this.#lastLength > 1) return 0
    this.#lastLength = values.length
    const [first, monotonic] = [this.#position, this.#init.now() / 1000]
    this.#position += values.length
    const lateS = this.#place({ values }, (k) => (first + k) / rateHz, monotonic)
    if (Math.abs(lateS) <= MAX_EARLY_S || this.#onTimeAt === undefined) this.#onTimeAt = monotonic
    // A busy machine or network delays readings that have the right rate.
    const fault = lateS > 0 ? 'were delayed, or do not arrive' : 'do not arrive'
    if (monotonic - this.#onTimeAt > OFF_RATE_S) this.note(`the readings ${fault} at the rate of ${rateHz} a second`)
    return 0
  }

  /** Takes the sensor's own times as its count, so that a lost reading costs nothing. A clock that goes back begins anew. */
  #fit(batch: Batch): number {
    const { times } = batch
    if (times[0]! < this.#lastStamp - MAX_AHEAD_S) this.#counted = new CountedTimes()
    else if (times.at(-1)! <= this.#lastStamp) return batch.values.filter((value) => !Number.isNaN(value)).length
    this.#lastStamp = times.at(-1)!
    this.#place(batch, (k) => times[k]!, this.#init.now() / 1000)
    return 0
  }

  /** @returns how many seconds the newest reading has arrived after its fitted time */
  #place({ values, magnitudes }: Omit<Batch, 'times'>, timeOf: (k: number) => number, monotonic: number): number {
    const toMesh = (meshAheadMs(this.#init) - (this.settings.delayMs ?? 0)) / 1000
    const newest = timeOf(values.length - 1)
    this.#isUntimed = true
    this.#counted.arrived(newest, monotonic)
    this.#noteStep(timeOf(0), newest, toMesh)
    for (let k = 0; k < values.length; k++) {
      const value = values[k]!
      const time = timeOf(k)
      const placed = time + (this.#counted.offsetAt(time) ?? NaN)
      if (Number.isNaN(value)) continue
      // Readings have no time until the stream has settled, and none that is plausible while it runs ahead.
      const isPlaced = placed <= monotonic + MAX_EARLY_S
      if (isPlaced) this.#add(placed + toMesh, value, magnitudes?.[k])
      if (magnitudes?.[k] === 0) continue
      this.readingWriter?.addUnstamped((isPlaced ? placed : monotonic - (newest - time)) + toMesh, value)
    }
    return monotonic - newest - (this.#counted.offsetAt(newest) ?? NaN)
  }

  /**
   * A correction of the fit or of mesh time looks like a jump of the phase, and could have the site named as an island.
   * The site warms up again instead. Where the times are good enough for a lag, such steps are rare, and nothing starts over.
   */
  #noteStep(from: number, to: number, toMesh: number): void {
    const [shift, last] = [(this.#counted.offsetAt(from) ?? NaN) + toMesh, this.#lastShift]
    this.#lastShift = (this.#counted.offsetAt(to) ?? NaN) + toMesh
    const omega = this.series.omega ?? 0
    if (omega * Math.abs(shift - last) > MAX_UNSEEN_STEP_RAD) this.#maker.excuseStep(from + Math.max(shift, last))
    this.#maker.doubtRate(this.#counted.rateDoubt)
    const hasNoLag = this.settings.delayMs === undefined && areClocksTooCoarse(omega, ASSUMED_ERROR_MS)
    if (hasNoLag && omega * Math.abs(shift - last) > MAX_STEP_RAD)
      this.#firstAfterStep = Math.ceil((1e6 * (from + shift)) / this.series.slotUs) + 1
  }

  /** Many series make no slots, because their mean would have no meaning. */
  #stamp({ values, times, series, magnitudes }: Batch): number {
    const { meshTime } = this.#init
    const now = meshTime.now() / 1000
    const delay = (this.settings.delayMs ?? 0) / 1000
    const offset = this.#times === 'utc' ? 0 : meshTime.fromHost(now * 1000) / 1000 - now
    // If the last stamp now lies in the future, the machine's clock or mesh time has been set back since.
    if (this.#lastStamp + offset > now + MAX_AHEAD_S) this.#lastStamp = -Infinity
    let [ahead, behind, aheadS, backS] = [0, 0, 0, 0]
    for (let k = 0; k < values.length; k++) {
      const value = values[k]!
      const stamp = times[k] ?? NaN
      if (Number.isNaN(value)) continue
      this.#isUntimed = Number.isNaN(stamp)
      // Kept phases have no flags, so a dead line would read as the nominal frequency, and a free clock as a lag.
      const writer = this.#isClockFree || magnitudes?.[k] === 0 ? undefined : this.readingWriter
      if (this.#isUntimed) {
        behind += series !== undefined || this.#add(now - delay, value) ? 0 : 1
        writer?.addUnstamped(now - delay, value, series?.[k])
      } else if (stamp + offset > now + MAX_AHEAD_S) {
        if (writer?.takesFuture(stamp) === true) writer.addStamped(stamp, value, series?.[k])
        else ahead += 1
        aheadS = Math.max(aheadS, stamp + offset - now)
      } else {
        if (
          series === undefined &&
          stamp > this.#lastStamp &&
          this.#add(stamp + offset - delay, value, magnitudes?.[k])
        )
          this.#lastStamp = stamp
        else [behind, backS] = [behind + 1, Math.max(backS, this.#lastStamp - stamp)]
        writer?.addStamped(stamp, value, series?.[k])
      }
    }
    if (aheadS > 0) {
      const what = this.readingWriter
        ? 'readings have times in the future'
        : 'readings with times in the future were dropped'
      const way = series === undefined ? '; set the sensor’s clock, or give --times count' : ''
      this.note(`${what}, ${formatOffset((this.aheadS = aheadS))} ahead of this node${way}`)
    }
    if (this.readingWriter !== undefined) return ahead
    if (ahead === 0 && behind > 0)
      this.note(
        `readings with repeated or backward times were dropped${backS > 0 ? `, up to ${formatOffset(backS)} before the last one` : ''}`,
      )
    return ahead + behind
  }

  /** @returns false if the reading's slot is already complete */
  #add(time: number, value: number, magnitude?: number): boolean {
    const isInTime = this.#maker.add(time, value, magnitude)
    if (isInTime) this.chain?.add(time, magnitude === 0 ? NaN : value)
    return isInTime
  }

  /** Shows a text as the signal's problem for a while. */
  note(text: string): void {
    this.#problem = { text, at: this.#init.now() }
  }
}
