import { MAX_PHASES, type PackedOthers, type Phases, type Slot } from '../../../../protocols/signals/index.ts'
import type { Series } from '../pairs.ts'
import type { OtherSites } from './rules.ts'

const [LOST, NO_RHYTHM, FIRST_PHASE] = [0, 1, 2]
/** A step of 1.4° adds a tenth of the timing noise that a lock tolerates. */
const STEPS = 254

/** Packs a whole window, so that the receiver needs no earlier message, and the site can be replaced at any time. */
export function pack({ slots, newest }: Series, last = newest?.number ?? 0): Phases {
  const bytes = Uint8Array.from({ length: MAX_PHASES }, (_, at) => {
    const slot = slots.get(last - MAX_PHASES + 1 + at)
    // Slots from before the site's clock was in step are left out, as in any comparison.
    if (slot === undefined || (slot.boundMs === Infinity && newest!.boundMs < Infinity)) return LOST
    if (slot.re === 0 && slot.im === 0) return NO_RHYTHM
    return FIRST_PHASE + ((Math.round((STEPS * Math.atan2(slot.im, slot.re)) / (2 * Math.PI)) + STEPS) % STEPS)
  })
  return { last, bytes }
}

export function unpack({ last, bytes }: Phases): Series {
  const slots = new Map<number, Slot>()
  let newest: Slot | undefined
  for (const [at, byte] of bytes.entries()) {
    if (byte === LOST) continue
    const [value, angle] = [Number(byte !== NO_RHYTHM), (2 * Math.PI * (byte - FIRST_PHASE)) / STEPS]
    const number = last - bytes.length + 1 + at
    newest = { number, re: value * Math.cos(angle), im: value * Math.sin(angle), value, boundMs: 0 }
    slots.set(number, newest)
  }
  return { slots, newest }
}

/** A full node packs the same series for each site that asks. */
const packed = new WeakMap<object, Phases>()

function packOnce(series: Series): Phases[] {
  if (series.newest === undefined) return []
  if (!packed.has(series.newest)) packed.set(series.newest, pack(series))
  return [packed.get(series.newest)!]
}

export function packOthers({ ownWeight, others }: OtherSites): PackedOthers {
  return { ownWeight, others: others.map(({ weight, offers }) => ({ weight, offers: offers.flatMap(packOnce) })) }
}

export function unpackOthers({ ownWeight, others }: PackedOthers): OtherSites {
  return { ownWeight, others: others.map(({ weight, offers }) => ({ weight, offers: offers.map(unpack) })) }
}
