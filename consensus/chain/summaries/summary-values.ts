import type { ComplexQ30, Reference, SiteValue } from '../types.ts'

// A summary has eight bytes for each report (protocols/summary/spec.md). Against an oscillator they hold T. Against the
// mesh T is real, which leaves room for the site's frequency.

export const VALUE_BYTES = 8
/** A summary keeps a real T in steps of this many units of Q1.30. */
export const REAL_T_STEP = 2 ** 16
const WARMING = 0x8000
const NO_FREQUENCY = -(2 ** 31)
const MAX_SHIFT_MS = 32_767

/** The slots that the median report of a summary names for its frequency. */
export type Window = readonly [toMs: number, spanMs: number]

/** @returns undefined if no report has a frequency */
export function windowOf(values: readonly SiteValue[]): Window | undefined {
  // A site that slips measures a shorter span, which must not describe the frequency of the locked sites.
  const calm = values.flatMap(({ frequency, slip }) => (slip === undefined && frequency) || [])
  const measured = calm.length > 0 ? calm : values.flatMap(({ frequency }) => frequency ?? [])
  const median = (part: 'toMs' | 'spanMs'): number =>
    measured.map((one) => one[part]).sort((a, b) => a - b)[measured.length >> 1]!
  return measured.length === 0 ? undefined : [median('toMs'), median('spanMs')]
}

/** @param values - all with the same reference */
export function pack(values: readonly SiteValue[], window: Window | undefined): Uint8Array {
  const view = new DataView(new ArrayBuffer(values.length * VALUE_BYTES))
  values.forEach(({ t: [re, im], reference, isWarming, frequency }, index) => {
    const at = index * VALUE_BYTES
    if (reference !== 'mesh') {
      view.setInt32(at, re)
      view.setInt32(at + 4, im)
      return
    }
    const shiftMs = frequency === undefined ? 0 : frequency.toMs - window![0]
    view.setUint16(at, Math.floor(re / REAL_T_STEP) + (isWarming ? WARMING : 0))
    view.setInt16(at + 2, Math.max(-MAX_SHIFT_MS, Math.min(MAX_SHIFT_MS, shiftMs)))
    view.setInt32(at + 4, frequency?.offsetPpb ?? NO_FREQUENCY)
  })
  return new Uint8Array(view.buffer)
}

export function unpack(packed: Uint8Array, reference: Reference | undefined, window: Window | undefined): SiteValue[] {
  const view = new DataView(packed.buffer, packed.byteOffset, packed.byteLength)
  const values: SiteValue[] = []
  for (let at = 0; at < packed.length; at += VALUE_BYTES) {
    const t: ComplexQ30 = [view.getInt32(at), view.getInt32(at + 4)]
    if (reference === 'mesh') values.push(comparedAt(view, at, window))
    else values.push(reference === undefined ? { t } : { t, reference })
  }
  return values
}

function comparedAt(view: DataView, at: number, window: Window | undefined): SiteValue {
  const [first, shiftMs, offsetPpb] = [view.getUint16(at), view.getInt16(at + 2), view.getInt32(at + 4)]
  const isMeasured = window !== undefined && offsetPpb !== NO_FREQUENCY
  return {
    t: [(first % WARMING) * REAL_T_STEP, 0],
    reference: 'mesh',
    ...(first >= WARMING && { isWarming: true }),
    ...(isMeasured && { frequency: { offsetPpb, toMs: Math.max(0, window[0] + shiftMs), spanMs: window[1] } }),
  }
}
