import type { z } from 'zod'
import { featureMapKeys, isUnconfirmed } from '../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { checkGrant, parseRights } from '../../../base/http/right-list.ts'
import { mayAccess } from '../../../base/http/rights.ts'
import type { Route } from '../../../base/http/route.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import { gateway as gatewayFeature, type FunctionPort } from '../../files/gateway/index.ts'
import { Gate } from '../../sensing/gates/index.ts'
import { tokens as tokensFeature, type Tokens } from '../../state/tokens/index.ts'
import { createSkills, Fetcher, runsAgents, skillsOf, type Skills } from '../agents/index.ts'
import { Assets } from './assets.ts'
import { current, openingOf, parts } from './commands.ts'
import type { section } from './config.ts'
import { programOf, type Bundle } from './messages.ts'
import * as route from './routes.ts'
import { FunctionServer, type Loaded } from './server.ts'
import { rightsOf, settingsOf, Store, type Settings } from './store.ts'
import { Versions } from './versions.ts'

const MAX_LOADED = 64
const MAX_LOG_LINES = 200
const CURRENT_KEYS = featureMapKeys('functions')

interface Context {
  node: NodeContext
  tokens: Tokens
  store: Store
  versions: Versions
  gateway: FunctionPort
  fetcher: Fetcher
  logs: Map<string, { cursor: number; time: string; text: string }[]>
  isEnabled: boolean
  skillsOf(caller: Caller): Skills
}

function callerOf(
  tokens: Tokens,
  name: string,
  { token, tokenSigner, ...granted }: Pick<Settings, 'allow' | 'kv' | 'token' | 'tokenSigner'>,
): Caller {
  const subject = `function:${name}`
  return tokens.callerOf({
    subject,
    name: subject,
    rights: parseRights(rightsOf(granted)),
    tokenName: token,
    tokenSigner,
  })
}

function requireEnabled(isEnabled: boolean): void {
  if (isEnabled) return
  const hint = 'ask another member, or set functions.enabled to true'
  throw new CodedError('E_FUNCTION_OFF', 'functions are turned off on this node', { hint })
}

export async function create(node: NodeContext, config: z.output<typeof section>): Promise<RunningFeature> {
  const cell = node.cellState!
  const [tokens, gateway] = [await node.load(tokensFeature), (await node.load(gatewayFeature)).functions]
  const [store, fetcher, isEnabled] = [
    new Store(cell, tokens),
    new Fetcher(),
    config.enabled ?? runsAgents(node.config),
  ]
  let table: Promise<Map<string, Route>> | undefined
  const skills = (caller: Caller): Skills =>
    createSkills(node.api, () => (table ??= node.api.routes().then(skillsOf)), caller, fetcher)
  async function check(name: string, key: string, bundle: Bundle): Promise<void> {
    requireEnabled(isEnabled)
    await server.check(name, programOf(key, bundle))
  }
  const versions = new Versions({ cell, tokens, store, check })
  const context: Context = {
    node,
    tokens,
    store,
    versions,
    gateway,
    fetcher,
    logs: new Map(),
    isEnabled,
    skillsOf: skills,
  }
  const { find, log, onChange } = createDirectory(context)
  const server = new FunctionServer({ now: node.clock.now, find, log })
  const requests = node.metrics.counter('kairos_functions_requests_total', 'Requests for functions', ['status'])
  const open = node.metrics.gauge('kairos_functions_open_entries', 'Requests for functions that are being answered')
  node.metrics.beforeScrape(() => open.set(server.open))
  tokens.retain(() => current.entries(cell.tree).flatMap(([, version]) => [settingsOf(version).token ?? []].flat()))
  let unsubscribe: (() => void) | undefined
  return {
    async start() {
      unsubscribe = cell.subscribe(onChange, onChange)
      gateway.serve(async (name, origin, incoming, outgoing) => {
        await server.serve(name, origin, incoming, outgoing)
        requests.inc({ status: outgoing.statusCode })
      })
    },
    async stop() {
      unsubscribe?.()
      fetcher.stop()
      await server.stop()
    },
    handlers: [...changingHandlers(context), ...readingHandlers(context)],
    tasks: [
      {
        name: 'forget unused functions',
        everyMs: 600_000,
        delayMs: 600_000,
        run: () => store.sweep(node.clock.earliest()),
      },
    ],
    checks: () => checkFunctions(context),
  }
}

/** Finds the current version in this node's own state, so a request needs no quorum. An open request keeps its version. */
function createDirectory({ node, tokens, store, versions, fetcher, logs, isEnabled, skillsOf: skills }: Context) {
  const cell = node.cellState!
  const known = new BoundedMap<string, { settings: Settings; loaded: Promise<Loaded> }>(MAX_LOADED)
  const gate = new Gate(node)
  const findHindrance = (name: string, settings: Settings): string | undefined => {
    const suspension = versions.suspensionOf(settings)
    if (suspension !== undefined) return `it is ${suspension}`
    const closed = settings.whenLocked && gate.check(settings.whenLocked, `the function ${name}`)
    return closed && `its gate is closed: ${closed}`
  }
  let cursor = 0
  function find(name: string): Promise<Loaded> | undefined {
    if (!known.has(name)) {
      const version = isEnabled ? current.get(cell.tree, name) : undefined
      if (version === undefined || isUnconfirmed(cell.tree, openingOf(name, version))) return undefined
      const settings = settingsOf(version)
      const caller = callerOf(tokens, name, settings)
      const obstacle = (): string | undefined => {
        const isThere = known.has(name) || current.get(cell.tree, name) !== undefined
        return findHindrance(name, settings) ?? (isThere ? undefined : 'the function was removed')
      }
      const reach = { caller, fetcher, obstacle, perform: skills(caller).perform }
      const loaded = store.get(name, version).then(async (bundle) => ({
        ...reach,
        assets: bundle.assets && (await Assets.of(bundle.assets)),
        program: programOf(version.bundle, bundle),
      }))
      loaded.catch(() => known.delete(name))
      known.set(name, { settings, loaded })
    }
    const { settings, loaded } = known.get(name)!
    const hindrance = findHindrance(name, settings)
    return hindrance === undefined ? loaded : Promise.reject(new Error(hindrance))
  }
  function log(name: string, text: string): void {
    if (!logs.has(name) && current.get(cell.tree, name) === undefined) return
    const lines = logs.get(name) ?? []
    const now = node.clock.now()
    // A cursor that follows the clock stays valid when the node restarts.
    cursor = Math.max(cursor + 1, Math.floor(now))
    if (lines.push({ cursor, time: new Date(now).toISOString(), text }) > MAX_LOG_LINES) lines.shift()
    logs.set(name, lines)
  }
  function onChange(keys?: readonly string[]): void {
    if (keys !== undefined && !keys.some((key) => key.startsWith(CURRENT_KEYS))) return
    known.clear()
    for (const name of logs.keys()) if (current.get(cell.tree, name) === undefined) logs.delete(name)
  }
  return { find, log, onChange }
}

function changingHandlers({ tokens, versions, skillsOf: skills }: Context): Handler[] {
  return [
    serve(route.deployFunction, ({ params, caller }) => versions.deploy(params, caller)),
    serve(route.rollBackFunction, ({ params, caller }) => versions.rollBack(params.name, params.version, caller)),
    serve(route.removeFunction, async ({ params: { name } }) => ({ name, versions: await versions.remove(name) })),
    serve(route.trySkill, async ({ params: { allow, ...call }, caller, signal }) => {
      if (call.skill === 'fetch')
        throw new CodedError('E_INVALID_INPUT', 'a function uses the global fetch, and not this skill')
      if (allow.length === 0) return { value: await skills(caller).read(call, signal, 'it needs a right from --allow') }
      checkGrant(caller, await tokens.checkedRights(allow))
      const own = callerOf(tokens, 'dev', { allow, token: caller.tokenName, tokenSigner: caller.tokenSigner })
      return { value: await skills(own).perform(call, signal) }
    }),
  ]
}

function readingHandlers({ node, versions, gateway, logs, isEnabled }: Context): Handler[] {
  const cell = node.cellState!
  return [
    serve(route.listFunctions, async ({ params, caller }) => {
      if (params.stale !== true) await cell.read()
      const visible = [...current.entries(cell.tree)].filter(([name]) => mayAccess(caller, 'function.read', name))
      return { functions: visible.map(([name, version]) => versions.rowOf(name, version)) }
    }),
    serve(route.showFunctionHistory, async ({ params: { name, stale } }) => ({
      versions: (await versions.of(name, stale)).map((version) => versions.rowOf(name, version)),
    })),
    serve(route.showFunctionUrl, async ({ params: { name, stale } }) => {
      await versions.of(name, stale)
      requireEnabled(isEnabled)
      return gateway.urlOf(name)
    }),
    serve(route.readFunctionLogs, async ({ params: { name, after } }) => {
      await versions.of(name, current.get(cell.tree, name) !== undefined)
      return { lines: (logs.get(name) ?? []).filter(({ cursor }) => cursor > after) }
    }),
  ]
}

function checkFunctions({ node, versions }: Context): Finding[] {
  const { tree } = node.cellState!
  const rows = Array.from(current.entries(tree), ([name, version]) => versions.rowOf(name, version))
  const findings = rows
    .filter(({ suspension }) => suspension !== null)
    .map(({ name, suspension }) => bad('functions', `${name} is ${suspension}`, 'deploy it again, or remove it'))
  if (parts.use(tree).bytes > 0.8 * 2 ** 25)
    findings.push(
      warning('functions', 'the code of the functions is close to 32 MiB', 'remove functions that are not needed'),
    )
  return findings.length > 0 || rows.length === 0 ? findings : [good('functions', `${rows.length} deployed`)]
}
