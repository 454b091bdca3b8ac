// The agreed state of agents. Whatever comes from a script is sealed (vault.ts).
import { z } from 'zod'
import {
  defineFeatureMap,
  get,
  MAX_FEATURE_BYTES,
  MAX_FEATURE_KEYS,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { MAX_AGENTS, MAX_BOX_BYTES, SMALL_VALUE_BYTES } from './limits.ts'

export const whole = z.int().min(0)
export const word = z.string().regex(/^[\w./-]{1,128}$/)
export const box = bytes(1, MAX_BOX_BYTES)
/** `code` is the CID of the packed script, and `settings` is the JSON of `Settings`. */
export const program = { code: word, settings: z.string().max(SMALL_VALUE_BYTES) }

const LARGE = { maxKeys: MAX_FEATURE_KEYS, maxBytes: MAX_FEATURE_BYTES }
const PER_AGENT = { maxKeys: MAX_AGENTS, maxBytes: MAX_FEATURE_BYTES }

/** `generation` rises with every move and update. `born` is the first generation, and `time` is when it began. */
const agent = z.strictObject({ ...program, owner: word, generation: whole, born: whole, time: whole })
export type AgentRecord = z.output<typeof agent>
const storedAgents = defineFeatureMap('agents', agent, PER_AGENT)
/** A step reads its agent's record six times in a cell of three, so a record is decoded once for each stored value. */
const decoded = new WeakMap<Uint8Array, AgentRecord>()
export const agentRecords: typeof storedAgents = {
  ...storedAgents,
  get(tree, name) {
    const stored = get(tree, storedAgents.keyOf(name))
    if (stored !== undefined && !decoded.has(stored)) decoded.set(stored, Object.freeze(storedAgents.get(tree, name)!))
    return stored && decoded.get(stored)
  },
}

/** The committed steps, the messages ever stored, those that still wait, and the last cron slot. */
const head = z.tuple([whole, whole, whole, whole])
export const heads = defineFeatureMap('agent-heads', head, PER_AGENT)

/** The members are the agents `NAME.0` to `NAME.(size - 1)`. The cell adds or removes some until `size` is `count`. */
const collective = z.strictObject({ ...program, count: whole, size: whole, isStopping: z.boolean() })
export type CollectiveRecord = z.output<typeof collective>
export const collectives = defineFeatureMap('collectives', collective, PER_AGENT)

/**
 * The queue of a collective that scales by itself holds the messages from `first` up to `next`. The members below `active`
 * get them, and the others rest. `born` tells the ids of its messages from those of an earlier queue.
 */
const queue = z.strictObject({
  min: whole,
  max: whole,
  perMember: whole,
  active: whole,
  born: whole,
  first: whole,
  next: whole,
})
export type Queue = z.output<typeof queue>
export const queues = defineFeatureMap('collective-queues', queue, PER_AGENT)

/** By `AGENT/KIND/KEY`. The kinds are `s` for state, `t` for timers, `o` for the outbox and `f` for failed messages. */
export const data = defineFeatureMap('agent-data', box, LARGE)
/** By `AGENT/NUMBER`. */
export const mail = defineFeatureMap('agent-mail', box, LARGE)
/** By `BORN/HASH`: when the id may be forgotten, and the reply. */
export const ids = defineFeatureMap('agent-ids', z.tuple([whole, box.nullable()]), LARGE)
/** By `CID/NUMBER`: the time of the upload, the number of parts, and one part. */
export const codeParts = defineFeatureMap('agent-code', z.tuple([whole, whole, box]), LARGE)
/** The entry `key` is the key of the vault, sealed for the cell. */
export const vaultKeys = defineFeatureMap('agent-key', box, { maxKeys: 1, maxBytes: 1024 })

/** For an agent or collective whose settings name only a token's subject: an index of the log after its last update. */
export const grantIndexes = defineFeatureMap('agent-grant-indexes', whole, PER_AGENT)

/** The `born` of a paused agent. An entry may outlive its agent, and does not apply to a later one of the same name. */
export const pauses = defineFeatureMap('agent-pauses', whole, PER_AGENT)

export function isPaused(tree: Tree, name: string): boolean {
  const born = pauses.get(tree, name)
  return born !== undefined && born === agentRecords.get(tree, name)?.born
}

/** All of these are useless without the cell's secret, which opens the key of the vault. */
export const SEALED_MAPS = [
  agentRecords,
  heads,
  collectives,
  queues,
  data,
  mail,
  ids,
  codeParts,
  vaultKeys,
  grantIndexes,
  pauses,
]

export const padded = (number: number): string => number.toString(36).padStart(10, '0')
export const mailKey = (name: string, number: number): string => `${name}/${padded(number)}`
export const memberName = (name: string, index: number): string => `${name}.${index}`
