import { z } from 'zod'
import { defineRoute, EVENTS_TYPE, TAR_TYPE } from '../../../base/http/route.ts'
import { nothing } from '../../../base/http/shapes.ts'
import { shareParam, shareRights } from '../../../mesh/shares/index.ts'
import { PCM_TYPE, WAV_TYPE } from './audio.ts'
import * as schema from './schemas.ts'

const MAX_BODY_BYTES = 4_194_304
const { askedModel, modelName } = schema

const keep = z.int().min(0).max(9).exactOptional().describe('How many earlier versions stay pinned, up to 9')
const task = z.enum(['chat', 'embedding']).exactOptional().describe('What the model is for, if its files do not say so')
const reading = { method: 'GET', policy: 'read', action: 'model.read' } as const
const writing = { method: 'POST', policy: 'admin', action: 'model.write' } as const
/** Inference changes nothing, so the journal does not record it. It takes CPU time, so a read-only page may not ask for it. */
const using = {
  method: 'POST',
  policy: 'admin',
  action: 'model.use',
  isUnnoted: true,
  maxBodyBytes: MAX_BODY_BYTES,
} as const
const byName = ({ name }: { name: string }): string[] => [name]
const byModel = ({ model }: { model: string }): string[] => [model]

export const listModels = defineRoute({
  ...reading,
  path: '/api/v1/models/ls',
  resources: () => [],
  summary: 'Lists the models of the cell, and those of the servers that its members have configured.',
  params: nothing,
  answers: { document: z.object({ models: z.array(schema.modelRow) }) },
})

export const showModel = defineRoute({
  ...reading,
  path: '/api/v1/models/show',
  resources: byName,
  summary: 'Describes the current version of a model.',
  params: z.strictObject({ name: askedModel }),
  answers: { document: schema.modelDocument },
})

export const showModelHistory = defineRoute({
  ...reading,
  path: '/api/v1/models/history',
  resources: byName,
  summary: 'Lists the last ten versions of a model.',
  params: z.strictObject({ name: askedModel }),
  answers: { document: schema.historyDocument },
})

export const listLoadedModels = defineRoute({
  ...reading,
  path: '/api/v1/models/ps',
  resources: () => [],
  summary: 'Reports the engines, loaded models and queues of every member.',
  params: nothing,
  answers: { document: schema.psDocument },
})

export const pullModel = defineRoute({
  ...writing,
  path: '/api/v1/models/pull',
  resources: (params) => [params.name ?? schema.nameFrom(params.source), ...shareRights(params)],
  subject: ['source', 'name'],
  summary: 'Downloads a model from Hugging Face. The same call continues a download that was interrupted.',
  params: z.strictObject({
    source: z
      .string()
      .regex(/^(\w[\w.-]{0,95}\/)?\w[\w.-]{0,95}$/, 'must be OWNER/MODEL, or a folder that exists')
      .describe('The repository, as OWNER/MODEL'),
    name: modelName.exactOptional().describe('The name in the cell'),
    revision: z
      .string()
      .regex(/^\w[^\s]{0,199}$/)
      .default('main')
      .describe('A branch, tag or commit'),
    file: z
      .string()
      .min(1)
      .max(255)
      .exactOptional()
      .describe('The variant: its file, or a part of the name such as Q8_0'),
    task,
    keep,
    share: shareParam,
    confirm: z.boolean().exactOptional().describe('Pull a gated or private model although it will be shared'),
    endpoint: z.string().max(1024).exactOptional().describe('Another hub. Only the owner of the node may give one.'),
    token: z.string().max(1024).exactOptional().describe('A token for the hub'),
  }),
  answers: { rows: schema.pullRow },
})

export const addModel = defineRoute({
  ...writing,
  path: '/api/v1/models/add',
  resources: (params) => [params.name, ...shareRights(params)],
  subject: ['name'],
  summary: 'Adds the files of a tar archive as a model, or as its next version.',
  params: z.strictObject({
    name: modelName,
    bytes: z.int().min(0).exactOptional().describe('The size of all files, so that the quota is checked first'),
    task,
    keep,
    share: shareParam,
  }),
  accepts: [TAR_TYPE],
  answers: { rows: schema.addedModel },
})

export const quantizeModel = defineRoute({
  ...writing,
  path: '/api/v1/models/quantize',
  resources: ({ model, name }) => [name ?? model, { action: 'model.read', resource: model }],
  subject: ['model', 'type'],
  summary: 'Makes a smaller version of a GGUF model with llama-quantize.',
  params: z.strictObject({
    model: askedModel,
    type: z
      .string()
      .regex(/^[A-Za-z]\w{1,15}$/, 'must be a type such as Q8_0')
      .describe('Such as Q8_0 or Q4_K_M'),
    name: modelName.exactOptional().describe('Store the result under this name instead of as the next version'),
    keep,
  }),
  answers: { rows: schema.pullRow },
})

export const removeModel = defineRoute({
  ...writing,
  path: '/api/v1/models/rm',
  resources: byName,
  summary: 'Removes a model and unpins its versions.',
  params: z.strictObject({ name: askedModel }),
  answers: { document: z.object({ name: z.string(), cid: z.string() }) },
})

const prompt = z
  .strictObject({
    model: askedModel,
    prompt: z.string().min(1).exactOptional().describe('The user’s message; it follows `messages`'),
    messages: schema.messages.exactOptional().describe('A conversation, as in OpenAI’s API'),
    system: z.string().min(1).exactOptional().describe('The system message'),
    maxTokens: z.int().min(1).exactOptional().describe('The maximum number of tokens to generate'),
    temperature: z.number().min(0).max(2).exactOptional(),
    reasoningEffort: z
      .enum(schema.EFFORTS)
      .exactOptional()
      .describe('How long a thinking model thinks before it answers'),
  })
  .refine((params) => (params.prompt ?? params.messages) !== undefined, { path: ['prompt'], error: 'is missing' })
const answer = schema.origin.extend({
  text: z.string(),
  reasoning: z.string().exactOptional().describe('The thoughts of a thinking model, which count towards maxTokens'),
  finishReason: z
    .string()
    .nullable()
    .describe('`length` if the answer ended at maxTokens or at the end of the context'),
})

export const chatWithModel = defineRoute({
  ...using,
  path: '/api/v1/models/chat',
  resources: byModel,
  summary: 'Asks a language model, and returns its whole answer.',
  params: prompt,
  answers: { document: answer },
})

export const runModel = defineRoute({
  ...using,
  path: '/api/v1/models/run',
  resources: byModel,
  summary: 'Asks a language model, and streams the pieces of its answer.',
  params: prompt,
  answers: { rows: answer },
})

export const embedWithModel = defineRoute({
  ...using,
  path: '/api/v1/models/embed',
  resources: byModel,
  summary: 'Computes a vector of length one for each text.',
  params: z.strictObject({ model: askedModel, input: schema.texts }),
  answers: { document: schema.origin.extend({ vectors: z.array(z.array(z.number())), tokens: z.int() }) },
})

export const speakWithModel = defineRoute({
  ...using,
  path: '/api/v1/models/speak',
  resources: byModel,
  summary: 'Speaks a text with a Piper voice, and returns a WAV file.',
  params: z.strictObject({
    model: askedModel,
    text: schema.speechText,
    speaker: schema.speaker.exactOptional().describe('The speaker, for a voice that has several'),
    speed: schema.speed.default(1),
  }),
  answers: { bytes: [WAV_TYPE] },
})

const openAiDocument = z.looseObject({ object: z.string() })

export const listOpenAiModels = defineRoute({
  ...reading,
  action: 'model.use',
  path: '/v1/models',
  resources: () => [],
  summary: 'Lists the models that the caller may use, as in OpenAI’s API.',
  params: nothing,
  answers: { document: openAiDocument },
})

export const showOpenAiModel = defineRoute({
  ...reading,
  action: 'model.use',
  path: '/v1/models/{model}',
  resources: byModel,
  summary: 'Describes one model, as in OpenAI’s API.',
  params: z.strictObject({ model: askedModel }),
  answers: { document: openAiDocument },
})

export const createEmbeddings = defineRoute({
  ...using,
  path: '/v1/embeddings',
  resources: byModel,
  summary: 'Computes embeddings, as in OpenAI’s API.',
  params: z.looseObject({
    model: askedModel,
    input: schema.texts,
    encoding_format: z.enum(['float', 'base64']).nullish(),
    dimensions: z.int().min(1).nullish(),
  }),
  answers: { document: openAiDocument },
})

export const createChatCompletion = defineRoute({
  ...using,
  path: '/v1/chat/completions',
  resources: byModel,
  summary: 'Continues a conversation, as in OpenAI’s API. With `stream`, the answer is server-sent events.',
  params: schema.chatRequest,
  answers: { document: openAiDocument, bytes: [EVENTS_TYPE] },
})

export const createSpeech = defineRoute({
  ...using,
  path: '/v1/audio/speech',
  resources: byModel,
  summary: 'Speaks a text with a Piper voice, as in OpenAI’s API.',
  params: z.looseObject({
    model: askedModel,
    input: schema.speechText,
    voice: schema.speaker.nullish().describe('The speaker, for a model that has several'),
    response_format: z.enum(['wav', 'pcm'], 'must be wav or pcm, because the node has no encoder').nullish(),
    speed: schema.speed.nullish(),
    stream_format: z.literal('audio').nullish(),
  }),
  answers: { bytes: [WAV_TYPE, PCM_TYPE] },
})
