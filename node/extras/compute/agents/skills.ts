import { z } from 'zod'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { validateParams } from '../../../base/http/params.ts'
import { checkAction, checkResources, demand } from '../../../base/http/rights.ts'
import { JSON_TYPE, type Route } from '../../../base/http/route.ts'
import type { Content } from '../../../base/http/serve.ts'
import type { FeatureApi } from '../../../base/http/server.ts'
import { isEndless, methodsOf } from '../../../base/http/methods.ts'
import { FETCH } from '../../../base/http/url-right.ts'
import { demandUrl, fetchWhole, outboundOf, type Fetcher } from './fetch.ts'
import type { SkillCall } from './outcome.ts'
import type { Skills } from './ports.ts'

const MAX_RESULT_BYTES = 1_048_576
/** The routes of these actions take a body but change nothing. */
const READING_ACTIONS = ['model.use']
/** Each of these actions named its only route in a release, and still names that one. */
const RELEASED_NAMES: Record<string, string> = {
  'collective.scale': '/api/v1/collectives/scale',
  'glyph.write': '/api/v1/glyphs/add',
  'readings.forget': '/api/v1/signals/{name}/readings/{site}',
}

/**
 * Finds the routes that can be skills: those with an action. A skill is named like a JSON-RPC method, by its path, or by
 * its action if no other route has that. A route under /v1/ is named like `chat.completions`.
 */
export function skillsOf(routes: readonly Route[]): Map<string, Route> {
  const granted = routes.filter(({ action, policy, answers }) => action && policy !== 'none' && !answers.upgrade)
  const nameable = granted.filter(({ action, path }) => (RELEASED_NAMES[action!] ?? path) === path)
  const byAction = [...Map.groupBy(nameable, ({ action }) => action!)].filter(([, some]) => some.length === 1)
  const foreign = granted.filter(({ path }) => path.startsWith('/v1/'))
  const methods = [...methodsOf(routes).values()].filter(({ route }) => granted.includes(route))
  return new Map([
    ...byAction.map(([action, [route]]) => [action, route!] as const),
    ...foreign.flatMap((route) => [
      [route.path, route] as const,
      [route.path.slice(4).replaceAll('/', '.'), route] as const,
    ]),
    ...methods.map(({ name, route }) => [name, route] as const),
  ])
}

const refusal = (message: string): CodedError =>
  new CodedError('E_AGENT_SKILL', message, { hint: 'docs/extras/agents.md, "Skills", says which routes are skills' })

/** The node calls the routes as `caller`, so the dispatcher enforces the grants and the policy, and keeps the journal. */
export function createSkills(
  api: FeatureApi,
  table: () => Promise<Map<string, Route>>,
  caller: Caller,
  fetcher: Fetcher,
): Skills {
  async function routeOf({ skill, params }: SkillCall): Promise<Route> {
    const route = (await table()).get(skill)
    if (route === undefined) throw refusal(`there is no skill ${skill}`)
    if (isEndless(route, params)) throw refusal(`${skill} is an endless stream; start the agent with a trigger instead`)
    if (route.accepts.length > 0 && !route.accepts.includes(JSON_TYPE) && typeof params['body'] !== 'string')
      throw refusal(`${skill} needs its upload as text in the parameter body`)
    return route
  }
  function split(route: Route, params: SkillCall['params']) {
    if (route.accepts.length === 0 || route.accepts.includes(JSON_TYPE)) return { params, options: {} }
    const { body, bodyType = route.accepts[0], ...rest } = params
    async function* chunks() {
      yield Buffer.from(String(body))
    }
    return { params: rest, options: { upload: { type: String(bodyType), chunks: chunks() } } }
  }
  async function call(route: Route, given: SkillCall['params'], signal: AbortSignal): Promise<unknown> {
    const { params, options } = split(route, given)
    return collect((await api.call(route, params, { ...options, caller, signal })) as Content)
  }
  async function check(effect: SkillCall): Promise<void> {
    if (effect.skill === FETCH) return void demandUrl(caller, outboundOf(effect.params).url)
    const route = await routeOf(effect)
    checkAction(caller, route)
    checkResources(caller, route, validateParams(route.params, split(route, effect.params).params))
  }
  return {
    check,
    checkSend: (to) => demand(caller, 'agent.call', to),
    async read(asked, signal, remedy = 'it needs me.do instead of me.call') {
      if (asked.skill === 'skills.describe') return describe(await routeOf(namedIn(asked)), caller)
      if (asked.skill === 'skills.check') return check(namedIn(asked)).then(() => true)
      if (asked.skill === FETCH) {
        const request = outboundOf(asked.params)
        if (request.method === 'GET') return fetchWhole(fetcher, caller, request, signal)
        throw refusal(`a step may run twice, so a ${request.method} request needs me.do('fetch', …)`)
      }
      const route = await routeOf(asked)
      if (route.method !== 'GET' && route.policy !== 'read' && !READING_ACTIONS.includes(route.action!))
        throw refusal(`${asked.skill} may change something, so ${remedy}`)
      return call(route, asked.params, signal)
    },
    perform: async (effect, signal) =>
      effect.skill === FETCH
        ? fetchWhole(fetcher, caller, outboundOf(effect.params), signal)
        : call(await routeOf(effect), effect.params, signal),
  }
}

const named = z.strictObject({ skill: z.string(), params: z.record(z.string(), z.unknown()).default({}) })
const namedIn = ({ params }: SkillCall): SkillCall => validateParams(named, params) as z.output<typeof named>

/** The form is that of a tool for a model. @throws {CodedError} E_FORBIDDEN if the skill is not granted */
function describe(route: Route, caller: Caller): object {
  checkAction(caller, route)
  return {
    description: route.summary,
    parameters: z.toJSONSchema(route.params, { io: 'input', unrepresentable: 'any' }),
  }
}

/** Rows become an array, and bytes become text. */
async function collect(content: Content): Promise<unknown> {
  let bytes = 0
  const counted = <Item>(item: Item): Item => {
    bytes += item instanceof Uint8Array ? item.length : (JSON.stringify(item)?.length ?? 0)
    if (bytes <= MAX_RESULT_BYTES) return item
    throw new CodedError('E_AGENT_TOO_LARGE', 'the result of a skill may have at most 1 MiB')
  }
  if ('document' in content) return counted(content.document)
  const items: unknown[] = []
  for await (const item of 'rows' in content ? content.rows : content.chunks) items.push(counted(item))
  return 'rows' in content ? items : Buffer.concat(items as Uint8Array[]).toString()
}
