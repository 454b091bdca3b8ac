import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import { isObject } from '../../../../../protocols/shared/is-object.ts'
import type { ModelsConfig } from '../config.ts'
import { askedModel, type Job, type MemberState } from '../schemas.ts'
import type { Message } from './engine.ts'
import { checkFields } from './fields.ts'
import { askJson, runOpenAi, type Server } from './http.ts'
import { runOllama } from './ollama.ts'

const LIST_TIMEOUT_MS = 1500
const LIST_KEPT_MS = 5000
const MAX_MODELS = 512
/** OpenAI's fields, and those for sampling. An MLX server has others that name files and models to load. */
const CHAT_FIELDS = [
  'frequency_penalty logit_bias logprobs max_completion_tokens max_tokens n parallel_tool_calls presence_penalty',
  'reasoning_effort response_format seed stop stream stream_options temperature tool_choice tools top_logprobs top_p user',
  'frequency_context_size min_p presence_context_size repetition_context_size repetition_penalty top_k',
  'xtc_probability xtc_threshold',
].flatMap((line) => line.split(' '))

/** The Ollama and MLX servers that this node's configuration names. Their models have no CID, so nothing verifies them. */
export class Servers {
  /** Says why a server did not answer the last time, by its name. */
  readonly problems = new Map<string, string>()
  readonly all: readonly Server[]
  readonly #now: () => number
  #listed: { models: Promise<MemberState['served']>; at: number } | undefined

  constructor({ ollama_url: Ollama, mlx_url: MLX }: ModelsConfig, now: () => number) {
    this.all = Object.entries({ Ollama, MLX }).flatMap(([name, url]) => (url === undefined ? [] : [{ name, url }]))
    this.#now = now
  }

  models(): Promise<MemberState['served']> {
    if (this.#listed === undefined || performance.now() - this.#listed.at > LIST_KEPT_MS) {
      const models = Promise.all(this.all.map((server) => this.#list(server))).then((lists) => lists.flat())
      this.#listed = { models, at: performance.now() }
    }
    return this.#listed.models
  }

  async *run(name: string, job: Job, signal: AbortSignal): AsyncIterable<Message> {
    const served = (await this.models()).find((one) => isCalled(one.name, name))
    const server = this.all.find((one) => one.name === served?.server)
    if (server === undefined) throw new CodedError('E_NO_MODEL', `no configured server has ${name}`)
    if (server.name === 'Ollama') yield* runOllama(server, { model: name, job, nowMs: this.#now() }, signal)
    else yield* runOpenAi(server, name, withKnownFields(job), signal)
  }

  async #list(server: Server): Promise<MemberState['served']> {
    try {
      const { data } = await askJson(server, '/v1/models', undefined, AbortSignal.timeout(LIST_TIMEOUT_MS))
      this.problems.delete(server.name)
      const names = (Array.isArray(data) ? data : [])
        .filter(isObject)
        .flatMap(({ id }) => askedModel.safeParse(id).data ?? [])
      return names.slice(0, MAX_MODELS).map((name) => ({ name, server: server.name }))
    } catch (error) {
      this.problems.set(server.name, messageOf(error))
      return []
    }
  }
}

function withKnownFields(job: Job): Job {
  if (job.type !== 'chat') return job
  const { model, messages } = job.request
  // A part with an image or a sound can name a file or a URL, which the server would read.
  const isText = (part: unknown): boolean => isObject(part) && part['type'] === 'text'
  if (messages.some(({ content }) => content && typeof content === 'object' && ![content].flat().every(isText)))
    throw new CodedError('E_MODEL_INPUT', 'messages to an MLX server can hold only text')
  checkFields('an MLX server', job.request, ['model', 'messages', ...CHAT_FIELDS])
  const known = Object.entries(job.request).filter(([field]) => CHAT_FIELDS.includes(field))
  return { type: 'chat', request: { ...Object.fromEntries(known), model, messages } }
}

/** Ollama's users leave out the tag `latest`. */
export function isCalled(served: string, asked: string): boolean {
  return served === asked || served === `${asked}:latest`
}
