import { randomUUID } from 'node:crypto'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { isObject } from '../../../../../protocols/shared/is-object.ts'
import type { Job } from '../schemas.ts'
import { embedEach, type Message } from './engine.ts'
import { unsupported } from './fields.ts'
import { askJson, askLines, cannotSpeak, messageIn, vectorIn, type Server } from './http.ts'
import { functionOf, listOf, requestOf } from './ollama-request.ts'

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
  if (job.type === 'speak') throw cannotSpeak(server)
  const isStream = job.request.stream === true
  const object = isStream ? 'chat.completion.chunk' : 'chat.completion'
  const head = { id: `chatcmpl-${randomUUID()}`, object, created: Math.floor(nowMs / 1000), model }
  let calls = 0
  let lacksLogprobs = job.request['logprobs'] === true
  for await (const line of askLines(server, '/api/chat', requestOf(model, job.request), signal)) {
    const answer = messageIn(server, line)
    const {
      content = '',
      thinking,
      tool_calls: called,
    } = isObject(answer['message']) ? answer['message'] : ({} as Message)
    const tools = listOf(called).map((call) => toolCallOf(call, calls++))
    // Ollama's clients read the first of these fields, and those of llama-server read the second.
    const thoughts = Boolean(thinking) && { reasoning: thinking, reasoning_content: thinking }
    const message = { role: 'assistant', content, ...thoughts, ...(tools.length > 0 && { tool_calls: tools }) }
    const isDone = answer['done'] === true
    const logprobs = Array.isArray(answer['logprobs']) && { logprobs: { content: answer['logprobs'] } }
    lacksLogprobs &&= logprobs === false && calls === 0
    if (isDone && lacksLogprobs) throw unsupported('this Ollama server', 'logprobs', 'update Ollama, or leave that out')
    const reason = calls > 0 ? 'tool_calls' : (answer['done_reason'] ?? 'stop')
    const choice = { index: 0, [isStream ? 'delta' : 'message']: message, finish_reason: isDone ? reason : null }
    const [asked, made] = [Number(answer['prompt_eval_count']) || 0, Number(answer['eval_count']) || 0]
    const usage = { prompt_tokens: asked, completion_tokens: made, total_tokens: asked + made }
    yield { ...head, choices: [{ ...choice, ...logprobs }], ...(isDone && { usage }) }
    if (isDone) return
  }
  throw new CodedError('E_ENGINE', `${server.name} interrupted its answer`)
}

function toolCallOf(call: Message, index: number): Message {
  const { name, arguments: given = {} } = functionOf(call)
  return { index, id: `call_${randomUUID()}`, type: 'function', function: { name, arguments: JSON.stringify(given) } }
}
