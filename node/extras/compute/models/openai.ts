import { Readable } from 'node:stream'
import { z } from 'zod'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { errorBody, kindOf } from '../../../base/host/errors.ts'
import { bytes, eventStream, failure, json } from '../../../base/http/answer.ts'
import { Reply } from '../../../base/http/reply.ts'
import { mayAccess, whileAllowed } from '../../../base/http/rights.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { PCM_RATE, PCM_TYPE, resampled, WAV_TYPE, wavOf } from './audio.ts'
import type { Message } from './engines/engine.ts'
import { checkFields } from './engines/fields.ts'
import { embed, type Inference } from './inference.ts'
import { askOnce } from './messages.ts'
import { noModel } from './registry.ts'
import * as route from './routes.ts'
import type { ModelRow, Origin } from './schemas.ts'
import { speak } from './speech.ts'

/** The codes on which OpenAI's clients branch. */
const CODES: Record<string, string> = {
  E_NO_MODEL: 'model_not_found',
  E_MODEL_CONTEXT: 'context_length_exceeded',
  E_MODEL_BUSY: 'rate_limit_exceeded',
  E_UNAUTHORIZED: 'invalid_api_key',
}

/** The routes that imitate OpenAI's API. */
export function openAiHandlers(inference: Inference): Handler[] {
  return [
    serve(route.listOpenAiModels, async ({ caller, signal }) => {
      const visible = (await inference.list(signal)).filter(({ name }) => mayAccess(caller, 'model.use', name))
      return { object: 'list', data: visible.map(modelOf) }
    }),
    serve(route.showOpenAiModel, async ({ params: { model }, signal }) => {
      const row = (await inference.list(signal)).find(({ name }) => name === model)
      if (row === undefined) throw noModel(model)
      return modelOf(row)
    }),
    serve(
      route.createEmbeddings,
      async ({ params: { model, input, encoding_format: encoding, dimensions, ...others }, signal }) => {
        checkFields('a request for embeddings', others, [])
        const { origin, vectors, tokens } = await embed(inference, model, [input].flat(), signal)
        const { length } = vectors[0]!
        if ((dimensions ?? length) !== length)
          throw new CodedError(
            'E_MODEL_INPUT',
            `the vectors of ${model} have ${length} dimensions, and cannot be shortened`,
          )
        const data = vectors.map((vector, index) => {
          const embedding = encoding === 'base64' ? Buffer.from(vector.buffer).toString('base64') : [...vector]
          return { object: 'embedding', index, embedding }
        })
        return from(
          origin,
          json({ object: 'list', data, model, usage: { prompt_tokens: tokens, total_tokens: tokens } }),
        )
      },
    ),
    serve(route.createChatCompletion, async (call) => {
      const { params: request, signal } = call
      const { origin, messages } = await inference.run(request.model, { type: 'chat', request }, signal)
      if (request.stream === true) return from(origin, eventStream(call, events(call, request.model, messages)))
      return from(origin, json({ ...(await askOnce(messages, z.looseObject({}))), model: request.model }))
    }),
    speechHandler(inference),
  ].map((handler) => ({ ...handler, formatError }))
}

function speechHandler(inference: Inference): Handler {
  return serve(route.createSpeech, async (call) => {
    const { model, input: text, voice, response_format: format, speed, ...others } = call.params
    checkFields('a voice', others, ['stream_format'])
    const job = { type: 'speak', text, speaker: voice ?? undefined, speed: speed ?? 1 } as const
    const { origin, ...sound } = await speak(inference, model, job, call.signal)
    const [body, type] = format === 'pcm' ? [resampled(sound, PCM_RATE), PCM_TYPE] : [wavOf(sound), WAV_TYPE]
    return from(origin, await bytes(call, Readable.from([body]), type))
  })
}

function modelOf({ name, cid, time }: ModelRow) {
  const created = Math.floor(Date.parse(time ?? '') / 1000) || 0
  return { id: name, object: 'model', created, owned_by: 'kairos', cid, verified: cid !== null }
}

/** Names the member and the version in the headers. */
function from({ node, cid }: Origin, { status, headers, body }: Reply): Reply {
  const named = { 'x-kairos-node': encodeURIComponent(node), 'x-kairos-cid': encodeURIComponent(cid ?? 'unverified') }
  return new Reply(status, { ...headers, ...named }, body)
}

/** A stream that fails ends with an error event and without `[DONE]`, and OpenAI's clients then throw. */
async function* events(call: Call, model: string, messages: AsyncIterable<Message>): AsyncIterable<string> {
  try {
    for await (const message of whileAllowed(call, messages)) yield `data: ${JSON.stringify({ ...message, model })}\n\n`
    yield 'data: [DONE]\n\n'
  } catch (error) {
    if (call.outgoing === undefined) throw error
    call.brokenOff(error)
    yield `data: ${JSON.stringify(errorOf(error))}\n\n`
  }
}

function errorOf(error: unknown): object {
  const { code, message, hint } = errorBody(error).error
  const { status } = kindOf(error)
  const type = status >= 500 ? 'server_error' : status === 429 ? 'rate_limit_error' : 'invalid_request_error'
  return {
    error: {
      message: hint === undefined ? message : `${message}; ${hint}`,
      type,
      param: null,
      code: CODES[code] ?? code,
    },
  }
}

function formatError(error: unknown): Reply {
  const { status, headers } = failure(error)
  return new Reply(status, headers, `${JSON.stringify(errorOf(error))}\n`)
}
