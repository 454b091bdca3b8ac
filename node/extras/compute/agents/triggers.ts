import { isUtf8 } from 'node:buffer'
import { prefixRange } from '../../../../consensus/kv/index.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import type { EventLog } from '../../../base/host/events.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { mayAccess } from '../../../base/http/rights.ts'
import { kv } from '../../state/kv/index.ts'
import type { Right } from '../../../base/http/right-list.ts'
import { topics } from '../../state/topics/index.ts'
import type { Actor } from './actor.ts'
import type { Settings } from './settings.ts'
import { declaredTable } from '../../../base/host/catalog.ts'

/** Whoever starts an agent needs these rights, and the node reads its triggers with them. */
export function triggerRights({ keys = [], topics: patterns = [] }: Pick<Settings, 'keys' | 'topics'>): Right[] {
  return [
    ...keys.map((prefix) => ({ action: 'kv.read', prefix })),
    ...patterns.map((pattern) => ({ action: 'topic.sub', prefix: pattern.split(/[*>]/)[0]! })),
  ]
}

/** An event as it reaches an agent. */
export interface AgentEvent {
  type: string
  time: number
  data: unknown
}

/** The rights with which an agent hears its events. Whoever started it could see all of them. */
export function eventRights({ on = [] }: Pick<Settings, 'on'>): Right[] {
  const actions = ['event.read', ...on.flatMap((type) => declaredTable('eventRights')[type]?.action ?? [])]
  return actions.map((action) => ({ action, prefix: '' }))
}

/** Only the owner can give an agent a type of event that has no right, and the policy can still forbid that type. */
export function mayHear(events: EventLog, caller: Caller, { type, time, data }: AgentEvent): boolean {
  if (declaredTable('eventRights')[type] === undefined) return mayAccess(caller, 'event.read', type)
  return events.isVisible(caller, { type, time, data: { ...(data as object) }, cursor: 0 })
}

function textOf(bytes: Uint8Array | string): { text: string; encoding?: 'base64' } {
  if (typeof bytes === 'string') return { text: bytes }
  const buffer = Buffer.from(bytes)
  return isUtf8(buffer) ? { text: buffer.toString() } : { text: buffer.toString('base64'), encoding: 'base64' }
}

interface Subscriber {
  node: Pick<NodeContext, 'load' | 'clock'>
  actor: Actor
  caller: Caller
  signal: AbortSignal
  log(line: string): void
}

async function watchKeys(
  { node, actor, caller, signal }: Subscriber,
  prefix: string,
  ready: () => void,
): Promise<void> {
  const { responses } = (await node.load(kv)).watch(caller, prefixRange(Buffer.from(prefix)), signal)
  for await (const { events } of responses) {
    ready()
    for (const { type, kv: entry } of events) {
      const { text, encoding } = textOf(entry.value ?? '')
      const key = Buffer.from(entry.key).toString()
      actor.notify('key', { type, key, revision: entry.modRevision, ...(type === 'put' && { value: text, encoding }) })
    }
  }
}

async function watchTopic(
  { node, actor, caller, signal }: Subscriber,
  pattern: string,
  ready: () => void,
): Promise<void> {
  const batches = (await node.load(topics)).subscribe(pattern, signal, (one) => mayAccess(caller, 'topic.sub', one))
  ready()
  for await (const messages of batches)
    for (const { subject, data, from } of messages) {
      const { text, encoding } = textOf(data)
      actor.notify('topic', { subject, data: text, encoding, from })
    }
}

/** Subscribes again after a subscription has ended. Resolves when the first one is ready or has failed. */
function keep(subscriber: Subscriber, watch: typeof watchKeys, what: string): Promise<void> {
  const { actor, signal, log } = subscriber
  const first = Promise.withResolvers<void>()
  let wasInterrupted = false
  const ready = (): void => {
    if (wasInterrupted) actor.gap('interrupted')
    wasInterrupted = false
    first.resolve()
  }
  async function run(): Promise<void> {
    while (!signal.aborted) {
      await watch(subscriber, what, ready).catch((error: unknown) => {
        if (!signal.aborted && !wasInterrupted) log(`the trigger on ${what} was interrupted: ${messageOf(error)}`)
      })
      wasInterrupted = true
      first.resolve()
      await rest(1000, signal)
    }
  }
  void run()
  return first.promise
}

/** Feeds an agent with its keys, topics and ticks until the signal aborts. Events come from `relayEvents`. */
export async function subscribe(subscriber: Subscriber): Promise<void> {
  const { node, actor, signal } = subscriber
  const { keys = [], topics: patterns = [], everyMs } = actor.settings
  if (everyMs !== undefined) {
    const timer = setInterval(() => actor.notify('tick', { time: node.clock.now() }), everyMs)
    signal.addEventListener('abort', () => clearInterval(timer))
  }
  await Promise.all([
    ...keys.map((prefix) => keep(subscriber, watchKeys, prefix)),
    ...patterns.map((pattern) => keep(subscriber, watchTopic, pattern)),
  ])
}
