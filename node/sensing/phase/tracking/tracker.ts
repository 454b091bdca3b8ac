import type { Track } from '../../../../protocols/signals/index.ts'
import { inner } from '../complex.ts'
import { SlotMaker, type Measured, type Shape, type Sums } from './maker.ts'
import { ArtefactFinder } from './artefacts.ts'
import { chooseBand, isFast, isNarrow, isSlow, MAX_SLOW_CYCLES } from './band.ts'
import { BlockTracker } from './block-tracker.ts'
import { PeriodTracker } from './period-tracker.ts'
import { QuickEmissary, type Disturbance } from './quick-emissary.ts'
import { toTurns, TURN, wrap, type TrackedSlot } from './turns.ts'
import { makeRoughTrack, type Band, type Baseline, type Finding, type Rhythm } from './types.ts'

/** If the fit at the nominal frequency explains this share of the variance, the rhythm is within `NEAR_TURNS` a slot of it. */
const NEAR_SHARE = 0.4
const NEAR_TURNS = 0.3
/** With this share, no other period can fit much better. */
const AMPLE_SHARE = 0.8
/** A frequency is unknown if the rate of its times may be off by more than this share. That is 5 mHz on mains of 50 Hz. */
const MAX_RATE_DOUBT = { fast: 1e-4, slow: 2e-3 }

export interface TrackerInit {
  readonly arePhases: boolean
  readonly band?: Band | undefined
  /** The usual amplitude from before a restart. */
  readonly usualAmplitude?: number | undefined
  /** A level has no finding. */
  onSlot(slot: TrackedSlot & Measured, finding?: Finding): void
  /** Only a live site has this. Without it, the findings have no moments either. */
  readonly onDisturbance?: (disturbance: Disturbance) => void
}

function addNoise(finding: Finding, hz: number): Finding {
  if (hz === 0 || finding.moments === undefined) return finding
  return { ...finding, moments: finding.moments.map((moment) => ({ ...moment, noiseHz: moment.noiseHz + hz })) }
}

/** Turns readings into slots, and follows the rhythm within its band (docs/features/events.md). Live and past comparisons share it. */
export class Tracker {
  readonly emissary: QuickEmissary | undefined
  readonly baseline: Baseline
  readonly #init: TrackerInit
  readonly #rhythm: Rhythm
  readonly #maker: SlotMaker
  /** Only a slow wave has one. */
  readonly #artefacts: ArtefactFinder | undefined
  #follower: BlockTracker | PeriodTracker | undefined
  #last: TrackedSlot | undefined
  #lastShare = 0
  /** How far the times may have moved the frequency in this slot and the three before it. */
  #doubtsHz = [0, 0, 0, 0]
  #doubtHz = 0
  #stepS = -Infinity
  #lastTimeS = -Infinity

  constructor(shape: Shape, init: TrackerInit) {
    const [nominalHz, slotS] = [Number(((shape.omega ?? 0) / TURN).toPrecision(14)), shape.slotUs / 1e6]
    const { arePhases, band = chooseBand(nominalHz, slotS), onDisturbance } = init
    this.#init = init
    this.baseline = { amplitude: init.usualAmplitude ?? 0 }
    this.#rhythm = { nominalHz, slotS, band, arePhases }
    this.#maker = new SlotMaker(shape, arePhases, (...slot) => this.#complete(...slot))
    this.emissary = onDisturbance && isFast(this.#rhythm) ? new QuickEmissary(onDisturbance) : undefined
    this.#follower = this.#createFollower()
    const hasArtefacts = this.#follower instanceof PeriodTracker && isSlow(shape.omega)
    this.#artefacts = hasArtefacts ? new ArtefactFinder(nominalHz * slotS) : undefined
  }

  /**
   * @param magnitude - the amplitude that belongs to a phase
   * @returns false if the reading's slot is already complete
   */
  add(timeS: number, value: number, magnitude?: number): boolean {
    this.#lastTimeS = Math.max(timeS, this.#lastTimeS)
    this.#follower?.add(timeS, value, magnitude)
    return this.#maker.add(timeS, value)
  }

  /** The rate of the following times may be off by this share, which must cause no disturbance and no event. */
  doubtRate(share: number): void {
    this.#doubtHz = share * this.#rhythm.nominalHz
    this.#doubtsHz[0] = Math.max(this.#doubtsHz[0]!, this.#doubtHz)
    if (this.emissary !== undefined) this.emissary.doubtHz = Math.max(...this.#doubtsHz)
  }

  /** The node itself corrects the times of the readings at this time, which moves their phase. */
  excuseStep(timeS: number): void {
    this.#stepS = timeS
    this.emissary?.excuseStep(timeS)
  }

  /** As for `SlotMaker`. */
  startOverIfAfter(timeS: number): void {
    this.#maker.startOverIfAfter(timeS)
    if (this.#lastTimeS <= timeS + this.#rhythm.slotS) return
    this.#lastTimeS = -Infinity
    this.#follower = this.#createFollower()
  }

  /** Completes the current slot. */
  flush(): void {
    this.#maker.flush()
  }

  #createFollower(): BlockTracker | PeriodTracker | undefined {
    const rhythm = this.#rhythm
    const cycles = rhythm.nominalHz * rhythm.slotS
    if (cycles === 0) return undefined
    const hasBlocks = rhythm.arePhases || isFast(rhythm) || (isNarrow(rhythm) && cycles > MAX_SLOW_CYCLES)
    return hasBlocks ? new BlockTracker(rhythm, this.baseline, this.emissary) : new PeriodTracker(rhythm)
  }

  #complete(number: number, measured: Measured, { variance }: Sums): void {
    const slot = { number, ...measured }
    if (this.#follower === undefined) return this.#init.onSlot(slot)
    const finding = addNoise(this.#follow(this.#follower, slot, variance), Math.max(...this.#doubtsHz))
    const { amplitude } = finding
    const isArtefact = this.#artefacts?.judge(number, finding.track, amplitude ?? slot.value, variance)
    const track = this.#addClockDoubt(isArtefact ? { ...finding.track, hasJump: true } : finding.track, number)
    this.#doubtsHz = [this.#doubtHz, ...this.#doubtsHz.slice(0, -1)]
    // The fit at the nominal frequency reads low beside it, and is otherwise the more exact one.
    const isBeside =
      this.#rhythm.arePhases || track.isLevel || Math.abs(track.offset) > (track.state === 'exact' ? 0.01 : 0.2)
    const value = isBeside ? (amplitude ?? slot.value) : slot.value
    // A dead line has no phase, although a PMU goes on sending angles and a little induced voltage may remain.
    const isDead = track.state === 'no-signal'
    const dead = isDead && { re: 0, im: 0, ...(this.#rhythm.arePhases && { value: 0 }) }
    this.#last = slot
    this.#init.onSlot({ ...slot, value, ...dead, track }, finding)
  }

  /** An exact track leaves a step out by itself, whereas a rough one would count it as turns. */
  #addClockDoubt(track: Track, number: number): Track {
    const { nominalHz, slotS } = this.#rhythm
    const mostHz = nominalHz * MAX_RATE_DOUBT[isSlow(TURN * nominalHz) ? 'slow' : 'fast']
    const holdsStep = track.state !== 'exact' && Math.abs(number - this.#stepS / slotS) < 1
    return holdsStep || Math.max(this.#doubtsHz[0]!, this.#doubtsHz[1]!) > mostHz
      ? { ...track, hasClockDoubt: true }
      : track
  }

  /** Keeps the fit at the nominal frequency where it is evidently right. */
  #follow(follower: BlockTracker | PeriodTracker, slot: TrackedSlot, variance: number): Finding {
    const { nominalHz, slotS, band, arePhases } = this.#rhythm
    const share = arePhases ? 0 : slot.value ** 2 / 2 / variance
    const last = this.#last?.number === slot.number - 1 ? this.#last : undefined
    const offset = last === undefined ? 0 : wrap(toTurns(inner(last, slot)) - nominalHz * slotS)
    const hz = nominalHz + offset / slotS
    const isNear =
      share >= (last ? NEAR_SHARE : AMPLE_SHARE) && Math.abs(offset) < NEAR_TURNS && hz >= band[0] && hz <= band[1]
    // A pulse at half the nominal rate fits well in every second slot.
    const isPassing = this.#lastShare < NEAR_SHARE
    this.#lastShare = share
    const near = { track: makeRoughTrack(toTurns(slot), offset) }
    if (isNear && share >= AMPLE_SHARE && follower instanceof PeriodTracker) {
      follower.confirm(hz, share)
      return near
    }
    const finding = follower.measure(slot.number * slotS, variance)
    const { state, offset: found } = finding.track
    if (isPassing && follower instanceof PeriodTracker && state !== 'sparse' && Math.abs(found) < 0.5) return finding
    const isBetter = state === 'exact' || state === 'no-signal' || (state === 'rough' && Math.abs(found) < 0.5)
    return isNear && !isBetter ? { ...finding, ...near, amplitude: slot.value } : finding
  }
}
