const UNITS = [
  ['days', 86_400_000],
  ['hours', 3_600_000],
  ['minutes', 60_000],
] as const

/** Writes a difference between two clocks in the largest unit of which it has at least two. */
export function spanText(ms: number): string {
  const [unit, size] = UNITS.find(([, size]) => ms >= 2 * size) ?? ['seconds', 1000]
  return `${Math.round(ms / size)} ${unit}`
}
