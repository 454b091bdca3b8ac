import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { z } from 'zod'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'

export const MAX_PARAMETERS = 1_000_000
const MAX_COLUMNS = 4096
export const MAX_PLAN_BYTES = 262_144

export const shortName = z
  .string()
  .regex(/^[a-z0-9][a-z0-9._-]{0,63}$/, 'must be 1 to 64 lower-case letters, digits, dots, hyphens or underscores')
export const cellName = z.string().min(1).max(64)
export const isDistinct = (list: readonly unknown[]): boolean => new Set(list).size === list.length
const word = z.string().min(1).max(128)
const words = (min: number, max: number) => z.array(word).min(min).max(max).refine(isDistinct, 'has an entry twice')
const perColumn = (value: z.ZodNumber) => z.union([value, z.array(value).max(MAX_COLUMNS)])

/** What a model needs in order to turn a row into numbers. */
export const inputFields = {
  label: word.exactOptional().describe('The column that holds the class'),
  classes: words(2, 1000).exactOptional(),
  columns: words(1, MAX_COLUMNS).exactOptional().describe('The columns that hold numbers'),
  embed: z
    .strictObject({ model: word, column: word, dimensions: z.int().min(1).max(MAX_COLUMNS) })
    .exactOptional()
    .describe('Learn from the embeddings of a text column instead'),
  center: perColumn(z.number().min(-1e15).max(1e15)).default(0),
  scale: perColumn(z.number().min(1e-15).max(1e15)).default(1),
}

export const settingsSchema = z.strictObject({
  name: shortName,
  ...inputFields,
  job: z
    .strictObject({ parameters: z.int().min(1).max(MAX_PARAMETERS) })
    .exactOptional()
    .describe('Each participant’s own script supplies the vector'),
  rows: z.int().min(1).max(1_000_000).describe('The most rows that one participant may have'),
  rounds: z.int().min(1).max(10_000).default(50),
  clip: z.number().min(1e-6).max(1e6).default(1),
  learning_rate: z.number().min(1e-9).max(1e6).default(0.5),
  momentum: z.number().min(0).max(0.999).default(0.9),
  epsilon: z.union([z.number().min(0.01).max(50), z.literal('none')], 'must be a number from 0.01 to 50, or "none"'),
  delta: z.number().min(1e-12).max(1e-3).default(1e-5),
  colluding: z.int().min(1).max(30).default(1),
  round_timeout_seconds: z.number().min(1).max(604_800).default(600),
})
export type Settings = z.output<typeof settingsSchema>

const planSchema = z.strictObject({
  v: z.literal(1),
  mesh: z.string().max(128),
  nonce: bytes(16),
  proposer: cellName,
  participants: z.array(cellName).max(32),
  /** Everybody must have joined by then. */
  expiresMs: z.int().min(0).max(8e15),
  settings: settingsSchema,
})
export type Plan = z.output<typeof planSchema>
export const planCodec = defineCodec('learn plan', MAX_PLAN_BYTES, planSchema)

export function widthOf({ columns, embed }: Pick<Settings, 'columns' | 'embed'>): number {
  return columns?.length ?? embed?.dimensions ?? 0
}

/** Softmax regression has a weight for each input and a bias, for each class. */
export function parametersOf(settings: Settings): number {
  return settings.job?.parameters ?? (widthOf(settings) + 1) * (settings.classes?.length ?? 0)
}

/** Returns what makes a plan unusable although each of its fields is valid. */
export function faultOf({ settings, participants, proposer }: Plan): string | undefined {
  const { columns, embed, job, label, classes, center, scale } = settings
  if (participants.length < 3) return 'at least three operators must take part, or each could subtract its own share'
  if (!isDistinct(participants) || !participants.includes(proposer)) return 'the list of participants is not valid'
  if (settings.colluding > participants.length - 2)
    return `colluding can be at most ${participants.length - 2} with ${participants.length} participants`
  if ([columns, embed, job].filter(Boolean).length !== 1) return 'the plan needs exactly one of columns, embed and job'
  if (job !== undefined)
    return settings.epsilon === 'none' ? undefined : 'a job’s vector has no privacy claim, so epsilon must be "none"'
  if (label === undefined || classes === undefined) return 'the plan needs label and classes'
  if (columns?.includes(label) === true) return 'the label must not be one of the columns'
  if ([center, scale].some((value) => Array.isArray(value) && value.length !== widthOf(settings)))
    return `center and scale must each be one number or a list of ${widthOf(settings)}`
  return parametersOf(settings) > MAX_PARAMETERS ? `the model has more than ${MAX_PARAMETERS} parameters` : undefined
}

/** The CID of a dag-cbor block. */
export function cidOf(block: Uint8Array): string {
  return CID.createV1(0x71, createDigest(0x12, sha256(block))).toString()
}

/** The CID of a plan, a model or a tally. */
export const id = z.string().regex(/^[a-z2-7]{59}$/)

/** A participant's message. Round 0 holds its key, and the round after the last only names the final model. */
const post = z.strictObject({ model: id, body: bytes(0, 8 * MAX_PARAMETERS), signer: bytes(32), signature: bytes(64) })
export type Post = z.output<typeof post>
export const postCodec = defineCodec('learn post', 8 * MAX_PARAMETERS + 1024, post)
