// An island slips, and a jump does not (docs/features/events.md, "Islands and splits").
import type { Slip } from '../../../../consensus/chain/types.ts'
import { isMeasured, type Slot } from '../../../../protocols/signals/index.ts'
import { DEGREE, inner, toTurns, wrap, type Shape, commonSlots, pairWindows, type Series } from '../../phase/index.ts'
import { isRhythm } from '../frequency.ts'
import { LEAST_T, type Compare, type OtherSites } from './rules.ts'

/** How far the rate of each kind of clock is assumed to be off. */
const CLOCK_PPM = { utc: 1, count: 20, host: 100 }
/** A pair slips if it gains `MIN_SLIP` in each of three consecutive spans of one of these lengths in slots. */
const SPANS = [3, 10, 40] as const
const MIN_SLIP = 30 * DEGREE
/** A faster slip is left to the shorter spans, so that its end shows soon. */
const MAX_LONG_SLIP = 200 * DEGREE
/** A site at half or twice the other's frequency may have mistaken the octave. */
const OCTAVE = 1.8
/** The frequencies of two packed slots may differ by this many turns a slot through rounding alone. */
const ROUGH_TURNS = 0.13
/** Slots that end longer ago than this say nothing about the present. In a large mesh, they take up to half a minute. */
const MAX_BEHIND_SLOTS = 40
const A_THIRD = 1 / 3 + 1e-9

type Both = readonly [own: Slot, other: Slot]

/** Says how a site without a lock runs against the others. Liars with under a third of the weight cannot make it slip. */
export function findSlip(
  own: Series & Shape,
  { others }: OtherSites,
  compare: Compare = pairWindows,
): Slip | undefined {
  if (!isRhythm(own)) return undefined
  const weights = { faster: 0, slower: 0, unclear: 0 }
  for (const { weight, offers } of others) {
    // If the members of a cell disagree, the site gets the benefit of the doubt.
    if (offers.some((offer) => compare(own, offer).emissary >= LEAST_T)) continue
    const [first, ...rest] = offers.filter(isRhythm).map((offer) => judgePair(own, offer))
    if (first !== undefined) weights[rest.every((one) => one === first) ? first : 'unclear'] += weight
  }
  const { faster, slower, unclear } = weights
  if (Math.max(faster, slower) > A_THIRD) return faster > slower ? 'faster' : 'slower'
  return faster + slower > 0 && faster + slower + unclear <= A_THIRD ? 'steady' : undefined
}

function judgePair(own: Series & Shape, other: Series): 'faster' | 'slower' | 'unclear' {
  const common = commonSlots(own, other)
  if (own.newest!.number - (common.at(-1)?.[0].number ?? -Infinity) > MAX_BEHIND_SLOTS) return 'unclear'
  const cycles = (own.omega! * own.slotUs) / 1e6 / (2 * Math.PI)
  for (const span of SPANS.filter((one) => 3 * one < common.length)) {
    const slips = [1, 2, 3].map((back) => measureSlip(common.slice(-back * span - 1).slice(0, span + 1), cycles))
    const most = span === SPANS[0] ? Infinity : MAX_LONG_SLIP
    if (slips.every((slip) => slip > MIN_SLIP && slip < most)) return 'faster'
    if (slips.every((slip) => -slip > MIN_SLIP && -slip < most)) return 'slower'
  }
  return 'unclear'
}

/** Returns the turns that the site gains beyond what both clocks could explain, or NaN in doubt. */
function measureSlip(slots: readonly Both[], cycles: number): number {
  let [gain, allowance] = [0, 0]
  for (const [at, now] of slots.slice(1).entries()) {
    const ppm = CLOCK_PPM[now[0].track?.clock ?? 'host'] + CLOCK_PPM[now[1].track?.clock ?? 'host']
    const count = now[0].number - slots[at]![0].number
    gain += measureGain(slots[at]!, now, count, cycles)
    allowance += (count * cycles * ppm) / 1e6
  }
  return Math.sign(gain) * Math.max(0, Math.abs(gain) - allowance)
}

function measureGain(before: Both, now: Both, count: number, cycles: number): number {
  const tracks = [...before, ...now].map(({ track }) => track!)
  if (tracks.some((track) => track?.hasClockDoubt)) return NaN
  if (!tracks.every(isMeasured)) {
    // Only a site whose slots came without tracks is judged by its fits at the nominal frequency.
    if (tracks.some((track) => track !== undefined && !isMeasured(track))) return NaN
    const turn = inner(inner(before[1], before[0]), inner(now[1], now[0]))
    return turn.re === 0 && turn.im === 0 ? NaN : tracks.some((track) => track?.hasJump) ? 0 : toTurns(turn)
  }
  const [a, b, c, d] = [tracks[0]!, tracks[1]!, tracks[2]!, tracks[3]!]
  const ratio = (cycles + c.offset) / (cycles + d.offset)
  if (!(ratio < OCTAVE && ratio > 1 / OCTAVE) || tracks.some(({ state }) => state === 'held')) return NaN
  const pace = (a.offset - b.offset + c.offset - d.offset) / 2
  const isKnown = Math.abs(pace) > ROUGH_TURNS || tracks.every(({ state }) => state === 'exact')
  const expected = isKnown ? pace * count : 0
  if (tracks.some(({ hasJump }) => hasJump)) return expected
  return expected + wrap(toTurns(inner(inner(b, a), inner(d, c))) - expected)
}
