/** One line of the benchmark's output. results-rows.ts chooses the figures for RESULTS.md. */
export interface Figure {
  name: string
  value: number
  unit: string
  /** What the project asks for, in the unit of the value: `≤ 20`, `≥ 100000`, or what must be reached, `100`. */
  target?: string
  /** Name of another figure of the same run that this one is held against. */
  baseline?: string
  /** What the value was made of or stands beside, by column; figures with the same columns share a table. */
  beside?: Record<string, number>
  /** A detail is printed, but left out of RESULTS.md. */
  isDetail?: boolean
}

/** What a group found; its remarks are sentences for the reader. */
export interface Report {
  figures: Figure[]
  remarks: string[]
}

/** Other programs that a group can be held against, each an option of that name; never a dependency. */
export const PEERS = ['numpy', 'etcd', 'kubo', 'iroh', 'cometbft', 'syncthing', 'workerd', 'serf', 'restic'] as const
export type Peer = (typeof PEERS)[number]

/** Measures one group in a fresh process, beside those of the peers that are asked for. */
export type Bench = (peers: ReadonlySet<Peer>) => Promise<Figure[] | Report>

/** @param share - 0..1 */
export function quantile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b)
  return sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? NaN
}

/** Measures each side once in every round: a slow minute of the machine then hits all. @returns the rounds of each */
export async function inTurns<T>(
  rounds: number,
  sides: Record<string, () => Promise<T>>,
): Promise<Record<string, T[]>> {
  const measured: Record<string, T[]> = {}
  for (let round = 0; round < rounds; round++)
    for (const [name, measure] of Object.entries(sides)) (measured[name] ??= []).push(await measure())
  return measured
}

export function median<T>(rounds: readonly T[], of: (round: T) => number): number {
  return quantile(rounds.map(of), 0.5)
}

/** Returns the slope of the least-squares line through the points. */
export function slopeOf(points: readonly [x: number, y: number][]): number {
  const meanX = points.reduce((sum, [x]) => sum + x, 0) / points.length
  const firstY = points[0]?.[1] ?? 0
  const covariance = points.reduce((sum, [x, y]) => sum + (x - meanX) * (y - firstY), 0)
  return covariance / points.reduce((sum, [x]) => sum + (x - meanX) ** 2, 0)
}

/** Asks of a figure that it is at most, or at least, so many times that of a peer, where that was measured. */
export function heldAgainst(figure: Figure, peer: Figure | undefined, bound: '≤' | '≥', times = 1): Figure {
  if (peer === undefined) return figure
  return { ...figure, baseline: peer.name, target: `${bound} ${Number((times * peer.value).toPrecision(4))}` }
}

/** @returns undefined when nothing is asked for */
export function isMet({ value, target }: Figure): boolean | undefined {
  if (target === undefined) return undefined
  const limit = Number(target.replace(/^[≤≥] /, ''))
  return target.startsWith('≤') ? value <= limit : value >= limit
}
