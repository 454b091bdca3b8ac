/** Writes a number with this many digits behind the point. The page passes one for its language. */
type Decimal = (value: number, digits: number) => string
export const withPoint: Decimal = (value, digits) => value.toFixed(digits)

export function spanText(ms: number, decimal = withPoint): string {
  const fixed = (value: number): string => tenths(value, decimal)
  const size = Math.abs(ms)
  if (size < 1000) return `${fixed(ms)} ms`
  if (size < 120_000) return `${fixed(ms / 1000)} s`
  return size < 7_200_000 ? `${fixed(ms / 60_000)} min` : `${fixed(ms / 3_600_000)} h`
}

/** A value that rounds to zero has no sign. */
export function tenths(value: number, decimal: Decimal): string {
  return decimal(Math.abs(value) < 0.05 ? 0 : value, 1)
}

/** Says how far a time is off, however wrong its clock is. */
export function formatOffset(seconds: number): string {
  const days = seconds / 86_400
  return days < 2
    ? spanText(1000 * seconds)
    : days < 730
      ? `${days.toFixed(1)} days`
      : `${(days / 365.25).toFixed(1)} years`
}
