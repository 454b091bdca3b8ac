// A collective that scales by itself has one queue. Its messages wait in the map of mail under the collective's name, until
// they are dealt to the mailboxes of the active members.
import { z } from 'zod'
import {
  defineCommand,
  MAX_FEATURE_BYTES,
  MAX_GROWTH,
  type Draft,
  type Tree,
} from '../../../../../consensus/cell-state/index.ts'
import { MAX_AGENTS, MAX_MEMBERS, MAX_QUEUE, RETRY_WINDOW_MS } from '../limits.ts'
import { partsIn, wholeBox, writeBox } from '../parts.ts'
import * as record from '../records.ts'
import { deliver, isFull, LARGE, largeLetter, remember, VERDICT } from '../steps/step-commands.ts'

const { agentRecords, collectives, heads, ids, mail, mailKey, memberName, queues, whole, word } = record
const OK = { ok: true } as const
const UNKNOWN = { ok: false, code: 'E_AGENT_UNKNOWN' } as const
/** A mailbox is filled up to this many messages. The others stay in the queue, for whichever member is free first. */
const WINDOW = 4
const bound = whole.min(1).max(MAX_MEMBERS)

/** Sets the bounds, or with null removes the queue if it is empty. */
export const collectiveBound = defineCommand({
  type: 'collective-bound',
  since: 7,
  schema: { name: word, bounds: z.strictObject({ min: bound, max: bound, perMember: whole.min(1) }).nullable() },
  grows: 1,
  apply(draft, { name, bounds }) {
    if (collectives.get(draft.tree, name)?.isStopping !== false) return UNKNOWN
    const queue = queues.get(draft.tree, name) ?? { born: draft.index, first: 0, next: 0, active: 0 }
    if (bounds === null)
      return queue.first < queue.next ? { ok: false, code: 'E_COLLECTIVE_QUEUE' } : queues.delete(draft, name)
    const active = Math.min(Math.max(queue.active, bounds.min), bounds.max)
    return activate(draft, name, { ...queue, ...bounds, active }) ? OK : { ok: false, code: 'E_AGENT_FULL' }
  },
})

/** Members are added but never removed, so that a member that rests keeps its state. */
function activate(draft: Draft, name: string, queue: record.Queue): boolean {
  const collective = collectives.get(draft.tree, name)!
  if (queue.active <= collective.count) return queues.set(draft, name, queue).ok
  if (agentRecords.use(draft.tree).keys + queue.active - collective.size > MAX_AGENTS) return false
  return queues.set(draft, name, queue).ok && collectives.set(draft, name, { ...collective, count: queue.active }).ok
}

export const collectiveSend = defineCommand({
  type: 'collective-send',
  since: 7,
  schema: largeLetter.shape,
  grows: ({ message }) => partsIn(message.length) + 2,
  returns: z.string(),
  apply: (draft, letter) => ({ ok: true, value: enqueue(draft, letter) }),
})

function enqueue(draft: Draft, { agent: name, message, hash, sentAt }: z.output<typeof largeLetter>): string {
  const queue = queues.get(draft.tree, name)
  if (queue === undefined || collectives.get(draft.tree, name)!.isStopping) return VERDICT.unknown
  if (hash !== null && draft.has(ids.keyOf(`${queue.born}/${hash}`))) return VERDICT.repeated
  if (sentAt !== null && sentAt + RETRY_WINDOW_MS < draft.time) return VERDICT.old
  if (queue.next - queue.first >= MAX_QUEUE) return VERDICT.busy
  // Queues must leave room for the mailboxes.
  if (mail.use(draft.tree).bytes > MAX_FEATURE_BYTES / 2 || isFull(draft, mail, LARGE) || isFull(draft, ids, LARGE))
    return VERDICT.full
  writeBox(draft, mail, mailKey(name, queue.next), message)
  queues.set(draft, name, { ...queue, next: queue.next + 1 })
  if (hash !== null) remember(draft, `${queue.born}/${hash}`, null)
  return VERDICT.done
}

/** @returns a member's name for each free place in the active mailboxes, the places of the least busy members first */
export function freePlaces(tree: Tree, name: string, active: number): string[] {
  const places = Array.from({ length: WINDOW }, (): string[] => [])
  for (let at = 0; at < active; at++) {
    const member = memberName(name, at)
    const waiting = heads.get(tree, member)?.[2] ?? WINDOW
    if (waiting < WINDOW && !record.isPaused(tree, member))
      for (const level of places.slice(waiting)) level.push(member)
  }
  return places.flat()
}

/** Sets the number of active members, and moves messages from the queue to their mailboxes. */
export const collectiveDeal = defineCommand({
  type: 'collective-deal',
  since: 7,
  schema: { name: word, active: bound },
  grows: MAX_GROWTH,
  apply(draft, { name, active }) {
    const before = queues.get(draft.tree, name)
    if (before === undefined || collectives.get(draft.tree, name)!.isStopping) return UNKNOWN
    let { first } = before
    for (const member of freePlaces(draft.tree, name, Math.min(active, before.max)).slice(0, before.next - first)) {
      const key = mailKey(name, first)
      const message = wholeBox(draft.tree, mail, key, mail.get(draft.tree, key)!)
      if (draft.room <= partsIn(message.length)) break
      writeBox(draft, mail, key, null)
      deliver(draft, member, message, LARGE)
      first++
    }
    // In a cell that has no room for more agents, the present members go on.
    const wanted = Math.min(Math.max(active, before.min), before.max)
    return activate(draft, name, { ...before, first, active: wanted })
      ? OK
      : queues.set(draft, name, { ...before, first })
  },
})
