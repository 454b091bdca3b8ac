import { isMains } from '../../../../protocols/shared/mains.ts'
import { SlotMaker, type Measured, type Sums } from './maker.ts'
import { isFast } from './band.ts'
import type { QuickEmissary } from './quick-emissary.ts'
import { DEGREE, median, toTurns, TURN } from './turns.ts'
import { doubt, makeRoughTrack, type Baseline, type Block, type Finding, type Moment, type Rhythm } from './types.ts'
import { UnwrappedPhase } from './unwrapped.ts'

/** These bound the memory and the work of a slot. */
const MAX_BLOCKS = 4096
const MAX_SEARCHED_BLOCKS = 1024
/** With more noise than this, unwrapping could lose a turn. */
const MAX_NOISE = 20 * DEGREE
/** A rhythm with less than this share of the variance may be leakage from a frequency that is a whole turn a block away. */
const MIN_SHARE = 2e-3
/** A peak of the spectrum is a rhythm if it has this many times the mean power. */
const MIN_PEAK = 18
/** An extreme is the mean over `meanS`, and a rate compares two means that are `rateS` apart. */
const MOMENT = { everyS: 0.1, meanS: 0.2, rateS: 0.5, maxNoiseHz: 0.1 }
/** The voltage is lost after so many blocks below this share of its usual amplitude, which is a mean over `slots`. */
const DARK = { share: 0.1, blocks: 3, slots: 60 }
/** The usual voltage falls only over so many slots, and not below this share. A surge counts at most as this factor. */
const SAG = { slots: 3600, share: 0.5, surge: 4 }

/** Tracks mains, other fast rhythms and all phases. It fits short blocks, and unwraps those of each slot's window. */
export class BlockTracker {
  readonly #rhythm: Rhythm
  readonly #blockS: number
  readonly #maker: SlotMaker
  readonly #emissary: QuickEmissary | undefined
  #blocks: Block[] = []
  readonly #usual: Baseline

  constructor(rhythm: Rhythm, usual: Baseline, emissary?: QuickEmissary) {
    const { nominalHz, slotS, arePhases, band } = rhythm
    // Within a block, a phase at the edge of the band moves by a tenth of a turn.
    const blocksHz = arePhases ? Math.max(nominalHz, 10 * (band[1] - nominalHz)) : nominalHz
    this.#rhythm = rhythm
    this.#usual = usual
    this.#emissary = emissary
    this.#blockS = slotS / Math.min(MAX_BLOCKS, Math.ceil(blocksHz * slotS - 1e-6))
    const shape = { omega: TURN * nominalHz, slotUs: 1e6 * this.#blockS }
    this.#maker = new SlotMaker(shape, arePhases, this.#take.bind(this))
  }

  add(timeS: number, value: number, magnitude?: number): void {
    this.#maker.add(timeS, value, timeS, magnitude)
  }

  /** Measures the slot that begins at this time. */
  measure(timeS: number): Finding {
    const { slotS, nominalHz } = this.#rhythm
    const window = this.#blocks.filter((block) => Math.abs(block.timeS - timeS) <= slotS)
    this.#blocks = this.#blocks.filter((block) => block.timeS >= timeS)
    const amplitude = median(window.map((block) => block.amplitude))
    const hasVoltage = isMains(nominalHz)
    const dark = hasVoltage ? this.#findDarkness(window) : undefined
    const isDark = amplitude <= DARK.share * this.#usual.amplitude
    const found = this.#follow(window, timeS, amplitude)
    if (found.track.isLevel || (found.track.state === 'exact' && !isDark)) this.#learn(amplitude, hasVoltage)
    // A wave that is far from the band leaves no trace in the blocks.
    const isElsewhere = this.#usual.amplitude === 0 && window.every(({ variance }) => variance > 0)
    return { ...(isDark ? doubt(isElsewhere ? 'outside-band' : 'no-signal') : found), ...(dark && { dark }) }
  }

  /** The baseline of the mains defines a loss of voltage, so it learns neither from that loss nor from a sag before it. */
  #learn(amplitude: number, hasVoltage: boolean): void {
    const usual = this.#usual.amplitude
    if (usual === 0) this.#usual.amplitude = amplitude
    else if (!hasVoltage) this.#usual.amplitude += (amplitude - usual) / DARK.slots
    else if (amplitude > usual) this.#usual.amplitude += (Math.min(amplitude, SAG.surge * usual) - usual) / DARK.slots
    else if (amplitude > SAG.share * usual) this.#usual.amplitude += (amplitude - usual) / SAG.slots
  }

  #take(number: number, measured: Measured, sums: Sums): void {
    const { nominalHz, arePhases, slotS } = this.#rhythm
    // A fit describes the centre of its readings, which uneven times move away from that of the block.
    const centreS = sums.t / sums.weight
    const timeS = number * this.#blockS + centreS
    // A lone frame is in two blocks.
    if (!(timeS - (this.#blocks.at(-1)?.timeS ?? -Infinity) >= 0.4 * this.#blockS)) return
    // A wave beside the nominal frequency reads a little low, which `#follow` corrects.
    const amplitude = arePhases ? sums.first + sums.x / sums.weight : measured.value
    // Phases that cancel each other turn at another frequency, which makes them count as leakage.
    const variance = !arePhases ? sums.variance : measured.value < 0.5 ? Infinity : 0
    const block = { timeS, turns: toTurns(measured) + nominalHz * centreS, amplitude, variance }
    if (this.#blocks.push(block) > (3 * slotS) / this.#blockS) this.#blocks.shift()
    this.#emissary?.take(block)
  }

  #follow(window: readonly Block[], timeS: number, amplitude: number): Finding {
    const { nominalHz, slotS, band, arePhases } = this.#rhythm
    const heard = window.filter((block) => block.amplitude > amplitude / 8)
    if (heard.length < 2) return doubt('sparse')
    const phase = new UnwrappedPhase(heard, (band[0] + band[1]) / 2)
    const { stepS, noise, hasJump } = phase
    const isAmbiguous = stepS > 1.5 * this.#blockS && stepS * (band[1] - band[0]) > 1.25
    const reachS = Math.min(timeS - heard[0]!.timeS, heard.at(-1)!.timeS - timeS) + stepS
    if (isAmbiguous || heard.length * stepS < 0.8 * slotS) return doubt('sparse')
    const leastAmplitude = Math.sqrt(2 * MIN_SHARE * median(heard.map(({ variance }) => variance)))
    const isCut = reachS < slotS / 2
    if (noise > MAX_NOISE) return isCut ? doubt('sparse') : this.#searchSpectrum(heard, timeS, stepS, leastAmplitude)
    const hz = phase.measureHz(timeS - slotS / 2, timeS + slotS / 2)
    if (amplitude < leastAmplitude || !this.#isInBand(hz)) return doubt('outside-band')
    const strong = heard.filter((block) => block.amplitude > amplitude / 2)
    const moments = this.#emissary ? listMoments(phase, strong, timeS, slotS) : []
    // The last moments before a blackout may hold the extreme.
    if (isCut) return { ...doubt('sparse'), moments }
    const amplitudes = window.map((block) => block.amplitude)
    const spread = (Math.max(...amplitudes) - Math.min(...amplitudes)) / amplitude
    // Phases may come without an amplitude, so they must be smooth as well.
    const isLevel = isFast(this.#rhythm) && spread < 0.05 && (!arePhases || (noise < DEGREE && heard.length > 10))
    const rough = makeRoughTrack(phase.measureTurns(timeS, slotS, hz), (hz - nominalHz) * slotS)
    const track = { ...rough, state: 'exact', isLevel, hasJump } as const
    const droop = arePhases ? 0 : (Math.PI * (hz - nominalHz) * this.#blockS) ** 2 / 3
    const found = { track, amplitude: amplitude * (1 + droop) }
    if (this.#emissary === undefined) return found
    if (spread < 0.5) this.#emissary.expect({ untilS: timeS + 4 * slotS, hz, amplitude, noise })
    const mean = { timeS, hz, noiseHz: (3 * noise) / slotS }
    return { ...found, moments: spread < 0.5 ? [...moments, mean] : moments }
  }

  /** Finds a rhythm under noise, as the highest peak in the spectrum of the blocks. */
  #searchSpectrum(blocks: readonly Block[], timeS: number, stepS: number, leastAmplitude: number): Finding {
    const { nominalHz, slotS } = this.#rhythm
    if (blocks.length > MAX_SEARCHED_BLOCKS) return doubt('noisy')
    const stepHz = 1 / (4 * slotS)
    const reach = Math.ceil(0.3 / stepS / stepHz)
    const [re, im] = [new Float64Array(2 * reach + 1), new Float64Array(2 * reach + 1)]
    let [total, meanPower] = [0, 0]
    for (const block of blocks) {
      const sinceS = block.timeS - timeS
      const weight = 1 - Math.abs(sinceS) / slotS
      const angle = TURN * (block.turns - (nominalHz - reach * stepHz) * sinceS)
      const [cos, sin] = [Math.cos(TURN * stepHz * sinceS), Math.sin(TURN * stepHz * sinceS)]
      let [x, y] = [weight * block.amplitude * Math.cos(angle), weight * block.amplitude * Math.sin(angle)]
      total += weight
      meanPower += x * x + y * y
      for (let k = 0; k < re.length; k++) {
        re[k]! += x
        im[k]! += y
        const turned = x * cos + y * sin
        y = y * cos - x * sin
        x = turned
      }
    }
    const powers = re.map((x, k) => x * x + im[k]! ** 2)
    const best = powers.indexOf(Math.max(...powers))
    const [before = 0, peak = 0, after = 0] = [powers[best - 1], powers[best], powers[best + 1]]
    const amplitude = Math.sqrt(peak) / total
    if (!(peak > MIN_PEAK * meanPower) || amplitude < leastAmplitude) return doubt('noisy')
    const offsetHz = stepHz * (best - reach + (after - before) / (2 * (2 * peak - before - after)))
    if (!this.#isInBand(nominalHz + offsetHz)) return doubt('outside-band')
    const track = makeRoughTrack(toTurns({ re: re[best]!, im: im[best]! }), offsetHz * slotS)
    return { track, amplitude }
  }

  /** Blocks that are longer than a cycle narrow the band. */
  #isInBand(hz: number): boolean {
    const { band, nominalHz } = this.#rhythm
    return hz >= 0.9995 * band[0] && hz <= 1.0005 * band[1] && Math.abs(hz - nominalHz) * this.#blockS < 0.15
  }

  #findDarkness(window: readonly Block[]): Finding['dark'] {
    let dark: Finding['dark']
    let run = 0
    for (const [k, { amplitude, timeS }] of window.entries()) {
      run = amplitude < DARK.share * this.#usual.amplitude ? run + 1 : 0
      if (run >= DARK.blocks) dark = [dark?.[0] ?? window[k + 1 - run]!.timeS, timeS]
    }
    return dark
  }
}

/** Measures the frequency ten times a second, except across a gap or while the voltage collapses. */
function listMoments(phase: UnwrappedPhase, strong: readonly Block[], fromS: number, slotS: number): Moment[] {
  const { everyS, meanS, rateS, maxNoiseHz } = MOMENT
  const noiseHz = (3 * phase.noise) / meanS
  if (noiseHz > maxNoiseHz || phase.stepS > meanS) return []
  const times = [-Infinity, ...strong.map(({ timeS }) => timeS), Infinity]
  const gaps = times.flatMap((end, k) => (end - times[k - 1]! > 4.5 * phase.stepS ? { start: times[k - 1]!, end } : []))
  const moments: Moment[] = []
  for (let k = -2; k < slotS / everyS - 2; k++) {
    const endS = fromS + k * everyS
    const isWhole = (spanS: number): boolean =>
      gaps.every(({ start, end }) => start > endS + everyS / 2 || end < endS - spanS - everyS / 2)
    if (!isWhole(meanS)) continue
    const hz = phase.measureHz(endS - meanS, endS)
    const change = Math.abs(hz - phase.measureHz(endS - rateS - meanS, endS - rateS))
    const rate = Math.max(0, change - 1.5 * noiseHz) / rateS
    moments.push({ timeS: endS - meanS / 2, hz, noiseHz, ...(isWhole(rateS + meanS) && { rate }) })
  }
  return moments
}
