import { randomUUID } from 'node:crypto'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { isObject, parseJson } from '../manifest.ts'
import type { ChatRequest, Job } from '../schemas.ts'
import { embedEach, type Message } from './engine.ts'
import { askJson, askLines, messageIn, vectorIn, type Server } from './http.ts'

const OPTIONS = ['temperature', 'top_p', 'seed', 'frequency_penalty', 'presence_penalty']

/** Runs a job through Ollama's own API. Its OpenAI API cuts long input silently, and has no way to forbid that. */
export async function* runOllama(
  server: Server,
  { model, job, nowMs }: { model: string; job: Job; nowMs: number },
  signal: AbortSignal,
): AsyncIterable<Message> {
  if (job.type === 'embed')
    return yield await embedEach(job.texts, async (input) => {
      const answer = await askJson(server, '/api/embed', { model, input, truncate: false }, signal)
      const vector = vectorIn(server, (answer['embeddings'] as unknown[] | undefined)?.[0])
      return { vector, tokens: Number(answer['prompt_eval_count']) || 0 }
    })
  const isStream = job.request.stream === true
  const object = isStream ? 'chat.completion.chunk' : 'chat.completion'
  const head = { id: `chatcmpl-${randomUUID()}`, object, created: Math.floor(nowMs / 1000), model }
  let calls = 0
  for await (const line of askLines(server, '/api/chat', requestOf(model, job.request), signal)) {
    const answer = messageIn(server, line)
    const { content = '', tool_calls: called } = isObject(answer['message']) ? answer['message'] : ({} as Message)
    const tools = listOf(called).map((call) => toolCallOf(call, calls++))
    const message = { role: 'assistant', content, ...(tools.length > 0 && { tool_calls: tools }) }
    const isDone = answer['done'] === true
    const reason = calls > 0 ? 'tool_calls' : (answer['done_reason'] ?? 'stop')
    const choice = { index: 0, [isStream ? 'delta' : 'message']: message, finish_reason: isDone ? reason : null }
    const [asked, made] = [Number(answer['prompt_eval_count']) || 0, Number(answer['eval_count']) || 0]
    const usage = { prompt_tokens: asked, completion_tokens: made, total_tokens: asked + made }
    yield { ...head, choices: [choice], ...(isDone && { usage }) }
    if (isDone) return
  }
  throw new CodedError('E_ENGINE', `${server.name} broke off its answer`)
}

function requestOf(model: string, request: ChatRequest): object {
  const { stop, tools, response_format: wanted } = request
  const options = {
    ...Object.fromEntries(OPTIONS.map((name) => [name, request[name] ?? undefined])),
    num_predict: request['max_completion_tokens'] ?? request['max_tokens'] ?? undefined,
    stop: typeof stop === 'string' ? [stop] : (stop ?? undefined),
  }
  const { type, json_schema: described } = isObject(wanted) ? wanted : ({} as Message)
  const format = isObject(described) ? described['schema'] : type === 'json_object' ? 'json' : undefined
  const messages = request.messages.map(messageOf)
  return { model, messages, tools, format, options, stream: request.stream === true, truncate: false, shift: false }
}

function messageOf({ role, content, tool_calls: calls }: Message): Message {
  const parts = typeof content === 'string' ? [{ text: content }] : listOf(content)
  if (parts.some(({ text }) => typeof text !== 'string'))
    throw new CodedError('E_MODEL_INPUT', 'messages to an Ollama server can hold only text')
  const called = listOf(calls).map((call) => {
    const { name, arguments: given } = functionOf(call)
    return { function: { name, arguments: parseJson(String(given)) ?? {} } }
  })
  const text = parts.map((part) => part['text']).join('\n')
  return {
    role: role === 'developer' ? 'system' : role,
    content: text,
    ...(called.length > 0 && { tool_calls: called }),
  }
}

function toolCallOf(call: Message, index: number): Message {
  const { name, arguments: given = {} } = functionOf(call)
  return { index, id: `call_${randomUUID()}`, type: 'function', function: { name, arguments: JSON.stringify(given) } }
}

const functionOf = (call: Message): Message => (isObject(call['function']) ? call['function'] : {})
const listOf = (value: unknown): Message[] => (Array.isArray(value) ? value.filter(isObject) : [])
