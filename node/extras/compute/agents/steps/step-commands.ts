import { z } from 'zod'
import {
  defineCommand,
  MAX_FEATURE_BYTES,
  MAX_FEATURE_KEYS,
  MAX_GROWTH,
  type Draft,
  type FeatureMap,
} from '../../../../../consensus/cell-state/index.ts'
import { bytes as bytesOf } from '../../../../../protocols/shared/fields.ts'
import { MAX_BATCH, MAX_MAIL, RETRY_WINDOW_MS } from '../limits.ts'
import { partsIn, wholeBox, writeBox } from '../parts.ts'
import { agentRecords, box, data, heads, ids, mail, mailKey, whole, word } from '../records.ts'

/** The commands of this file return one of these letters for each of their items. */
export const VERDICT = { done: 'd', stale: 's', unknown: 'u', busy: 'b', full: 'f', repeated: 'r', old: 'o' } as const

const largeBox = bytesOf(1, 147_456)

const stepWith = (value: typeof box) =>
  z.strictObject({
    agent: word,
    generation: whole,
    /** The number of steps on which this one is built. */
    step: whole,
    /** The number of the message that the step consumes. */
    mail: whole.nullable(),
    slot: whole.nullable(),
    /** The hash of a question's id, and its reply. */
    reply: z.tuple([word, box.nullable()]).nullable(),
    writes: z.array(z.tuple([word, value.nullable()])).max(MAX_GROWTH),
    sends: z.array(z.tuple([word, value])).max(MAX_GROWTH),
  })
export type Step = z.output<ReturnType<typeof stepWith>>

const letter = z.strictObject({ agent: word, message: box, hash: word.nullable(), sentAt: whole.nullable() })
export const largeLetter = letter.extend({ message: largeBox })
export type Letter = z.output<typeof letter>

/** An upper bound for the encoded size of a step. */
export function sizeOf({ writes, sends, reply }: Step): number {
  const entries = [...writes, ...sends, ...(reply === null ? [] : [reply])]
  return entries.reduce((sum, [key, value]) => sum + key.length + (value?.length ?? 0) + 8, 200)
}

/** Only old logs have the commands of the form `SMALL`. */
interface Form {
  /** More than one item can add to a map. */
  reserveBytes: number
  write(draft: Draft, map: FeatureMap<Uint8Array>, key: string, value: Uint8Array | null): boolean
}
const SMALL: Form = {
  reserveBytes: 131_072,
  write: (draft, map, key, value) => (value === null ? map.delete(draft, key) : map.set(draft, key, value)).ok,
}
export const LARGE: Form = { reserveBytes: 327_680, write: writeBox }

/** An item is refused before a map is really full, so that none of its writes can fail after another was made. */
export function isFull(draft: Draft, map: FeatureMap<unknown>, { reserveBytes }: Form): boolean {
  const { keys, bytes } = map.use(draft.tree)
  return keys > MAX_FEATURE_KEYS - 2 * MAX_GROWTH || bytes > MAX_FEATURE_BYTES - reserveBytes
}

export function deliver(draft: Draft, name: string, message: Uint8Array, form: Form): void {
  const [steps, next, waiting, slot] = heads.get(draft.tree, name)!
  form.write(draft, mail, mailKey(name, next), message)
  heads.set(draft, name, [steps, next + 1, waiting + 1, slot])
}

function lackOfRoom(draft: Draft, { agent, writes, sends, reply }: Step, form: Form): string | undefined {
  let [newKeys, addedBytes] = [sends.length + Number(reply !== null), 0]
  for (const [key, value] of writes) {
    const first = data.get(draft.tree, `${agent}/${key}`)
    const before = form === LARGE && first ? wholeBox(draft.tree, data, `${agent}/${key}`, first) : first
    if (before === undefined && value !== null) newKeys += 1
    addedBytes += (value === null ? 0 : value.length + key.length) - (before ? before.length + key.length : 0)
  }
  for (const [, value] of [...writes, ...sends]) newKeys += partsIn(value?.length ?? 0)
  if (newKeys > draft.room) return VERDICT.stale
  for (const [to] of sends) {
    const waiting = heads.get(draft.tree, to)?.[2]
    if (waiting === undefined) return VERDICT.unknown
    if (waiting + sends.filter(([other]) => other === to).length > MAX_MAIL) return VERDICT.busy
  }
  const isDataFull = addedBytes > 0 && isFull(draft, data, form)
  const isOtherFull = (sends.length > 0 && isFull(draft, mail, form)) || (reply !== null && isFull(draft, ids, form))
  return isDataFull || isOtherFull ? VERDICT.full : undefined
}

function applyStep(draft: Draft, item: Step, form: Form): string {
  const name = item.agent
  const agent = agentRecords.get(draft.tree, name)
  if (agent?.generation !== item.generation) return VERDICT.stale
  const [steps, next, waiting, slot] = heads.get(draft.tree, name)!
  const consumed = item.mail === null ? undefined : mailKey(name, item.mail)
  if (steps !== item.step || (item.slot !== null && item.slot <= slot)) return VERDICT.stale
  if (consumed !== undefined && !draft.has(mail.keyOf(consumed))) return VERDICT.stale
  if (item.reply !== null && draft.has(ids.keyOf(`${agent.born}/${item.reply[0]}`))) return VERDICT.stale
  const lack = lackOfRoom(draft, item, form)
  if (lack !== undefined) return lack
  heads.set(draft, name, [steps + 1, next, waiting - Number(consumed !== undefined), item.slot ?? slot])
  if (consumed !== undefined) form.write(draft, mail, consumed, null)
  for (const [key, value] of item.writes) if (value === null) form.write(draft, data, `${name}/${key}`, null)
  for (const [key, value] of item.writes)
    if (value !== null && !form.write(draft, data, `${name}/${key}`, value)) draft.hasOverflowed = true
  for (const [to, message] of item.sends) deliver(draft, to, message, form)
  if (item.reply !== null) remember(draft, `${agent.born}/${item.reply[0]}`, item.reply[1])
  return VERDICT.done
}

/** The extra minute covers a sender whose clock is ahead. */
export function remember(draft: Draft, key: string, reply: Uint8Array | null): void {
  ids.set(draft, key, [draft.time + RETRY_WINDOW_MS + 60_000, reply])
}

/**
 * Commits steps of several agents, each step wholly or not at all. The owner must build an agent's first step in a
 * command on committed state. Its later steps are refused together with any step before them.
 */
function applySteps(draft: Draft, items: Step[], form: Form): string {
  const refused = new Set<string>()
  const verdicts = items.map((item) => {
    const verdict = refused.has(item.agent) ? VERDICT.stale : applyStep(draft, item, form)
    if (verdict !== VERDICT.done) refused.add(item.agent)
    return verdict
  })
  return verdicts.join('')
}

export const agentSteps = defineCommand({
  type: 'agent-steps',
  since: 5,
  schema: { items: z.array(stepWith(box)).max(MAX_BATCH) },
  grows: MAX_GROWTH,
  returns: z.string(),
  apply: (draft, { items }) => ({ ok: true, value: applySteps(draft, items, SMALL) }),
})

export const agentStepsLarge = defineCommand({
  type: 'agent-steps-large',
  since: 6,
  schema: { items: z.array(stepWith(largeBox)).max(MAX_BATCH) },
  grows: MAX_GROWTH,
  returns: z.string(),
  apply: (draft, { items }) => ({ ok: true, value: applySteps(draft, items, LARGE) }),
})

function applyLetter(draft: Draft, { agent: name, message, hash, sentAt }: Letter, form: Form): string {
  const agent = agentRecords.get(draft.tree, name)
  if (agent === undefined) return VERDICT.unknown
  if (hash !== null && draft.has(ids.keyOf(`${agent.born}/${hash}`))) return VERDICT.repeated
  if (sentAt !== null && sentAt + RETRY_WINDOW_MS < draft.time) return VERDICT.old
  const parts = partsIn(message.length)
  if (heads.get(draft.tree, name)![2] >= MAX_MAIL || draft.room < parts + (hash === null ? 1 : 2)) return VERDICT.busy
  // Large messages for one slow agent must leave room for the messages of the others.
  if (parts > 0 && mail.use(draft.tree).bytes > MAX_FEATURE_BYTES / 2) return VERDICT.full
  if (isFull(draft, mail, form) || (hash !== null && isFull(draft, ids, form))) return VERDICT.full
  deliver(draft, name, message, form)
  if (hash !== null) remember(draft, `${agent.born}/${hash}`, null)
  return VERDICT.done
}

export const agentSend = defineCommand({
  type: 'agent-send',
  since: 5,
  schema: { items: z.array(letter).max(MAX_BATCH) },
  grows: MAX_GROWTH,
  returns: z.string(),
  apply: (draft, { items }) => ({ ok: true, value: items.map((item) => applyLetter(draft, item, SMALL)).join('') }),
})

export const agentSendLarge = defineCommand({
  type: 'agent-send-large',
  since: 6,
  schema: { items: z.array(largeLetter).max(MAX_BATCH) },
  grows: MAX_GROWTH,
  returns: z.string(),
  apply: (draft, { items }) => ({ ok: true, value: items.map((item) => applyLetter(draft, item, LARGE)).join('') }),
})
