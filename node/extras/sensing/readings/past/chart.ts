// Sums up readings for a chart. It takes what it can from the index, and reads a segment only for a finer step.
import { setImmediate as nextTurn } from 'node:timers/promises'
import {
  cutEvery,
  DAY_US,
  overlaps,
  summaryOf,
  within,
  type Columns,
  type Span,
  type Summary,
} from '../format/columns.ts'
import { partsBySeries } from '../format/series-entry.ts'
import { PLAIN, type IsWanted, type Table } from '../format/table.ts'
import { entriesIn, isSegment, type BranchEntry, type SegmentEntry } from '../format/tree.ts'
import type { ChartPoint, ReadingsChart } from '../read-routes.ts'
import type { SiteView } from '../types.ts'
import { indexOf, isExpired, type Reader, type Selection } from './select.ts'
import { GAP_STEPS } from './statistics.ts'

/** One chart decodes at most this much. If it would take more, its step grows. */
const MAX_READINGS = 4_000_000
const MAX_SEGMENTS = 512
/** A chart draws the first so many series that it finds. */
const MAX_SERIES = 32
/** From an hour on, each of these is a whole number of the index's hours, and a day is a whole number of each. */
const STEPS_US = [
  ...[1, 10, 100, 1e3, 1e4, 1e5].flatMap((unit) => [unit, 2 * unit, 5 * unit]),
  ...[1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 900, 1800].map((seconds) => 1e6 * seconds),
  ...[1, 2, 3, 6, 12, 24].map((hours) => 3.6e9 * hours),
]

type Piece = Summary & Pick<ChartPoint, 'sumsOnly'>

interface Plan {
  readonly pieces: Map<string, Piece[]>
  /** The segments whose sums are too coarse for the step, each with the sums of those series. */
  readonly needed: (Pick<SegmentEntry, 'cid' | 'count'> & { parts: Map<string, Summary[]> })[]
}

/** The chart's span is widened to whole steps. Without a beginning or an end, it takes that of the readings. */
export async function chartOf(
  reader: Reader,
  { sites, span: asked, isWanted, missing }: Selection,
  { from, to, points }: { from?: number; to?: number; points: number },
): Promise<Omit<ReadingsChart, 'name'>> {
  const chosen = new Set<string>()
  let isCut = false
  function isDrawn(series: string): boolean {
    if (chosen.has(series) || !isWanted(series)) return chosen.has(series)
    isCut ||= chosen.size === MAX_SERIES
    return !isCut && Boolean(chosen.add(series))
  }
  const all = sites.flatMap(summariesOf).filter((summary) => overlaps(summary, asked))
  const nowUs = 1000 * reader.node.clock.now()
  const lastUs = all.length === 0 ? Math.max(nowUs, asked.fromUs) : Math.max(...all.map((one) => one.lastUs))
  const toUs = to === undefined ? lastUs + 1 : asked.toUs
  const fromUs = from === undefined ? Math.min(toUs - 1, ...all.map((one) => one.firstUs)) : asked.fromUs
  for (let stepUs = stepOf((toUs - fromUs) / points); ; stepUs = stepOf(stepUs + 1)) {
    const span = { fromUs: fromUs - (fromUs % stepUs), toUs: Math.ceil(toUs / stepUs) * stepUs }
    const plans = await Promise.all(sites.map((site) => planOf(reader, site, span, stepUs, isDrawn)))
    const needed = plans.flatMap((plan) => plan.needed)
    if (needed.length > MAX_SEGMENTS || needed.reduce((sum, { count }) => sum + count, 0) > MAX_READINGS) continue
    const drawn: ReadingsChart['sites'] = []
    for (const [at, site] of sites.entries()) {
      const found = await piecesOf(reader, site, plans[at]!, span, stepUs)
      for (const [series, pieces] of found.size === 0
        ? [[PLAIN, []] as const]
        : [...found].sort(([a], [b]) => (a < b ? -1 : 1)))
        drawn.push({
          name: site.name,
          peerId: site.peerId,
          ...(series && { series }),
          points: pointsOf(pieces, stepUs),
        })
    }
    const cut = isCut ? [`only ${MAX_SERIES} of the series are drawn; choose some by their tags`] : []
    return {
      missing: [...missing, ...cut],
      fromMs: span.fromUs / 1000,
      toMs: span.toUs / 1000,
      stepMs: stepUs / 1000,
      sites: drawn,
    }
  }
}

function summariesOf({ root, open }: SiteView): Summary[] {
  return [...root.entries, ...Array.from(open?.values() ?? [], summaryOf)]
}

function stepOf(leastUs: number): number {
  return STEPS_US.find((stepUs) => stepUs >= leastUs) ?? Math.ceil(leastUs / DAY_US) * DAY_US
}

async function planOf(reader: Reader, site: SiteView, span: Span, stepUs: number, isDrawn: IsWanted): Promise<Plan> {
  const plan: Plan = { pieces: new Map(), needed: [] }
  const isShort = ({ firstUs, lastUs }: Summary): boolean => lastUs - firstUs < stepUs
  // The sums above the segments do not tell series apart.
  const isEnough = ({ firstUs, lastUs }: BranchEntry): boolean =>
    site.root.v === 1 && isDrawn(PLAIN) && Math.floor(firstUs / stepUs) === Math.floor(lastUs / stepUs)
  for await (const entry of entriesIn(site.root.entries, span, indexOf(reader, site), isEnough)) {
    const coarse = new Map<string, Summary[]>()
    for (const [series, all] of isSegment(entry) ? partsBySeries(entry, isDrawn) : [[PLAIN, [entry]] as const]) {
      const parts = all.filter((part) => overlaps(part, span))
      if (!parts.every(isShort) && !isExpired(reader, entry)) coarse.set(series, [...all])
      else if (!(isSegment(entry) && entry.isRepeat))
        for (const part of parts) add(plan, series, isShort(part) ? part : { ...part, sumsOnly: 'expired' })
    }
    const count = [...coarse.values()].flat().reduce((sum, part) => sum + part.count, 0)
    if (count > 0) plan.needed.push({ cid: entry.cid, count, parts: coarse })
  }
  for (const [series, columns] of site.open ?? []) if (isDrawn(series)) addReadings(plan, series, columns, span, stepUs)
  return plan
}

function add({ pieces }: Plan, series: string, piece: Piece): void {
  ;(pieces.get(series) ?? pieces.set(series, []).get(series)!).push(piece)
}

function addReadings(plan: Plan, series: string, columns: Columns, span: Span, stepUs: number): void {
  for (const step of cutEvery(within(columns, span), stepUs)) add(plan, series, summaryOf(step))
}

async function piecesOf(
  reader: Reader,
  site: SiteView,
  plan: Plan,
  span: Span,
  stepUs: number,
): Promise<Plan['pieces']> {
  let isReachable = true
  for (const { cid, parts } of plan.needed) {
    // After one failure the others would most likely wait for the same timeout.
    const table: Table | undefined = isReachable
      ? await reader.store
          .table(site.root.cell, cid, reader.signal, (series) => parts.has(series))
          .catch(() => undefined)
      : undefined
    await nextTurn(undefined, { signal: reader.signal })
    isReachable = table !== undefined
    for (const [series, columns] of table ?? []) addReadings(plan, series, columns, span, stepUs)
    for (const [series, all] of isReachable ? [] : parts)
      for (const part of all) if (overlaps(part, span)) add(plan, series, { ...part, sumsOnly: 'unavailable' })
  }
  return plan.pieces
}

function pointsOf(pieces: readonly Piece[], stepUs: number): ChartPoint[] {
  const inOrder = pieces.toSorted((a, b) => a.firstUs - b.firstUs)
  const steps = [...Map.groupBy(inOrder, ({ firstUs }) => Math.floor(firstUs / stepUs)).values()]
  const points = steps.map(pointOf)
  for (const [at, point] of points.entries()) if (at > 0 && isAfterGap(points, at, stepUs / 1000)) point.afterGap = true
  return points
}

function pointOf(pieces: readonly Piece[]): ChartPoint {
  const point: ChartPoint = {
    fromMs: pieces[0]!.firstUs / 1000,
    toMs: 0,
    count: 0,
    min: Infinity,
    mean: 0,
    max: -Infinity,
  }
  let total = 0
  for (const { lastUs, count, min, max, sum, sumsOnly } of pieces) {
    point.toMs = Math.max(point.toMs, lastUs / 1000)
    point.count += count
    point.min = Math.min(point.min, min)
    point.max = Math.max(point.max, max)
    total += sum
    if (sumsOnly !== undefined) point.sumsOnly = sumsOnly
  }
  point.mean = total / point.count
  return point
}

/** The usual step between readings is judged from the points nearby, because a site's rate may change. */
function isAfterGap(points: readonly ChartPoint[], at: number, stepMs: number): boolean {
  const pauseMs = points[at]!.fromMs - points[at - 1]!.toMs
  function usualMs(side: readonly ChartPoint[]): number {
    const steps = side.flatMap(({ fromMs, toMs, count }, k) => {
      if (count > 1) return (toMs - fromMs) / (count - 1)
      return k === 0 ? [] : fromMs - side[k - 1]!.toMs
    })
    return steps.toSorted((a, b) => a - b)[(steps.length - 1) >> 1] ?? NaN
  }
  const usual = [usualMs(points.slice(Math.max(0, at - 8), at)), usualMs(points.slice(at, at + 8))].filter(
    (ms) => ms >= 0,
  )
  return usual.length > 0 && pauseMs > Math.max(stepMs / 2, GAP_STEPS * Math.max(...usual))
}
