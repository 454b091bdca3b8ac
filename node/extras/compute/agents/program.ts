// Checks what an agent or a collective is started or updated with.
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { currentMembers } from '../../../mesh/cell/index.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { checkGrant, rightText } from '../../../base/http/right-list.ts'
import { topics } from '../../state/topics/index.ts'
import { agentUpdate } from './commands.ts'
import type { Context } from './context.ts'
import type { AgentRecord } from './records.ts'
import { SETTING_NAMES, type ProgramParams } from './routes.ts'
import { Schedule, settingsOf, smallJson, type Settings } from './settings.ts'
import { triggerRights } from './triggers.ts'
import { declaredList } from '../../../base/host/catalog.ts'

type Program = Pick<AgentRecord, 'code' | 'settings'>
type Request = { params: ProgramParams; caller: Caller; signal: AbortSignal }

const MAX_CHECKED = 256
const METHOD_OF = { on: 'event', keys: 'key', topics: 'topic', everyMs: 'tick', cron: 'cron' } as const

const invalid = (message: string, hint: string): CodedError => new CodedError('E_INVALID_INPUT', message, { hint })

/** Nobody grants what they lack, and nobody lets an agent hear what they may not hear. */
async function checkSettings({ node, tokens }: Context, settings: Settings, caller: Caller): Promise<void> {
  const rights = await tokens.checkedRights(settings.allow ?? [])
  checkGrant(caller, [...rights, ...triggerRights(settings)])
  if (settings.allow !== undefined) settings.allow = rights.map(rightText)
  for (const type of settings.on ?? []) {
    if (!declaredList('events').includes(type))
      throw invalid(`there is no event ${type}`, `the events are ${declaredList('events').join(', ')}`)
    if (!node.events.isVisible(caller, { type, data: {}, cursor: 0, time: 0 }))
      throw new CodedError('E_FORBIDDEN', `${caller.name} may not see all events of the type ${type}`)
  }
  for (const pattern of settings.topics ?? []) {
    const trial = new AbortController()
    ;(await node.load(topics)).subscribe(pattern, trial.signal)
    trial.abort()
  }
  const { cron, zone } = settings
  if (cron === undefined && zone !== undefined) throw invalid('a zone needs a cron schedule', 'add --cron')
  if (cron !== undefined && new Schedule(cron, zone).next(node.clock.now()) === Infinity)
    throw invalid(`the schedule "${cron}" never fires`, 'check its day and month')
}

/** The first member that runs agents loads the script, beginning with this node. */
async function methodsOf(
  { node, cell, router, methods }: Context,
  code: string,
  signal: AbortSignal,
): Promise<string[]> {
  if (methods.has(code)) return methods.get(code)!
  for (const peerId of new Set([node.membership.self.peerId, ...currentMembers(cell.tree).map((one) => one.peerId)])) {
    try {
      const found = await router.call(peerId, { op: 'check', code }, anySignal([signal, AbortSignal.timeout(60_000)]))
      if (methods.size >= MAX_CHECKED) methods.clear()
      methods.set(code, found)
      return found
    } catch (error) {
      if (codeOf(error) === 'E_AGENT_FAILED') throw invalid((error as Error).message, 'correct the script')
      if (!['E_AGENT_NO_NODE', 'E_PEER_UNREACHABLE', 'E_MEMBER_OUTDATED'].includes(codeOf(error))) throw error
    }
  }
  throw new CodedError('E_AGENT_NO_NODE', 'no member that can be reached runs agents', {
    hint: 'set agents.enabled to true on one of them',
  })
}

/** Stores the script, and returns what the cell is to agree on. */
export async function prepare(context: Context, request: Request, before?: Program): Promise<Program> {
  const { params, caller, signal } = request
  const settings: Settings = before === undefined ? { methods: [] } : settingsOf(before)
  for (const key of params.without ?? []) delete settings[key]
  if (params.without?.includes('cron')) delete settings.zone
  for (const key of SETTING_NAMES) {
    const value = params[key]
    if (Array.isArray(value) && value.length === 0) delete settings[key]
    else if (value !== undefined) Object.assign(settings, { [key]: value })
  }
  await checkSettings(context, settings, caller)
  settings.grantedBy = caller.name
  delete settings.token
  delete settings.tokenSigner
  if (caller.tokenName !== undefined)
    Object.assign(settings, { token: caller.tokenName, tokenSigner: caller.tokenSigner })
  context.supervisor.placement().requireAny(settings)
  const { script } = params
  if (script !== undefined && !Object.hasOwn(script.files, script.main))
    throw invalid(`the script has no file ${script.main}`, 'name one of its files in main')
  const code = script === undefined ? before!.code : await context.store.put(script)
  if (script !== undefined) settings.methods = await methodsOf(context, code, signal)
  for (const [trigger, method] of Object.entries(METHOD_OF))
    if (trigger in settings && !settings.methods.includes(method))
      throw invalid(`the script has no method ${method}, which one of its triggers needs`, `add ${method}(input, me)`)
  if (settings.whenLocked !== undefined && !Object.keys(METHOD_OF).some((trigger) => trigger in settings))
    throw invalid(
      'a gate applies only to triggers, and the agent has no trigger',
      'add --on, --keys, --topic, --every or --cron',
    )
  return {
    code,
    settings: smallJson(`the ${settings.profile ? 'profile with the ' : ''}list of settings and methods`, settings),
  }
}

export async function update(context: Context, request: Request, before: Program): Promise<void> {
  const program = await prepare(context, request, before)
  const [old, next] = [settingsOf(before), settingsOf(program)]
  const hasNewSchedule = old.cron !== next.cron || old.zone !== next.zone
  await context.cell.submit(requestOf(agentUpdate, { name: request.params.name, ...program, hasNewSchedule }))
}

/** Waits until the owners listen for the triggers. Agents whose owner is slow begin a little later by themselves. */
export async function awaitReady({ router }: Context, names: string[], signal: AbortSignal): Promise<void> {
  const ready = (agent: string) => router.callOwner({ op: 'ready', agent }, 10_000, anySignal([signal]))
  await Promise.allSettled(names.map(ready))
}
