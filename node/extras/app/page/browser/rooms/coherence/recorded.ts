const MIN_SPAN_MS = 10_000

/**
 * Finds the part of a range that has data, so that the chart of a young mesh is not mostly empty.
 *
 * @returns undefined if there is no data, or if the data starts within the first tenth of the range
 */
export function recordedPart(
  { from, to }: { from: number; to: number },
  pasts: readonly { rows: readonly { from: string }[] }[],
): { from: number; to: number } | undefined {
  const first = Math.min(...pasts.map(({ rows }) => (rows[0] === undefined ? Infinity : Date.parse(rows[0].from))))
  if (first === Infinity || first - from < (to - from) / 10) return undefined
  return { from: Math.min(first, to - MIN_SPAN_MS), to }
}
