import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Call } from '../../../base/http/serve.ts'
import type { ReadingsChart } from '../../sensing/readings/index.ts'
import type { Subject } from './document.ts'

const USUAL_STEP_MS = 300_000
/** Readings that cover fewer usual steps than this keep a finer step. */
const ENOUGH_STEPS = 576
const MAX_STEPS = 5000

/**
 * Reads the kept readings of a signal as means over equal steps, with the rights of the caller.
 *
 * @param series - `heat`, or `heat@east` for one site
 * @param untilMs - the end of the series; by default its last reading
 */
export async function keptSeries(
  node: NodeContext,
  { caller, signal }: Pick<Call, 'caller' | 'signal'>,
  series: string,
  untilMs?: number,
): Promise<Subject> {
  const { chartReadings } = await import('../../sensing/readings/index.ts')
  const [name, wanted] = series.replace(/^signal\//, '').split(/@(.*)/)
  async function chart(params: object): Promise<ReadingsChart> {
    const answer = await node.api.call(chartReadings, { name: name!, ...params }, { caller, signal })
    return (answer as { document: ReadingsChart }).document
  }
  const whole = await chart({ points: 1, ...(wanted !== undefined && { site: wanted }) })
  if (whole.sites.some((site) => site.series !== undefined))
    throw new CodedError('E_NO_SERIES', `the signal ${name} has many series, and a forecast needs a plain signal`)
  const sites = whole.sites.filter(({ points }) => points.length > 0)
  const site = sites.length === 1 ? sites[0] : sites.find(({ peerId }) => peerId === node.membership.self.peerId)
  if (site === undefined)
    throw new CodedError('E_NO_SERIES', `this node has no readings of ${series}`, {
      hint: sites.length > 0 ? `name a site, as in ${name}@${sites[0]!.name}` : 'wait for readings, or import some',
    })
  const [firstMs, lastMs] = [site.points[0]!.fromMs, site.points.at(-1)!.toMs]
  const spacingMs =
    (lastMs - firstMs) /
    Math.max(
      1,
      site.points.reduce((sum, { count }) => sum + count, -1),
    )
  const wantedMs = Math.max(1, 0.9 * spacingMs, Math.min(USUAL_STEP_MS, (lastMs - firstMs) / ENOUGH_STEPS))
  const to = Math.max(lastMs + 1, untilMs ?? 0)
  const from = Math.max(firstMs, to - (MAX_STEPS - 1) * wantedMs)
  const drawn = await chart({ site: site.peerId, from, to, points: Math.ceil((to - from) / wantedMs) })
  const { fromMs: startMs, toMs: endMs, stepMs } = drawn
  const stepAt = (ms: number): number => Math.max(0, Math.floor((ms - startMs) / stepMs))
  const values = Array.from({ length: Math.round((endMs - startMs) / stepMs) }, () => NaN)
  for (const { fromMs, toMs, mean } of drawn.sites[0]!.points) values.fill(mean, stepAt(fromMs), stepAt(toMs) + 1)
  return { name: series, kind: 'other', stepMs, endMs, values }
}
