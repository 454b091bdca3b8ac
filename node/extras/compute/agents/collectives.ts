import { setMaxListeners } from 'node:events'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { ALL_RESOURCES, demand, mayAccess } from '../../../base/http/rights.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { addPin } from '../../../files/pins/index.ts'
import { agentStop, collectiveScale } from './commands.ts'
import type { Context } from './context.ts'
import { suspensionOf } from './grantors.ts'
import { checkMessage, requireFreeName } from './handlers.ts'
import { awaitReady, prepare, update } from './program.ts'
import { agentRecords, collectives, memberName, queues, type CollectiveRecord } from './records.ts'
import { reduce } from './reduce.ts'
import * as route from './routes.ts'
import { waitingIn } from './scaling/dispatcher.ts'
import { checkMethod, settingsOf } from './settings.ts'

const MAX_ANSWERS_BYTES = 16_777_216
/** The node remembers the last question to this many collectives, unless its JSON is longer than this. */
const [KEPT_QUESTIONS, KEPT_CHARS] = [32, 262_144]

type Asking = Call<ParamsOf<typeof route.askCollective>>

function rowOf({ cell: { tree }, tokens }: Context, name: string, record: CollectiveRecord): route.CollectiveRow {
  const suspension = suspensionOf(tree, tokens, name, agentRecords.get(tree, memberName(name, 0)) ?? record)
  const { count, size: members, code } = record
  const row = { name, count, members, code, settings: settingsOf(record), ...(suspension && { suspension }) }
  const queue = queues.get(tree, name)
  if (queue === undefined) return row
  const { min, max, perMember, active } = queue
  return { ...row, scaling: { min, max, perMember, active, waiting: waitingIn(tree, name, queue) } }
}

export async function find({ cell, barrier }: Context, name: string): Promise<CollectiveRecord> {
  await barrier()
  const record = collectives.get(cell.tree, name)
  if (record !== undefined) return record
  throw new CodedError('E_AGENT_UNKNOWN', `there is no collective ${name}`, { hint: `see ${kairos('collective ls')}` })
}

export const membersOf = (name: string, size: number): string[] =>
  Array.from({ length: size }, (_, at) => memberName(name, at))

/** A rule that protects one member must not be passed by way of its collective. */
export function demandMembers(caller: Caller, action: string, members: string[]): void {
  for (const member of members) demand(caller, action, member)
}

export async function settled(context: Context, name: string, signal: AbortSignal): Promise<route.CollectiveRow> {
  await context.supervisor.fit(name)
  const record = await find(context, name)
  await awaitReady(context, membersOf(name, record.size), signal)
  return rowOf(context, name, record)
}

/**
 * Asks every member, or lets each member take the next item when it has answered the last. Items with an id go to fixed
 * members instead, because only the same member recognises a retry.
 */
async function gather({ router }: Context, members: string[], { params, caller, signal }: Asking) {
  const { name: _, pin: _pin, each, vote, id, ...question } = params
  const enough = new AbortController()
  const ended = anySignal([signal, enough.signal])
  setMaxListeners(0, ended)
  const timer = setTimeout(
    () => enough.abort(new CodedError('E_TIMEOUT', 'it did not answer in time')),
    params.timeoutMs,
  )
  const [answers, missing]: [route.Verdict['answers'], route.Verdict['missing']] = [[], []]
  let [nextItem, bytes] = [0, 0]
  async function ask(member: string, item?: number): Promise<void> {
    const asked = { member, ...(item !== undefined && { item }) }
    const own = item === undefined ? { id } : { id: id && `${id}/${item}`, arg: each![item] }
    try {
      demand(caller, 'agent.call', member)
      const call = { op: 'ask', agent: member, ...question, ...own, from: caller.name } as const
      const answer = await router.callOwner(call, params.timeoutMs, ended)
      if ((bytes += JSON.stringify(answer).length) > MAX_ANSWERS_BYTES)
        throw new CodedError('E_AGENT_TOO_LARGE', 'the answers together are over 16 MiB')
      answers.push({ ...asked, answer })
      if (vote === 'first') enough.abort()
    } catch (error) {
      const cause: unknown = ended.aborted ? ended.reason : error
      if (vote !== 'first' || answers.length === 0)
        missing.push({ ...asked, code: codeOf(cause), message: messageOf(cause).slice(0, 300) })
    }
  }
  async function work(member: string, at: number): Promise<void> {
    if (each === undefined) return ask(member)
    const after = (item: number): number => (id === undefined ? nextItem++ : item + members.length)
    for (let item = after(at - members.length); item < each.length; item = after(item)) await ask(member, item)
  }
  await Promise.all(members.map(work))
  clearTimeout(timer)
  return { answers, missing }
}

async function askAll(context: Context, call: Asking): Promise<route.Verdict> {
  const { name, method, arg, each, vote } = call.params
  if (each !== undefined && arg !== undefined)
    throw new CodedError('E_INVALID_INPUT', 'give either an argument or items')
  for (const item of each ?? [arg]) checkMessage(context, { ...call.params, arg: item })
  const record = await find(context, name)
  checkMethod(name, settingsOf(record), method)
  if (record.size === 0)
    throw new CodedError('E_AGENT_UNKNOWN', `${name} has no members`, {
      hint: `add members with ${kairos('collective scale')}`,
    })
  const { answers, missing } = await gather(context, membersOf(name, record.size), call)
  const rank = ({ member, item }: { member: string; item?: number }): number => item ?? Number(member.split('.')[1])
  for (const list of vote === 'first' ? [missing] : [answers, missing]) list.sort((a, b) => rank(a) - rank(b))
  const asked = each?.length ?? record.size
  return {
    vote,
    asked,
    ...reduce(
      vote,
      answers.map(({ answer }) => answer),
      asked,
    ),
    answers,
    missing,
  }
}

/** Stores a question with its answers and its result as a JSON file, and pins that with the caller's rights. */
async function pinQuestion({ node, cell }: Context, question: route.Question, { params, asker }: Asking) {
  const { name } = params
  const script = collectives.get(cell.tree, name)?.code
  async function* content(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(`${JSON.stringify({ collective: name, script, ...question })}\n`)
  }
  async function* entries() {
    yield { path: '', content: content() }
  }
  let path = ''
  for await (const { cid } of node.content.add(entries(), { wrapWithDirectory: false }, asker)) path = cid
  await node.api.call(addPin, { path, name: `${name} ${question.time}` }, asker)
  return path
}

export function collectiveHandlers(context: Context): Handler[] {
  const { cell, supervisor } = context
  const questions = new BoundedMap<string, route.Question>(KEPT_QUESTIONS)
  return [
    serve(route.startCollective, async (call) => {
      const { name, count } = call.params
      await requireFreeName(context, name)
      await cell.submit(requestOf(collectiveScale, { name, count, start: await prepare(context, call) }))
      return settled(context, name, call.signal)
    }),
    serve(route.updateCollective, async (call) => {
      const record = await find(context, call.params.name)
      demandMembers(call.caller, 'agent.write', membersOf(call.params.name, record.size))
      await update(context, call, record)
      return settled(context, call.params.name, call.signal)
    }),
    serve(route.scaleCollective, async ({ params: { name, count }, caller, signal }) => {
      const record = await find(context, name)
      demandMembers(caller, 'collective.scale', membersOf(name, record.size).slice(count))
      if (count !== record.count) await cell.submit(requestOf(collectiveScale, { name, count, start: null }))
      return settled(context, name, signal)
    }),
    serve(route.stopCollective, async ({ params: { name }, caller }) => {
      const { size } = await find(context, name)
      demandMembers(caller, 'agent.write', membersOf(name, size))
      await cell.submit(requestOf(agentStop, { name }))
      await supervisor.fit(name)
      questions.delete(name)
      return { name, members: size }
    }),
    serve(route.listCollectives, async ({ params: { stale }, caller }) => {
      if (stale !== true) await context.barrier()
      const visible = [...collectives.entries(cell.tree)].filter(([name]) => mayAccess(caller, 'agent.read', name))
      return { collectives: visible.map(([name, record]) => rowOf(context, name, record)) }
    }),
    serve(route.askCollective, async (call) => {
      const { name, method, arg, each, pin } = call.params
      if (pin) demand(call.caller, 'pin.write', ALL_RESOURCES)
      const verdict = await askAll(context, call)
      const time = new Date(context.node.clock.now()).toISOString()
      const question = { method, arg: each ?? arg, by: call.caller.name, time, verdict }
      questions.delete(name)
      if (JSON.stringify(question).length <= KEPT_CHARS) questions.set(name, question)
      return pin ? { ...verdict, cid: await pinQuestion(context, question, call) } : verdict
    }),
    serve(route.showQuestion, ({ params: { name }, caller }) => {
      const question = questions.get(name) ?? null
      // Another caller's question is as private as the state of the members that answered it.
      for (const member of new Set([name, ...(question?.verdict.answers.map((one) => one.member) ?? [])]))
        demand(caller, 'agent.read', member)
      return { question }
    }),
  ]
}
