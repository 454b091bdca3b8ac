import { isDeepStrictEqual } from 'node:util'
import { BILLION } from '../../../../consensus/chain/reference.ts'
import type { SiteEvent } from '../../../../consensus/chain/types.ts'
import type { Finding, Shape, Series } from '../../phase/index.ts'
import { isRhythm } from '../frequency.ts'

/** An event has ended when the signal has been normal for this long. */
const CALM_MS = 10_000
/** The first epoch lets a site sign again, the votes for the second name the report, and the third counts it. */
const EPOCHS_TO_COUNT = 3
/** A counted event is repeated for this long, so that it meets the reports of late sites in one epoch. */
const OVERLAP_MS = 20_000
/** An event that no epoch has counted, or whose readings have stopped, is given up after this long. */
const MAX_WAIT_MS = 3_600_000
/** New extremes are noted at most this often while an event lasts. */
const NOTE_MS = 10_000

export interface ExcursionsInit {
  readonly nominalHz: number
  /** `bandPpm` is infinite for a rhythm without a band. `height` is undefined while epochs sign no events. */
  chain(): { readonly bandPpm: number; readonly height: number | undefined }
  /** Is called when an event begins, grows and ends, whatever the chain does. */
  note(event: SiteEvent): void
}

interface OpenEvent {
  event: SiteEvent
  /** The last time at which the signal was not known to be normal. */
  abnormalMs: number
  isCalm: boolean
  noted: SiteEvent
  notedMs: number
}

/** What a restart must keep. */
export interface ExcursionsState {
  open?: OpenEvent | undefined
  ended?: { event: SiteEvent; height: number; countedMs?: number } | undefined
}

/** Gathers the events of one site from its slots, and holds each until the chain has had the chance to sign it. */
export class Excursions {
  state: ExcursionsState = {}
  readonly #init: ExcursionsInit

  constructor(init: ExcursionsInit) {
    this.#init = init
  }

  /** What the site reports. Events that have waited for the same epoch are reported as one. */
  get event(): SiteEvent | undefined {
    const { open, ended } = this.state
    const event = open === undefined ? ended?.event : merge(ended?.event, open.event)
    return event && order(event)
  }

  /** Takes what was found in the newest slot. Noise begins no event. */
  take(series: Series & Shape, { track, moments: all = [], dark, hadRhythm }: Finding): void {
    const [{ state }, { nominalHz, chain, note }, slotMs] = [this, this.#init, series.slotUs / 1000]
    const [timeMs, hasRhythm] = [Math.round(series.newest!.number * slotMs), track.isLevel || isRhythm(series)]
    const [{ bandPpm, height }, moments] = [chain(), hasRhythm ? all : []]
    const isUntracked = track.state === 'outside-band' && bandPpm < Infinity
    const outside = moments.filter(
      ({ hz, noiseHz }) => Math.abs(hz - nominalHz) - noiseHz > (nominalHz * bandPpm) / 1e6,
    )
    const times = [...outside.map(({ timeS }) => timeS), ...(dark ?? []), ...(isUntracked ? [timeMs / 1000] : [])].map(
      toMs,
    )
    this.#expire(timeMs, height)
    const isNew = state.open === undefined
    if (isNew && (times.length === 0 || !(hasRhythm || (dark && hadRhythm)))) return
    if (isNew && state.ended?.countedMs !== undefined) state.ended = undefined
    const event = merge(state.open?.event, {
      startMs: times[0] ?? Infinity,
      ...(dark && { voltageLostMs: toMs(dark[0]) }),
      ...(isUntracked && { untrackedMs: timeMs }),
      ...findExtremes(moments, nominalHz),
    })
    const open = (state.open = {
      abnormalMs: timeMs,
      isCalm: false,
      noted: event,
      notedMs: timeMs,
      ...state.open,
      event,
    })
    if (times.length > 0) Object.assign(open, { abnormalMs: Math.max(...times), isCalm: false })
    else if (moments.length > 0) {
      // Nobody has measured when an event ended during a gap, so it lasts until the first normal slot.
      if (!open.isCalm && timeMs - open.abnormalMs > 3 * slotMs) open.abnormalMs = timeMs
      open.isCalm = true
      if (timeMs - open.abnormalMs > CALM_MS) return this.#close(open, height)
    }
    if (!isNew && (timeMs - open.notedMs < NOTE_MS || isDeepStrictEqual(event, open.noted))) return
    Object.assign(open, { noted: event, notedMs: timeMs })
    note(order(event))
  }

  #close({ event, abnormalMs: endMs }: OpenEvent, height = 0): void {
    this.state = { ended: { event: { ...merge(this.state.ended?.event, event), endMs }, height } }
    this.#init.note({ ...order(event), endMs })
  }

  #expire(timeMs: number, height: number | undefined): void {
    const { state } = this
    if (state.open && Math.abs(timeMs - state.open.abnormalMs) > MAX_WAIT_MS) state.open = undefined
    const { open, ended } = state
    if (ended === undefined || open !== undefined) return
    if (height === undefined || height >= ended.height + EPOCHS_TO_COUNT) ended.countedMs ??= timeMs
    const isOld = Math.abs(timeMs - ended.event.endMs!) > MAX_WAIT_MS
    if (isOld || timeMs - (ended.countedMs ?? Infinity) > OVERLAP_MS) state.ended = undefined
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
    ...pick('untrackedMs', Math.min),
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
