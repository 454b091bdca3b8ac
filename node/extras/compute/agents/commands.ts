import { z } from 'zod'
import { defineCommand, MAX_GROWTH, type Draft, type Result } from '../../../../consensus/cell-state/index.ts'
import { MAX_AGENTS, MAX_BATCH, MAX_MEMBERS, RETRY_WINDOW_MS } from './limits.ts'
import * as record from './records.ts'
import { collectiveBound, collectiveDeal, collectiveSend } from './scaling/commands.ts'
import { agentSend, agentSendLarge, agentSteps, agentStepsLarge } from './steps/step-commands.ts'

const { agentRecords, box, codeParts, collectives, data, heads, ids, mail, memberName, program, whole, word } = record
const OK = { ok: true } as const
const UNKNOWN = { ok: false, code: 'E_AGENT_UNKNOWN' } as const
const FULL = { ok: false, code: 'E_AGENT_FULL' } as const
/** One command removes members of a collective until it has deleted this many entries. */
const MAX_DELETED = 500

/** The name of an agent or a collective. Only its collective may add, update or remove a member such as `jury.0`. */
const ownName = z.string().regex(/^[\w-]{1,64}$/)

type Program = Pick<record.AgentRecord, 'code' | 'settings'>

function undone(draft: Draft): Result {
  draft.discard()
  return FULL
}

function hasCode(draft: Draft, code: string): boolean {
  return [...codeParts.keys(draft.tree, `${code}/`)].length === codeParts.get(draft.tree, `${code}/0`)?.[1]
}

function obstacleToStart(draft: Draft, name: string, code: string): Result | undefined {
  if (draft.has(agentRecords.keyOf(name)) || draft.has(collectives.keyOf(name)))
    return { ok: false, code: 'E_AGENT_EXISTS' }
  return hasCode(draft, code) ? undefined : { ok: false, code: 'E_AGENT_MOVED' }
}

/** The log's index is the first generation, so that steps of a stopped agent never fit a new one of the same name. */
function add(draft: Draft, name: string, { code, settings }: Program, owner: string): boolean {
  const agent = { code, settings, owner, generation: draft.index, born: draft.index, time: draft.time }
  return agentRecords.set(draft, name, agent).ok && heads.set(draft, name, [0, 0, 0, draft.time]).ok
}

function change(draft: Draft, name: string, changed: Partial<record.AgentRecord>): boolean {
  const agent = agentRecords.get(draft.tree, name)!
  const generation = Math.max(draft.index, agent.generation + 1)
  return agentRecords.set(draft, name, { ...agent, ...changed, generation }).ok
}

/** @returns the number of deleted entries */
function remove(draft: Draft, name: string): number {
  let deleted = 2
  for (const map of [data, mail])
    for (const key of Array.from(map.keys(draft.tree, `${name}/`))) deleted += Number(map.delete(draft, key).ok)
  agentRecords.delete(draft, name)
  heads.delete(draft, name)
  return deleted
}

/** @returns whether the queue is gone; a long one takes several commands */
function removeQueue(draft: Draft, name: string): boolean {
  const keys = [...mail.keys(draft.tree, `${name}/`).take(MAX_DELETED)]
  for (const key of keys) mail.delete(draft, key)
  return keys.length < MAX_DELETED && record.queues.delete(draft, name).ok
}

/** The first key wins. */
export const agentKey = defineCommand({
  type: 'agent-key',
  since: 5,
  schema: { key: box },
  grows: 1,
  apply: (draft, { key }) => (record.vaultKeys.use(draft.tree).keys > 0 ? OK : record.vaultKeys.set(draft, 'key', key)),
})

export const agentCode = defineCommand({
  type: 'agent-code',
  since: 5,
  schema: { code: word, from: whole, count: whole, parts: z.array(box).max(16) },
  grows: 16,
  apply(draft, { code, from, count, parts }) {
    const isStored = parts.every(
      (part, at) => codeParts.set(draft, `${code}/${from + at}`, [draft.time, count, part]).ok,
    )
    return isStored ? OK : undone(draft)
  },
})

export const agentStart = defineCommand({
  type: 'agent-start',
  since: 5,
  schema: { name: ownName, ...program, owner: word },
  grows: 2,
  apply: (draft, fields) =>
    obstacleToStart(draft, fields.name, fields.code) ??
    (add(draft, fields.name, fields, fields.owner) ? OK : undone(draft)),
})

/** Replaces the program of an agent, or of all members of a collective. A new schedule begins now. */
export const agentUpdate = defineCommand({
  type: 'agent-update',
  since: 5,
  schema: { name: ownName, ...program, hasNewSchedule: z.boolean() },
  grows: 0,
  apply(draft, { name, code, settings, hasNewSchedule }) {
    const collective = collectives.get(draft.tree, name)
    if (collective === undefined && !draft.has(agentRecords.keyOf(name))) return UNKNOWN
    if (!hasCode(draft, code)) return { ok: false, code: 'E_AGENT_MOVED' }
    if (collective !== undefined && !collectives.set(draft, name, { ...collective, code, settings }).ok) return FULL
    const names = collective ? Array.from({ length: collective.size }, (_, at) => memberName(name, at)) : [name]
    for (const one of names) {
      if (!change(draft, one, { code, settings })) return undone(draft)
      const [steps, next, waiting, slot] = heads.get(draft.tree, one)!
      if (hasNewSchedule) heads.set(draft, one, [steps, next, waiting, Math.max(slot, draft.time)])
    }
    return OK
  },
})

/** Does what `agent-update` does. Release 0.8.0 proposed it for an agent with a profile. */
const agentUpdateProfile = defineCommand({ ...agentUpdate, type: 'agent-update-profile', since: 8 })

/** Each move is `[name, generation, owner]`. It is skipped if the generation has changed, unless that is null. */
export const agentMove = defineCommand({
  type: 'agent-move',
  since: 5,
  schema: { moves: z.array(z.tuple([word, whole.nullable(), word])).max(MAX_BATCH) },
  grows: 0,
  apply(draft, { moves }) {
    for (const [name, generation, owner] of moves) {
      const agent = agentRecords.get(draft.tree, name)
      if (agent !== undefined && agent.generation === (generation ?? agent.generation)) change(draft, name, { owner })
    }
    return OK
  },
})

/** Removes an agent with all its data. A collective is only marked, and `collective-fit` removes it. */
export const agentStop = defineCommand({
  type: 'agent-stop',
  since: 5,
  schema: { name: ownName },
  grows: 0,
  apply(draft, { name }) {
    const collective = collectives.get(draft.tree, name)
    if (collective !== undefined) return collectives.set(draft, name, { ...collective, count: 0, isStopping: true })
    if (!draft.has(agentRecords.keyOf(name))) return UNKNOWN
    remove(draft, name)
    return OK
  },
})

/** With `start` it creates a collective, and without it changes the wanted number of members. */
export const collectiveScale = defineCommand({
  type: 'collective-scale',
  since: 5,
  schema: { name: ownName, count: whole.max(MAX_MEMBERS), start: z.strictObject(program).nullable() },
  grows: ({ start }) => Number(start !== null),
  apply(draft, { name, count, start }) {
    const obstacle = start && obstacleToStart(draft, name, start.code)
    if (obstacle) return obstacle
    const before = start ? { ...start, count: 0, size: 0, isStopping: false } : collectives.get(draft.tree, name)
    if (before === undefined || before.isStopping) return UNKNOWN
    if (record.queues.get(draft.tree, name) !== undefined) return { ok: false, code: 'E_COLLECTIVE_SCALING' }
    if (count > before.count && agentRecords.use(draft.tree).keys + count - before.size > MAX_AGENTS) return FULL
    return collectives.set(draft, name, { ...before, count }).ok ? OK : FULL
  },
})

/** Brings a collective closer to its wanted size. New members get the given owners. */
export const collectiveFit = defineCommand({
  type: 'collective-fit',
  since: 5,
  schema: { name: ownName, owners: z.array(word).max(MAX_GROWTH / 2) },
  grows: ({ owners }) => 2 * owners.length,
  apply(draft, { name, owners }) {
    const collective = collectives.get(draft.tree, name)
    if (collective === undefined) return OK
    let { size } = collective
    for (const owner of owners.slice(0, Math.max(0, collective.count - size)))
      if (!add(draft, memberName(name, size++), collective, owner)) return undone(draft)
    for (let deleted = 0; size > collective.count && deleted < MAX_DELETED;)
      deleted += remove(draft, memberName(name, --size))
    if (size === 0 && collective.isStopping) {
      if (record.queues.get(draft.tree, name) === undefined || removeQueue(draft, name))
        return collectives.delete(draft, name)
    }
    return collectives.set(draft, name, { ...collective, size }).ok ? OK : undone(draft)
  },
})

/** Forgets expired ids, and a script that nothing uses and that was not uploaded just now. */
export const agentForget = defineCommand({
  type: 'agent-forget',
  since: 5,
  schema: { keys: z.array(word).max(MAX_BATCH), code: word.nullable() },
  grows: 0,
  apply(draft, { keys, code }) {
    for (const key of keys) if ((ids.get(draft.tree, key)?.[0] ?? Infinity) <= draft.time) ids.delete(draft, key)
    if (code === null) return OK
    const users = [...agentRecords.entries(draft.tree), ...collectives.entries(draft.tree)]
    const parts = [...codeParts.entries(draft.tree, undefined, `${code}/`)]
    const isNew = parts.some(([, [time]]) => time + RETRY_WINDOW_MS > draft.time)
    if (!isNew && users.every(([, user]) => user.code !== code)) for (const [key] of parts) codeParts.delete(draft, key)
    return OK
  },
})

/** The first index wins. Only programs whose settings name no token need one, so the map does not grow. */
export const agentGranted = defineCommand({
  type: 'agent-granted',
  since: 6,
  schema: { name: ownName, index: whole },
  grows: 1,
  apply: (draft, { name, index }) =>
    draft.has(record.grantIndexes.keyOf(name)) ? OK : record.grantIndexes.set(draft, name, index),
})

/** The new generation refuses the steps that are under way. Entries of removed agents are deleted on the way. */
export const agentPause = defineCommand({
  type: 'agent-pause',
  since: 6,
  schema: { name: word, isPaused: z.boolean() },
  grows: ({ isPaused }) => Number(isPaused),
  apply(draft, { name, isPaused }) {
    const { pauses } = record
    const agent = agentRecords.get(draft.tree, name)
    if (agent === undefined) return UNKNOWN
    if (record.isPaused(draft.tree, name) === isPaused) return OK
    const outlived = [...pauses.keys(draft.tree)].filter((key) => !record.isPaused(draft.tree, key))
    for (const key of outlived.slice(0, MAX_DELETED)) pauses.delete(draft, key)
    const result = isPaused ? pauses.set(draft, name, agent.born) : pauses.delete(draft, name)
    return result.ok && change(draft, name, {}) ? OK : undone(draft)
  },
})

export const COMMANDS = [
  agentKey,
  agentCode,
  agentStart,
  agentUpdate,
  agentUpdateProfile,
  agentMove,
  agentStop,
  agentSend,
  agentSendLarge,
  agentSteps,
  agentStepsLarge,
  agentForget,
  agentGranted,
  agentPause,
  collectiveScale,
  collectiveFit,
  collectiveBound,
  collectiveSend,
  collectiveDeal,
]

export { SEALED_MAPS } from './records.ts'
