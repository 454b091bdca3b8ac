import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { currentMembers } from '../../../mesh/cell/index.ts'
import { ERRORS } from './errors.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { mayAccess } from '../../../base/http/rights.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import { agentMove, agentPause, agentStart, agentStop } from './commands.ts'
import { nameOfMember, type Context } from './context.ts'
import { noteGrantIndexes, suspensionOf } from './grantors.ts'
import { LIMITS, MAX_WAITING_BYTES } from './limits.ts'
import { partsIn } from './parts.ts'
import { awaitReady, prepare, update } from './program.ts'
import { agentRecords, collectives, data, heads, isPaused, padded } from './records.ts'
import * as route from './routes.ts'
import { checkMethod, settingsOf, smallJson } from './settings.ts'
import { VERDICT } from './steps/step-commands.ts'
import { agentRows } from './views.ts'
import { entriesOf, type Failed, type Timer } from './work.ts'

const MAX_WAITING_LETTERS = 4096
const OWNER_WAIT_MS = 20_000
const CODE_OF: Record<string, string> = {
  [VERDICT.unknown]: 'E_AGENT_UNKNOWN',
  [VERDICT.busy]: 'E_AGENT_BUSY',
  [VERDICT.full]: 'E_AGENT_FULL',
  [VERDICT.old]: 'E_AGENT_RETRY_OLD',
}

const iso = (time: number): string => new Date(time).toISOString()

/** Refuses a message that is too large, or whose time would outlive the cell's memory of its id. */
export function checkMessage({ node }: Context, { arg, sentAt = 0 }: { arg?: unknown; sentAt?: number }): void {
  smallJson('the message', arg, LIMITS.valueBytes)
  if (sentAt > node.clock.now() + 60_000)
    throw new CodedError('E_INVALID_INPUT', 'sentAt lies in the future', { hint: 'check the clock of the sender' })
}

export function requireStored(name: string, verdict: string): void {
  const code = CODE_OF[verdict]
  if (code !== undefined) throw new CodedError(code, `${ERRORS[code]!.meaning} The message to ${name} was not stored.`)
}

/** Fails before a script is stored in vain. */
export async function requireFreeName({ cell, barrier }: Context, name: string): Promise<void> {
  const kindOf = () => (agentRecords.get(cell.tree, name) ? 'agent' : collectives.get(cell.tree, name) && 'collective')
  await barrier()
  const kind = kindOf()
  if (kind === undefined) return
  const hint = `use ${kairos(`${kind} update`)}, or another name`
  throw new CodedError('E_AGENT_EXISTS', `the ${kind} ${name} already exists`, { hint })
}

async function current(context: Context, name: string, isStale = false) {
  if (!isStale) await context.barrier()
  return context.router.find(name)
}

async function placed(context: Context, name: string, signal: AbortSignal) {
  await awaitReady(context, [name], signal)
  return placeOf(context, name)
}

async function placeOf(context: Context, name: string) {
  const { owner, code, generation } = await context.router.find(name)
  return { name, node: nameOfMember(context, owner), code, generation }
}

async function send(context: Context, params: ParamsOf<typeof route.sendToAgent>, caller: Caller, signal: AbortSignal) {
  const { name, method, arg, id, sentAt = null } = params
  checkMessage(context, params)
  let settings = settingsOf(await context.router.find(name))
  if (!settings.methods.includes(method)) settings = settingsOf(await current(context, name))
  checkMethod(name, settings, method)
  const vault = await context.store.vault()
  if (context.letters.waiting >= MAX_WAITING_LETTERS || context.letters.waitingBytes > MAX_WAITING_BYTES)
    throw new CodedError('E_CELL_BUSY', 'too many messages are waiting; this one was not stored')
  const message = vault.seal(JSON.stringify({ method, arg, from: caller.name }))
  const item = { agent: name, message, hash: id === undefined ? null : vault.hash(`${name}/${id}`), sentAt }
  const size = { bytes: message.length + 160, keys: partsIn(message.length) + (id === undefined ? 1 : 2) }
  const verdict = await context.letters.propose({ item, ...size, isWanted: () => !signal.aborted })
  if (verdict === undefined) throw signal.reason
  requireStored(name, verdict)
  const record = agentRecords.get(context.cell.tree, name)
  const { tree } = context.cell
  const suspension = isPaused(tree, name) ? 'paused' : record && suspensionOf(tree, context.tokens, name, record)
  return { name, isRepeated: verdict === VERDICT.repeated, ...(suspension && { suspension }) }
}

async function move(context: Context, { name, node }: ParamsOf<typeof route.moveAgent>, signal: AbortSignal) {
  const agent = await current(context, name)
  const placement = context.supervisor.placement()
  const members = currentMembers(context.cell.tree).map(({ peerId }) => peerId)
  const owner =
    node === undefined
      ? placement.require(settingsOf(agent), agent.owner)
      : members.find((peerId) => peerId === node || nameOfMember(context, peerId) === node)
  if (owner === undefined)
    throw new CodedError('E_MEMBER_UNKNOWN', `${node} is not a member of the cell`, {
      hint: `see ${kairos('member ls')}`,
    })
  const runsAgents = await context.router.call(owner, { op: 'ping' }, signal)
  const obstacle = runsAgents ? placement.obstacle(owner, settingsOf(agent)) : 'has agents turned off'
  if (obstacle !== undefined) throw new CodedError('E_AGENT_NO_NODE', `${nameOfMember(context, owner)} ${obstacle}`)
  if (owner !== agent.owner) await context.cell.submit(requestOf(agentMove, { moves: [[name, null, owner]] }))
  return placed(context, name, signal)
}

async function setPaused(context: Context, name: string, wanted: boolean, signal: AbortSignal) {
  await current(context, name)
  if (isPaused(context.cell.tree, name) !== wanted) {
    await noteGrantIndexes(context.cell)
    await context.cell.submit(requestOf(agentPause, { name, isPaused: wanted }))
  }
  if (!wanted) await awaitReady(context, [name], signal)
  return { name, isPaused: wanted }
}

async function retry(context: Context, params: ParamsOf<typeof route.retryFailed>, signal: AbortSignal) {
  const { name, id, drop: isDropped = false } = params
  await current(context, name)
  const all = [...data.keys(context.cell.tree, `${name}/f/`)].map((key) => key.slice(name.length + 3))
  const chosen = all.filter((one) => id === undefined || one === padded(parseInt(id, 36)))
  if (id !== undefined && chosen.length === 0)
    throw new CodedError('E_INVALID_INPUT', `${name} has no failed message ${id}`, {
      hint: `${kairos(`agent failed ${name}`)} lists them`,
    })
  for (const one of chosen)
    await context.router.callOwner({ op: 'retry', agent: name, id: one, isDropped }, OWNER_WAIT_MS, signal)
  return { count: chosen.length, isDropped }
}

function changingHandlers(context: Context): Handler[] {
  const { cell, router, supervisor } = context
  return [
    serve(route.startAgent, async (call) => {
      const { name } = call.params
      await requireFreeName(context, name)
      const program = await prepare(context, call)
      const settings = settingsOf(program)
      const owner = supervisor.placement().require(settings)
      await cell.submit(requestOf(agentStart, { name, ...program, owner }))
      // Waiting for the owner costs another round in the cell, and only an agent that listens could miss something.
      const listens = (settings.on ?? settings.keys ?? settings.topics) !== undefined
      return listens ? placed(context, name, call.signal) : placeOf(context, name)
    }),
    serve(route.updateAgent, async (call) => {
      await update(context, call, await current(context, call.params.name))
      return placed(context, call.params.name, call.signal)
    }),
    serve(route.stopAgent, async ({ params: { name } }) => {
      await current(context, name)
      const unhandled = heads.get(cell.tree, name)?.[2] ?? 0
      await cell.submit(requestOf(agentStop, { name }))
      return { name, unhandled }
    }),
    serve(route.pauseAgent, ({ params, signal }) => setPaused(context, params.name, true, signal)),
    serve(route.resumeAgent, ({ params, signal }) => setPaused(context, params.name, false, signal)),
    serve(route.moveAgent, ({ params, signal }) => move(context, params, signal)),
    serve(route.retryFailed, ({ params, signal }) => retry(context, params, signal)),
    serve(route.sendToAgent, ({ params, caller, signal }) => send(context, params, caller, signal)),
    serve(route.askAgent, async ({ params: { name, ...question }, caller, signal }) => {
      checkMessage(context, question)
      const call = { op: 'ask', agent: name, ...question, from: caller.name } as const
      return { reply: await router.callOwner(call, question.timeoutMs, signal) }
    }),
  ]
}

export function agentHandlers(context: Context): Handler[] {
  const { cell, router, store } = context
  return [
    ...changingHandlers(context),
    serve(route.listAgents, async ({ params: { collective, stale }, caller }) => {
      if (stale !== true) await context.barrier()
      const listed = [...agentRecords.entries(cell.tree, undefined, collective && `${collective}.`)]
        .filter(([name]) => (collective !== undefined || !name.includes('.')) && mayAccess(caller, 'agent.read', name))
        .sort(([a], [b]) => (collective === undefined ? 0 : a.length - b.length))
      return { agents: await agentRows(context, listed) }
    }),
    serve(route.showAgent, async ({ params: { name, stale } }) => {
      const [agent] = await agentRows(context, [[name, await current(context, name, stale)]])
      const vault = await store.vault()
      const values = [...entriesOf<[string, unknown]>(cell.tree, vault, name, 's')].map(([, entry]) => entry)
      const timers = [...entriesOf<Timer>(cell.tree, vault, name, 't')].sort(([, a], [, b]) => a.at - b.at)
      const state = Object.fromEntries(values.sort(([a], [b]) => (a < b ? -1 : 1)))
      return { agent: agent!, state, timers: timers.map(([, timer]) => ({ name: timer.name, at: iso(timer.at) })) }
    }),
    serve(route.readAgentLogs, async ({ params: { name, after }, signal }) => {
      const lines = await router.callOwner({ op: 'logs', agent: name, after }, OWNER_WAIT_MS, signal)
      return { lines: lines.map((line) => ({ ...line, time: iso(line.time) })) }
    }),
    serve(route.listFailed, async ({ params: { name, stale } }) => {
      await current(context, name, stale)
      const entries = [...entriesOf<Failed>(cell.tree, await store.vault(), name, 'f')]
      const failed = entries.map(([key, { time, reason, message, effect }]) => ({
        id: key.replace(/^f\/0{0,9}/, ''),
        time: iso(time),
        kind: effect ? ('effect' as const) : ('message' as const),
        method: effect?.skill ?? message!.method,
        arg: effect?.params ?? message!.arg ?? null,
        reason,
      }))
      return { failed }
    }),
  ]
}
