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
import { entriesIn, isSegment, partsOf, type SegmentEntry } from '../format/tree.ts'
import type { ChartPoint, ReadingsChart } from '../read-routes.ts'
import type { SiteView } from '../types.ts'
import { indexOf, isExpired, type Reader, type Selection } from './select.ts'
import { GAP_STEPS } from './statistics.ts'

/** One chart decodes at most this much. If it would take more, its step grows. */
const MAX_READINGS = 4_000_000
const MAX_SEGMENTS = 512
/** From an hour on, each of these is a whole number of the index's hours, and a day is a whole number of each. */
const STEPS_US = [
  ...[1, 10, 100, 1e3, 1e4, 1e5].flatMap((unit) => [unit, 2 * unit, 5 * unit]),
  ...[1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 900, 1800].map((seconds) => 1e6 * seconds),
  ...[1, 2, 3, 6, 12, 24].map((hours) => 3.6e9 * hours),
]

type Piece = Summary & Pick<ChartPoint, 'sumsOnly'>

interface Plan {
  readonly pieces: Piece[]
  /** The segments whose sums are too coarse for the step. */
  readonly needed: SegmentEntry[]
}

/** The chart's span is widened to whole steps. Without a beginning or an end, it takes that of the readings. */
export async function chartOf(
  reader: Reader,
  { sites, span: asked }: Selection,
  { from, to, points }: { from?: number; to?: number; points: number },
): Promise<Omit<ReadingsChart, 'name' | 'missing'>> {
  const all = sites.flatMap(summariesOf).filter((summary) => overlaps(summary, asked))
  const nowUs = 1000 * reader.node.clock.now()
  const lastUs = all.length === 0 ? Math.max(nowUs, asked.fromUs) : Math.max(...all.map((one) => one.lastUs))
  const toUs = to === undefined ? lastUs + 1 : asked.toUs
  const fromUs = from === undefined ? Math.min(toUs - 1, ...all.map((one) => one.firstUs)) : asked.fromUs
  for (let stepUs = stepOf((toUs - fromUs) / points); ; stepUs = stepOf(stepUs + 1)) {
    const span = { fromUs: fromUs - (fromUs % stepUs), toUs: Math.ceil(toUs / stepUs) * stepUs }
    const plans = await Promise.all(sites.map((site) => planOf(reader, site, span, stepUs)))
    const needed = plans.flatMap((plan) => plan.needed)
    if (needed.length > MAX_SEGMENTS || needed.reduce((sum, { count }) => sum + count, 0) > MAX_READINGS) continue
    const drawn: ReadingsChart['sites'] = []
    for (const [at, site] of sites.entries()) {
      const pieces = await piecesOf(reader, site, plans[at]!, span, stepUs)
      drawn.push({ name: site.name, peerId: site.peerId, points: pointsOf(pieces, stepUs) })
    }
    return { fromMs: span.fromUs / 1000, toMs: span.toUs / 1000, stepMs: stepUs / 1000, sites: drawn }
  }
}

function summariesOf({ root, open }: SiteView): Summary[] {
  return open === undefined || open.values.length === 0 ? root.entries : [...root.entries, summaryOf(open)]
}

function stepOf(leastUs: number): number {
  return STEPS_US.find((stepUs) => stepUs >= leastUs) ?? Math.ceil(leastUs / DAY_US) * DAY_US
}

async function planOf(reader: Reader, site: SiteView, span: Span, stepUs: number): Promise<Plan> {
  const plan: Plan = { pieces: [], needed: [] }
  const isShort = ({ firstUs, lastUs }: Summary): boolean => lastUs - firstUs < stepUs
  const isInOneStep = ({ firstUs, lastUs }: Summary): boolean =>
    Math.floor(firstUs / stepUs) === Math.floor(lastUs / stepUs)
  for await (const entry of entriesIn(site.root.entries, span, indexOf(reader, site), isInOneStep)) {
    const parts = (isSegment(entry) ? partsOf(entry) : [entry]).filter((part) => overlaps(part, span))
    const isFine = parts.every(isShort)
    if (!isFine && !isExpired(reader, entry)) plan.needed.push(entry as SegmentEntry)
    else if (!(isSegment(entry) && entry.isRepeat))
      plan.pieces.push(...parts.map((part): Piece => (isShort(part) ? part : { ...part, sumsOnly: 'expired' })))
  }
  return plan
}

async function piecesOf(reader: Reader, site: SiteView, plan: Plan, span: Span, stepUs: number): Promise<Piece[]> {
  const { pieces, needed } = plan
  const add = (columns: Columns): void => {
    for (const step of cutEvery(within(columns, span), stepUs)) pieces.push(summaryOf(step))
  }
  let isReachable = true
  for (const entry of needed) {
    // After one failure the others would most likely wait for the same timeout.
    const columns: Columns | undefined = isReachable
      ? await reader.store.segment(site.root.cell, entry.cid, reader.signal).catch(() => undefined)
      : undefined
    await nextTurn(undefined, { signal: reader.signal })
    isReachable = columns !== undefined
    if (columns !== undefined) add(columns)
    else for (const part of partsOf(entry)) if (overlaps(part, span)) pieces.push({ ...part, sumsOnly: 'unavailable' })
  }
  if (site.open !== undefined) add(site.open)
  return pieces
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
