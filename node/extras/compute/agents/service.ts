import { execute, memberOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import { Batcher, secretsOf } from '../../../mesh/cell/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import type { Handler } from '../../../base/http/serve.ts'
import type { Route } from '../../../base/http/route.ts'
import { parseRights, type Right } from '../../../base/http/right-list.ts'
import { tokens as tokensFeature } from '../../state/tokens/index.ts'
import { Gate } from '../../sensing/gates/index.ts'
import { ticker } from '../../../base/host/task.ts'
import { BATCH } from './limits.ts'
import { sharedBarrier } from './shared-barrier.ts'
import { agentSendLarge, agentStepsLarge } from './steps/step-commands.ts'
import { answerBatch, answerCall, type Call } from './calls.ts'
import { collectiveHandlers } from './collectives.ts'
import { runsAgents } from './config.ts'
import type { Context } from './context.ts'
import { Engine } from './engine.ts'
import { Fetcher } from './fetch.ts'
import { suspensionOf, tokensInUse } from './grantors.ts'
import { agentHandlers } from './handlers.ts'
import { Host } from './host.ts'
import { callAgents, pingHost } from './peer-routes.ts'
import type { Ports } from './ports.ts'
import { agentRecords, data, heads, queues, vaultKeys } from './records.ts'
import { EventRelay } from './relay.ts'
import { Router } from './router.ts'
import { Dispatcher } from './scaling/dispatcher.ts'
import { scalingHandlers } from './scaling/handlers.ts'
import { settingsOf, type Settings } from './settings.ts'
import { createSkills, skillsOf } from './skills.ts'
import { moved } from './steps/stepper.ts'
import { Store } from './store.ts'
import { Supervisor } from './supervisor.ts'
import { eventRights, mayHear, subscribe, triggerRights } from './triggers.ts'
import { agentRows } from './views.ts'

const TICK_MS = 500

export async function create(node: NodeContext): Promise<RunningFeature> {
  const enabled = runsAgents(node.config)
  const cell = node.cellState!
  const tokens = await node.load(tokensFeature)
  const barrier = sharedBarrier(() => cell.read())
  const secrets = secretsOf(node)
  const store = new Store(cell, tokens, () => secrets.later())
  const [engine, gate] = [new Engine(node.clock.now), new Gate(node)]
  const answer = (call: Call) => answerCall({ isEnabled: enabled, host: hosting.open, barrier, store, engine }, call)
  const router = new Router(node, barrier, answer)
  const supervisor = new Supervisor(node, cell, router, enabled)
  const letters: Context['letters'] = new Batcher((items) => execute(cell, agentSendLarge, { items }), BATCH)
  const context: Context = { node, cell, tokens, gate, barrier, store, router, supervisor, letters, methods: new Map() }
  const hosting = createHosting(context, engine)
  const dispatcher = new Dispatcher(cell)
  const relay = new EventRelay(node, router)
  const stopping = new AbortController()
  const ends: (() => void)[] = []
  const onChange = (keys?: readonly string[]): void => {
    for (const part of [supervisor, relay]) part.onChange(keys)
    hosting.host?.update(keys)
    void dispatcher.dispatch()
  }
  const rounds = [
    ticker(node, 'ping the hosts of agents', 2 * TICK_MS, () => supervisor.ping()),
    ticker(node, 'supervise agents', TICK_MS, () => supervisor.supervise().finally(() => void dispatcher.dispatch())),
    ticker(node, 'host agents', TICK_MS, () => enabled && agentRecords.use(cell.tree).keys > 0 && hosting.open()),
  ]
  const own = () => ({ owned: hosting.host?.size ?? 0, awake: engine.awake })
  measure(context, own)
  tokens.retain(() => tokensInUse(cell.tree, tokens))
  return {
    async start() {
      void relay.run(stopping.signal)
      ends.push(cell.subscribe(onChange, onChange))
      for (const task of rounds) task.start()
    },
    async stop() {
      stopping.abort()
      for (const end of ends.splice(0)) end()
      for (const task of rounds) void task.stop()
      hosting.stop()
      await engine.stop()
    },
    handlers: [
      ...agentHandlers(context),
      ...collectiveHandlers(context),
      ...scalingHandlers(context),
      ...peerHandlers(context, answer, enabled),
    ],
    tasks: tasksOf(supervisor, engine),
    answers: {
      async *agents() {
        yield own()
      },
    },
    checks: () => checkAgents(context),
  }
}

function peerHandlers(
  { cell, barrier }: Context,
  answer: (call: Call) => Promise<unknown>,
  isEnabled: boolean,
): Handler[] {
  const hasSeat = (peerId: string): boolean => (memberOf(cell.tree, peerId)?.status ?? 'removed') !== 'removed'
  return [
    servePeer(pingHost, () => isEnabled),
    servePeer(callAgents, async ({ params }, { peerId }) => {
      if (!hasSeat(peerId)) await barrier()
      if (!hasSeat(peerId)) throw new CodedError('E_FORBIDDEN', 'only the members of a cell may call its agents')
      return answerBatch(params.calls, answer)
    }),
  ]
}

/** The host needs the key of the vault, which a new member gets only after some seconds. */
function createHosting({ node, cell, tokens, gate, barrier, store }: Context, engine: Engine) {
  const steps = node.metrics.counter('kairos_agents_steps_total', 'Steps of agents on this node, by result', ['result'])
  let table: Promise<Map<string, Route>> | undefined
  let isStopped = false
  const fetcher = new Fetcher()
  const callerOf = (name: string, rights: Right[], { token, tokenSigner }: Partial<Settings> = {}) =>
    tokens.callerOf({ subject: `agent:${name}`, name: `agent:${name}`, rights, tokenName: token, tokenSigner })
  const after = (ms: number, run: () => void): (() => void) => {
    const timer = setTimeout(run, ms).unref()
    return () => clearTimeout(timer)
  }
  async function open(): Promise<Host> {
    if (hosting.host !== undefined) return hosting.host
    if (vaultKeys.use(cell.tree).keys === 0) throw moved('the agent')
    const vault = await store.vault()
    if (isStopped) throw moved('the agent')
    if (hosting.host !== undefined) return hosting.host
    const ports: Omit<Ports, 'skills' | 'log'> = {
      cell,
      barrier,
      vault,
      engine,
      steps: new Batcher((items) => execute(cell, agentStepsLarge, { items }), BATCH),
      script: (code) => store.script(vault, code),
      clock: { now: node.clock.now, after },
      isGateOpen: (signal, agent) => gate.check(signal, `the agent ${agent.split('.')[0]}`) === undefined,
      count: (result) => steps.inc({ result }),
    }
    const routes = () => (table ??= node.api.routes().then(skillsOf))
    const host = new Host({
      self: node.membership.self.peerId,
      ports,
      skillsOf: (name, record) => {
        const settings = settingsOf(record)
        return createSkills(node.api, routes, callerOf(name, parseRights(settings.allow ?? []), settings), fetcher)
      },
      suspensionOf: (name, record) => suspensionOf(cell.tree, tokens, name, record),
      hearingOf: (name, record) => {
        const caller = callerOf(name, eventRights(settingsOf(record)))
        return (event) => mayHear(node.events, caller, event)
      },
      subscribe: (name, actor, signal, log) =>
        subscribe({ node, actor, signal, log, caller: callerOf(name, triggerRights(actor.settings)) }),
    })
    hosting.host = host
    host.update()
    return host
  }
  function stop(): void {
    isStopped = true
    fetcher.stop()
    hosting.host?.stop()
  }
  const hosting: { host?: Host; open: typeof open; stop: typeof stop } = { open, stop }
  return hosting
}

function tasksOf(supervisor: Supervisor, engine: Engine): NonNullable<RunningFeature['tasks']> {
  return [
    { name: 'forget the ids of messages', everyMs: 5000, delayMs: 5000, run: () => supervisor.forgetIds() },
    { name: 'forget unused scripts', everyMs: 60_000, delayMs: 60_000, run: () => supervisor.forgetScripts() },
    { name: 'put idle agents to sleep', everyMs: 30_000, delayMs: 30_000, run: () => engine.rest() },
  ]
}

function measure({ node: { metrics }, cell }: Context, own: () => { owned: number; awake: number }): void {
  const queued = (): number => queues.entries(cell.tree).reduce((sum, [, { first, next }]) => sum + next - first, 0)
  const waiting = (): number => heads.entries(cell.tree).reduce((sum, [, head]) => sum + head[2], queued())
  const gauges = [
    [metrics.gauge('kairos_agents_owned_entries', 'Agents that this node owns'), () => own().owned],
    [metrics.gauge('kairos_agents_awake_entries', 'Agents that are awake on this node'), () => own().awake],
    [metrics.gauge('kairos_agents_mail_entries', 'Messages that wait in the cell'), waiting],
    [metrics.gauge('kairos_agents_stored_bytes', 'Size of the state of all agents'), () => data.use(cell.tree).bytes],
  ] as const
  metrics.beforeScrape(() => {
    for (const [gauge, read] of gauges) gauge.set(read())
  })
}

async function checkAgents(context: Context): Promise<Finding[]> {
  const rows = await agentRows(context, [...agentRecords.entries(context.cell.tree)])
  const listed = (some: typeof rows): string =>
    `${some
      .slice(0, 5)
      .map(({ name }) => name)
      .join(', ')}${some.length > 5 ? ` and ${some.length - 5} more` : ''}`
  const failing = rows.filter(({ state }) => state === 'failing' || state === 'unreachable')
  const aside = rows.filter(({ failed }) => failed > 0)
  const findings: Finding[] = []
  const [first, member] = failing[0]?.name.split('.') ?? []
  const remedy = `see ${kairos(`agent ls${member === undefined ? '' : ` --collective ${first}`}`)}`
  if (failing.length > 0)
    findings.push(bad('agents', `these agents fail or cannot be reached: ${listed(failing)}`, remedy))
  if (aside.length > 0)
    findings.push(
      warning('agents', `messages of ${listed(aside)} were set aside`, `see ${kairos('agent failed NAME')}`),
    )
  if (data.use(context.cell.tree).bytes > 0.8 * 2 ** 25)
    findings.push(warning('agents', 'the state of the agents is close to 32 MiB', 'remove agents that are not needed'))
  const paused = rows.filter(({ state }) => state === 'paused').length
  const counts = `${rows.length - paused} running${paused === 0 ? '' : `, ${paused} paused`}`
  return findings.length > 0 || rows.length === 0 ? findings : [good('agents', counts)]
}
