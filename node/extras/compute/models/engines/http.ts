import type { IncomingMessage } from 'node:http'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { isObject } from '../../../../../protocols/shared/is-object.ts'
import { sendRequest } from '../../../../base/http/outgoing.ts'
import { parseJson } from '../manifest.ts'
import type { Job } from '../schemas.ts'
import { embedEach, tooLong, type Embedding, type Message } from './engine.ts'

const MAX_MESSAGE_CHARS = 16 * 1_048_576
const TOO_LONG = /context (size|length|window)|too (large|long)|larger than the max/i

/** An engine's HTTP server. */
export interface Server {
  /** Its name in messages. */
  name: string
  url: string
  socketPath?: string
  key?: string
}

/** Runs a job on a server with OpenAI's API. */
export async function* runOpenAi(server: Server, model: string, job: Job, signal: AbortSignal): AsyncIterable<Message> {
  if (job.type === 'embed') return yield await embedEach(job.texts, (text) => embed(server, model, text, signal))
  if (job.type === 'speak') throw cannotSpeak(server)
  const [path, request] = ['/v1/chat/completions', { ...job.request, model }]
  if (request.stream !== true) return yield await askJson(server, path, request, signal)
  for await (const line of askLines(server, path, request, signal)) {
    const data = /^(?:data|error): ?(.*)$/s.exec(line)?.[1]?.trim()
    if (data === '[DONE]') return
    if (data !== undefined) yield messageIn(server, data)
  }
  throw new CodedError('E_ENGINE', `${server.name} interrupted its answer`)
}

export function cannotSpeak({ name }: Server): CodedError {
  return new CodedError('E_MODEL_INPUT', `the models of ${name} cannot speak`, { hint: 'name a Piper voice' })
}

async function embed(server: Server, model: string, input: string, signal: AbortSignal): Promise<Embedding> {
  const { data, usage } = await askJson(server, '/v1/embeddings', { model, input, encoding_format: 'float' }, signal)
  const vector = vectorIn(server, (data as Message[] | undefined)?.[0]?.['embedding'])
  return { vector, tokens: Number((usage as Message | undefined)?.['prompt_tokens']) || 0 }
}

export function vectorIn({ name }: Server, vector: unknown): number[] {
  if (Array.isArray(vector) && vector.length > 0 && vector.every(Number.isFinite)) return vector as number[]
  throw new CodedError('E_ENGINE', `${name} answered without a valid vector`)
}

/** Sends a POST, or a GET if there is no body. */
export async function askJson(
  server: Server,
  path: string,
  body: object | undefined,
  signal: AbortSignal,
): Promise<Message> {
  return messageIn(server, await textOf(server, await send(server, path, body, signal), signal))
}

export async function* askLines(
  server: Server,
  path: string,
  body: object,
  signal: AbortSignal,
): AsyncIterable<string> {
  let rest = ''
  for await (const piece of piecesOf(server, await send(server, path, body, signal), signal)) {
    const lines = (rest + piece).split('\n')
    rest = lines.pop()!
    if (rest.length > MAX_MESSAGE_CHARS) throw new CodedError('E_ENGINE', `${server.name} sent an endless line`)
    yield* lines.filter((line) => line.trim() !== '')
  }
  if (rest.trim() !== '') yield rest
}

/** @throws {CodedError} the error that the message reports */
export function messageIn(server: Server, text: string): Message {
  const message = parseJson(text)
  if (message === undefined) throw new CodedError('E_ENGINE', `the answer of ${server.name} is not JSON`)
  if (message['error'] !== undefined) throw refusal(server, 500, text)
  return message
}

async function send(
  server: Server,
  path: string,
  body: object | undefined,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const { name, url, socketPath, key } = server
  const headers = { 'content-type': 'application/json', ...(key !== undefined && { authorization: `Bearer ${key}` }) }
  const options = { method: body === undefined ? 'GET' : 'POST', headers, signal, socketPath, agent: false }
  const address = new URL(url.replace(/(\/v1)?\/*$/, '') + path)
  const response = await sendRequest(address, { ...options, body: body && JSON.stringify(body) }).catch(
    (error: unknown) => {
      throw signal.aborted ? signal.reason : new CodedError('E_ENGINE', `${name} does not answer (${codeOf(error)})`)
    },
  )
  if (response.statusCode === 200) return response
  throw refusal(server, response.statusCode ?? 500, await textOf(server, response, signal))
}

async function* piecesOf({ name }: Server, response: IncomingMessage, signal: AbortSignal): AsyncIterable<string> {
  try {
    yield* response.setEncoding('utf8') as AsyncIterable<string>
  } catch (cause) {
    signal.throwIfAborted()
    throw new CodedError('E_ENGINE', `${name} interrupted its answer`, { cause })
  }
}

async function textOf(server: Server, response: IncomingMessage, signal: AbortSignal): Promise<string> {
  let text = ''
  for await (const piece of piecesOf(server, response, signal))
    if ((text += piece).length > MAX_MESSAGE_CHARS) throw new CodedError('E_ENGINE', `${server.name} sent too much`)
  return text
}

function refusal({ name }: Server, status: number, text: string): CodedError {
  const error = parseJson(text)?.['error']
  const stated = isObject(error) ? error['message'] : error
  const message = (typeof stated === 'string' ? stated : `the status is ${status}`).slice(0, 500)
  // oxlint-disable-next-line kairos/no-english-match -- the text is from the engine
  if (TOO_LONG.test(message)) return tooLong(message.replace(/[.,] (try increasing it|increase the physical).*/, ''))
  // llama-server reports a request that it cannot parse as an error of its own.
  const isInput =
    // oxlint-disable-next-line kairos/no-english-match -- the text is from the engine
    [400, 422].includes(status) || /json\.exception|Jinja|not supported|Failed to parse (messages|tools)/i.test(message)
  if (isInput) return new CodedError('E_MODEL_INPUT', `${name} refuses the request: ${message}`)
  return new CodedError(status === 429 ? 'E_MODEL_BUSY' : 'E_ENGINE', `${name} failed: ${message}`)
}
