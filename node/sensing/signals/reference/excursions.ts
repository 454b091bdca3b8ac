import { BILLION } from '../../../../consensus/chain/reference.ts'
import type { SiteEvent } from '../../../../consensus/chain/types.ts'
import type { Finding, Shape } from '../../coherence/index.ts'
import { isRhythm } from '../frequency.ts'
import type { Series } from '../pairs.ts'

/** An event has ended when the signal has been normal for this long. */
const CALM_MS = 10_000
/** The first epoch lets a site sign again, the votes for the second name the report, and the third counts it. */
const EPOCHS_TO_COUNT = 3
/** A counted event is repeated for this long, so that it meets the reports of late sites in one epoch. */
const OVERLAP_MS = 20_000
/** An event that no epoch has counted is given up after this long. */
const MAX_WAIT_MS = 3_600_000
/** New extremes are noted at most this often while an event lasts. */
const NOTE_MS = 10_000

export interface ExcursionsInit {
  readonly nominalHz: number
  /** `height` is undefined while epochs sign no events. */
  chain(): { readonly bandPpm: number; readonly height: number | undefined }
  /** Is called when an event begins, grows and ends, whatever the chain does. */
  note(event: SiteEvent): void
}

/** Gathers the events of one site from its slots, and holds each until the chain has had the chance to sign it. */
export class Excursions {
  readonly #init: ExcursionsInit
  #open: { event: SiteEvent; abnormalMs: number; noted: SiteEvent; notedMs: number } | undefined
  #ended: { event: SiteEvent; height: number; countedMs?: number } | undefined

  constructor(init: ExcursionsInit) {
    this.#init = init
  }

  /** What the site reports. Events that have waited for the same epoch are reported as one. */
  get event(): SiteEvent | undefined {
    const event = this.#open === undefined ? this.#ended?.event : merge(this.#ended?.event, this.#open.event)
    return event && order(event)
  }

  /** Takes what was found in the newest slot. Noise begins no event. */
  take(series: Series & Shape, { track, moments = [], dark }: Finding): void {
    const [timeMs, hasRhythm] = [(series.newest!.number * series.slotUs) / 1000, track.isLevel || isRhythm(series)]
    const { nominalHz, chain, note } = this.#init
    const { bandPpm, height } = chain()
    const outside = moments.filter(
      ({ hz, noiseHz }) => Math.abs(hz - nominalHz) - noiseHz > (nominalHz * bandPpm) / 1e6,
    )
    const times = [...(hasRhythm ? outside.map(({ timeS }) => timeS) : []), ...(dark ?? [])].map(toMs)
    const isAbnormal = times.length > 0 || track.state === 'outside-band'
    this.#expire(timeMs, height)
    // A long slot is measured long after its beginning, so its first abnormal moment counts.
    if (this.#open && Math.abs((times[0] ?? timeMs) - this.#open.abnormalMs) > CALM_MS && dark === undefined)
      this.#close(height)
    if (this.#open === undefined && (times.length === 0 || !hasRhythm)) return
    const measured = {
      startMs: times[0] ?? Infinity,
      ...(dark && { voltageLostMs: toMs(dark[0]) }),
      ...findExtremes(hasRhythm ? moments : [], nominalHz),
    }
    const event = merge(this.#open?.event, measured)
    if (this.#open === undefined) {
      if (this.#ended?.countedMs !== undefined) this.#ended = undefined
      this.#open = { event, abnormalMs: -Infinity, noted: event, notedMs: timeMs }
      note(order(event))
    }
    const open = Object.assign(this.#open, { event })
    if (isAbnormal) open.abnormalMs = times.length > 0 ? Math.max(...times) : Math.round(timeMs)
    if (timeMs - open.notedMs < NOTE_MS || JSON.stringify(event) === JSON.stringify(open.noted)) return
    Object.assign(open, { noted: event, notedMs: timeMs })
    note(order(event))
  }

  #close(height = 0): void {
    const { event, abnormalMs: endMs } = this.#open!
    this.#init.note({ ...order(event), endMs })
    this.#ended = { event: { ...merge(this.#ended?.event, event), endMs }, height }
    this.#open = undefined
  }

  #expire(timeMs: number, height: number | undefined): void {
    const ended = this.#ended
    if (ended === undefined || this.#open !== undefined) return
    if (height === undefined || height >= ended.height + EPOCHS_TO_COUNT) ended.countedMs ??= timeMs
    const isOld = Math.abs(timeMs - ended.event.endMs!) > MAX_WAIT_MS
    if (isOld || timeMs - (ended.countedMs ?? Infinity) > OVERLAP_MS) this.#ended = undefined
  }
}

function toMs(timeS: number): number {
  return Math.max(0, Math.round(1000 * timeS))
}

/** Each extreme is taken less its noise, so that a site claims no more than it knows. */
function findExtremes(moments: NonNullable<Finding['moments']>, nominalHz: number): Partial<SiteEvent> {
  if (moments.length === 0) return {}
  const toPpb = (hz: number): number => Math.round(BILLION * Math.max(-1, Math.min(1, hz / nominalHz))) + 0
  const rates = moments.flatMap(({ rate }) => rate ?? [])
  return {
    lowestPpb: toPpb(Math.min(...moments.map(({ hz, noiseHz }) => hz + noiseHz)) - nominalHz),
    highestPpb: toPpb(Math.max(...moments.map(({ hz, noiseHz }) => hz - noiseHz)) - nominalHz),
    ...(rates.length > 0 && { ratePpb: toPpb(Math.max(...rates)) }),
  }
}

/** @returns an event that has no end */
function merge(earlier: SiteEvent | undefined, later: SiteEvent): SiteEvent {
  const pick = (field: keyof SiteEvent, choose: typeof Math.min): Partial<SiteEvent> => {
    const values = [earlier?.[field] ?? [], later[field] ?? []].flat()
    return values.length === 0 ? {} : { [field]: choose(...values) }
  }
  return {
    startMs: Math.min(earlier?.startMs ?? Infinity, later.startMs, later.voltageLostMs ?? Infinity),
    ...pick('voltageLostMs', Math.min),
    ...pick('lowestPpb', Math.min),
    ...pick('highestPpb', Math.max),
    ...pick('ratePpb', Math.max),
  }
}

/** At a steady frequency, the allowance for noise puts the lowest value above the highest. */
function order(event: SiteEvent): SiteEvent {
  const { lowestPpb = 0, highestPpb = 0 } = event
  const middle = Math.round((lowestPpb + highestPpb) / 2) + 0
  return lowestPpb > highestPpb ? { ...event, lowestPpb: middle, highestPpb: middle } : event
}
