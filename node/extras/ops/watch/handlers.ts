import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { channels } from '../channels/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import { covers } from './tracker.ts'
import * as route from './routes.ts'
import { relearnKey, type Watcher } from './watcher.ts'

const MAX_SILENCES = 100
const MAX_RELEARNED = 64
const SEVERITIES = ['critical', 'warning', 'info']
const iso = (ms: number): string => new Date(ms).toISOString()

export function readHandlers(node: NodeContext, watcher: Watcher): Handler[] {
  return [
    serve(route.listAlerts, async () => {
      await watcher.refresh()
      const rank = ({ state, severity }: route.Alert): number =>
        (state === 'firing' ? 0 : 3) + SEVERITIES.indexOf(severity)
      const scored = watcher.series.rows().filter(({ isScored }) => isScored)
      return {
        time: iso(node.clock.now()),
        alerts: watcher.alerts().toSorted((a, b) => rank(a) - rank(b) || b.sinceMs - a.sinceMs),
        silences: watcher.silences().map(([id, { untilMs, reason }]) => ({ id, until: iso(untilMs), reason })),
        to: watcher.settings.to.all().get('all') ?? [],
        browsers: node.ifRunning(channels)?.alertedBrowsers() ?? [],
        watched: scored.length,
        learning: scored.filter(({ isLearning }) => isLearning).length,
      }
    }),
    serve(route.listChanges, ({ params: { limit } }) => ({ changes: watcher.changes.changes.slice(-limit) })),
    serve(route.listSeries, () => {
      const series = watcher.series
        .rows()
        .map(({ name, stepS, readings, isLearning }) => ({ name, stepS, readings, isLearning }))
      return { series: series.toSorted((a, b) => (a.name < b.name ? -1 : 1)) }
    }),
  ]
}

const SILENCES = `${kairos('alerts')} lists the silences`

export function changeHandlers(node: NodeContext, watcher: Watcher): Handler[] {
  const { settings } = watcher
  return [
    serve(route.routeAlerts, async ({ params, signal }) => {
      const to = [...new Set(params.channels)]
      const service = await node.load(channels)
      await settings.to.catchUp()
      const missing = to.find((name) => !service.has(name))
      if (missing !== undefined)
        throw new CodedError('E_NO_CHANNEL', `there is no channel ${missing} that takes messages`, {
          hint: `add it with ${kairos('channel add')}`,
        })
      const browser = to.find((name) => service.isBrowser(name))
      if (browser !== undefined)
        throw new CodedError(
          'E_INVALID_INPUT',
          `${browser} is a browser, which gets alerts if its device may read them`,
          {
            hint: 'leave it out; a phone needs an invitation with --allow alert.read',
          },
        )
      if (params.test) await Promise.all(to.map((name) => service.test(name, signal)))
      await settings.to.set('all', to.length === 0 ? null : to)
      return { to, browsers: service.alertedBrowsers() }
    }),
    serve(route.silenceAlert, async ({ params: { id, forSeconds, reason } }) => {
      await settings.silences.catchUp()
      const active = new Set(watcher.silences().map(([other]) => other))
      if (active.size >= MAX_SILENCES && !active.has(id))
        throw new CodedError('E_INVALID_INPUT', `there are already ${MAX_SILENCES} silences`, {
          hint: `end some with ${kairos('alert unsilence ID')}, or silence a whole kind`,
        })
      for (const old of settings.silences.all().keys()) if (!active.has(old)) await settings.silences.set(old, null)
      const untilMs = Math.round(node.clock.now() + 1000 * forSeconds)
      await settings.silences.set(id, { untilMs, reason })
      await watcher.look()
      return { id, until: iso(untilMs), reason, matches: watcher.alerts().filter((one) => covers(id, one.id)).length }
    }),
    serve(route.unsilenceAlert, async ({ params: { id } }) => {
      await settings.silences.catchUp()
      if (!watcher.silences().some(([other]) => other === id))
        throw new CodedError('E_INVALID_INPUT', `${id} is not silenced`, { hint: SILENCES })
      await settings.silences.set(id, null)
      await watcher.look()
      return { id }
    }),
    serve(route.relearnSeries, async ({ params: { name } }) => {
      await watcher.look()
      if (!watcher.knows(name))
        throw new CodedError('E_NO_SERIES', `this node watches no series ${name}`, {
          hint: `${kairos('forecast')} lists them`,
        })
      const newest = [...settings.relearned.all()].toSorted((a, b) => b[1] - a[1])
      for (const [old] of newest.slice(MAX_RELEARNED)) await settings.relearned.set(old, null)
      await settings.relearned.set(relearnKey(name), node.clock.now())
      await watcher.look()
      return { name }
    }),
  ]
}
