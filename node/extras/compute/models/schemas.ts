import { z } from 'zod'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { manifestSchema } from './manifest.ts'

export const MAX_INPUTS = 2048
/** The task of a voice, as Hugging Face calls it. */
export const SPEECH_TASK = 'text-to-speech'
export const PULL_VOICE = kairos('model pull rhasspy/piper-voices --file en_US-ljspeech-medium --name voice', '')
export const EFFORTS = ['none', 'low', 'medium', 'high'] as const
const count = z.int().min(0)

export const modelName = z
  .string()
  .regex(
    /^[a-z0-9][a-z0-9._-]{0,63}$/,
    'must be 1 to 64 of a–z, 0–9, ".", "_" and "-", and begin with a letter or digit',
  )
/** The models of a configured server have names such as `llama3.2:1b`. */
export const askedModel = z.string().min(1).max(256).describe('The name of the model')

/** Derives a name from a repository or a file, such as `all-minilm-l6-v2`. */
export function nameFrom(source: string): string {
  const last = source.split('/').at(-1)!.toLowerCase()
  const name = last.replace(/\.(gguf|onnx|safetensors)$/, '').replace(/[^a-z0-9._-]+/g, '-')
  const valid = modelName.safeParse(name.replace(/^[._-]+/, '').slice(0, 64)).data
  if (valid !== undefined) return valid
  throw new CodedError('E_INVALID_INPUT', `no name can be derived from ${source}`, { hint: 'give one with --name' })
}

const cid = z.string().nullable().describe('Null for the model of a configured server, which is unverified')

export const modelRow = z
  .object({
    name: z.string().max(256),
    cid,
    format: z.string().max(256).nullable().describe('Null while no member that holds the model can be reached'),
    task: z.string().max(256).nullable(),
    quantisation: z.string().max(256).nullable(),
    size: count.nullable(),
    time: z.string().max(32).nullable().describe('When this version was added'),
  })
  .meta({ id: 'ModelRow' })
export type ModelRow = z.output<typeof modelRow>

export const modelDocument = z
  .object({
    name: z.string(),
    cid: z.string(),
    manifest: manifestSchema,
    keep: count.describe('How many earlier versions stay pinned'),
    holders: z.array(z.string()).describe('The members to which the pin is allocated'),
  })
  .meta({ id: 'ModelDocument' })
export type ModelDocument = z.output<typeof modelDocument>

const progress = z.object({
  type: z.literal('progress'),
  file: z.string(),
  doneBytes: count,
  totalBytes: count,
  resumedBytes: count.describe('The part that an earlier pull had downloaded'),
  waitMs: count.exactOptional().describe('Present during a pause that the hub has asked for, and gives its length'),
})
export type PullProgress = z.output<typeof progress>

export const addedModel = z
  .object({
    type: z.literal('model'),
    name: z.string(),
    cid: z.string(),
    manifest: manifestSchema,
    previous: z.string().nullable().describe('The CID that the name had before'),
    unverified: z.array(z.string()).exactOptional().describe('The files for which the hub gave no hash'),
    resumedBytes: count.exactOptional(),
  })
  .meta({ id: 'AddedModel' })
export type AddedModel = z.output<typeof addedModel>
export const pullRow = z.discriminatedUnion('type', [progress, addedModel]).meta({ id: 'ModelPullRow' })

export const historyDocument = z
  .object({
    name: z.string(),
    versions: z
      .array(
        modelRow.pick({ quantisation: true, size: true }).extend({
          cid: z.string(),
          time: z.string(),
          by: z.string(),
          isPinned: z.boolean(),
          revision: z.string().nullable(),
          parent: z.string().nullable(),
        }),
      )
      .describe('The newest first'),
  })
  .meta({ id: 'ModelHistory' })
export type HistoryDocument = z.output<typeof historyDocument>

const loadedModel = z.object({
  name: z.string().max(256),
  cid: z.string().max(128),
  state: z.enum(['loading', 'loaded', 'failing']),
  bytes: count,
  running: count,
  waiting: count,
  pid: count.nullable().describe('The process id of the engine'),
})
export type LoadedModel = z.output<typeof loadedModel>

/** What a member reports about itself. */
export const memberState = z.object({
  formats: z.array(z.string().max(32)).max(8).describe('The formats for which the member has an engine'),
  freeBytes: count.describe('What is left of models.memory_bytes'),
  loaded: z.array(loadedModel).max(256),
  served: z.array(z.object({ name: askedModel, server: z.string().max(32) })).max(1024),
})
export type MemberState = z.output<typeof memberState>

export const psDocument = z
  .object({
    members: z.array(memberState.extend({ node: z.string().max(128) })),
    silent: z.array(z.string().max(128)).describe('The members that did not answer'),
  })
  .meta({ id: 'ModelProcesses' })
export type PsDocument = z.output<typeof psDocument>

export const origin = z.object({ node: z.string().max(128).describe('The member that ran the model'), cid })
export type Origin = z.output<typeof origin>

export const texts = z
  .union([z.string().min(1), z.array(z.string().min(1)).min(1).max(MAX_INPUTS)], {
    error: `must be a text or a list of 1 to ${MAX_INPUTS} texts, none of them empty; lists of tokens are not accepted`,
  })
  .describe('A text, or a list of texts')

export const messages = z
  .array(z.looseObject({ role: z.string().min(1).max(32), content: z.unknown().optional() }))
  .min(1)

/** Other fields of OpenAI's API, such as `temperature` and `tools`, are passed on to the engine or refused. */
export const chatRequest = z.looseObject({ model: askedModel, messages, stream: z.boolean().nullish() })
export type ChatRequest = z.output<typeof chatRequest>

export const speechText = z.string().min(1).max(4096, 'must have at most 4096 characters; split a longer text')
export const speaker = z.string().max(256)
export const speed = z.number().min(0.25).max(4)

/** What an engine is asked to do. */
export const job = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('chat'), request: chatRequest }),
  z.strictObject({ type: z.literal('embed'), texts: z.array(z.string().min(1)).min(1).max(MAX_INPUTS) }),
  z.strictObject({ type: z.literal('speak'), text: speechText, speaker: speaker.optional(), speed }),
])
export type Job = z.output<typeof job>

/** The one answer to an `embed` job. Each vector is little-endian float32 in base64. */
export const embedded = z.object({ vectors: z.array(z.string()), tokens: count })

/** One sentence of the answer to a `speak` job. The samples are little-endian int16 in base64. */
export const spoken = z.object({ rate: z.int().min(8000).max(48_000), pcm: z.string() })
