// The calls that members make to each other's agents, and how a node answers them.
import { Readable } from 'node:stream'
import { z } from 'zod'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { failureOf } from '../../../../protocols/shared/fields.ts'
import type { RowOf } from '../../../base/http/route.ts'
import type { Engine } from './engine.ts'
import type { Host, LogLine, Observed } from './host.ts'
import { stepFailed } from './outcome.ts'
import type { callAgents } from './peer-routes.ts'
import { word } from './records.ts'
import type { Store } from './store.ts'

const MAX_METHODS = 64
const agent = word
const event = z.object({ type: z.string(), time: z.number(), data: z.unknown(), node: z.string() })

const callSchema = z.discriminatedUnion('op', [
  z.object({ op: z.literal('ping') }),
  z.object({ op: z.literal('observe') }),
  z.object({ op: z.literal('check'), code: word }),
  z.object({ op: z.literal('event'), event }),
  z.object({ op: z.literal('ready'), agent }),
  z.object({ op: z.literal('logs'), agent, after: z.number() }),
  z.object({ op: z.literal('retry'), agent, id: word, isDropped: z.boolean() }),
  z.object({
    op: z.literal('ask'),
    agent,
    method: z.string(),
    arg: z.unknown().optional(),
    from: z.string(),
    id: z.string().optional(),
    sentAt: z.number().optional(),
    timeoutMs: z.number(),
  }),
])
export type Call = z.output<typeof callSchema>
export type AgentCall = Extract<Call, { agent: string }>

export interface Results {
  ping: boolean
  observe: Observed[]
  check: string[]
  event: null
  ready: null
  logs: LogLine[]
  retry: boolean
  ask: unknown
}

interface Parts {
  isEnabled: boolean
  host(): Promise<Host>
  barrier(): Promise<void>
  store: Store
  engine: Engine
}

/** Loads a script in an instance of its own, without skills. */
export async function methodsOfScript(engine: Engine, code: string, script: () => ReturnType<Store['script']>) {
  const opening = () => ({ name: 'check', index: null, args: {}, state: [] })
  const sandboxed = { code, script, opening, call: () => Promise.reject(new Error('no skills')), log: () => undefined }
  const { reply } = await engine.run(sandboxed, { method: null, from: null }).finally(() => engine.discard(sandboxed))
  const { data } = z.array(z.string().max(64)).min(1).max(MAX_METHODS).safeParse(reply)
  if (data === undefined) throw stepFailed('the script must export 1 to 64 methods, with names of up to 64 characters')
  return data
}

export async function answerCall(parts: Parts, call: Call): Promise<unknown> {
  const { isEnabled, store, engine } = parts
  if (call.op === 'ping') return isEnabled
  if (!isEnabled) throw new CodedError('E_AGENT_NO_NODE', 'agents are turned off on the node that was asked')
  if (call.op === 'check') {
    await parts.barrier()
    const vault = await store.vault()
    return methodsOfScript(engine, call.code, () => store.script(vault, call.code))
  }
  const host = await parts.host()
  if (call.op === 'observe') return host.observe()
  if (call.op === 'event') {
    host.publish(call.event)
    return null
  }
  if (call.op === 'logs') return (await host.logsOf(call.agent)).filter(({ cursor }) => cursor > call.after)
  const { actor, ready } = await host.own(call.agent)
  if (call.op === 'ask') return actor.ask(call)
  if (call.op === 'retry') return actor.retry(call.id, call.isDropped)
  await ready
  return null
}

/** Runs the calls at once, and yields their results in the order in which they finish. */
export function answerBatch(
  calls: string[],
  answer: (call: Call) => Promise<unknown>,
): AsyncIterable<RowOf<typeof callAgents>> {
  const rows = new Readable({ objectMode: true, read() {} })
  const run = async (json: string) => JSON.stringify(await answer(callSchema.parse(JSON.parse(json))))
  const answered = calls.map(async (json, at) => rows.push({ at, result: await run(json).catch(failureOf) }))
  void Promise.all(answered).then(() => rows.push(null))
  return rows
}
