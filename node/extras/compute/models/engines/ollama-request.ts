import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { isObject } from '../../../../../protocols/shared/is-object.ts'
import { parseJson } from '../manifest.ts'
import type { ChatRequest } from '../schemas.ts'
import type { Message } from './engine.ts'
import { checkFields, unsupported } from './fields.ts'

const WHO = 'an Ollama server'
/** Ollama's options, each with the fields of a request that can set it. */
const OPTIONS: Record<string, string[]> = {
  ...Object.fromEntries(
    'temperature top_p top_k min_p typical_p seed frequency_penalty presence_penalty'
      .split(' ')
      .map((name) => [name, [name]]),
  ),
  num_predict: ['max_completion_tokens', 'max_tokens'],
  repeat_penalty: ['repeat_penalty', 'repetition_penalty'],
  repeat_last_n: ['repeat_last_n', 'repetition_context_size'],
}
const FIELDS = [
  ...Object.values(OPTIONS).flat(),
  ...'model messages stream stream_options stop tools tool_choice response_format'.split(' '),
  ...'logprobs top_logprobs reasoning_effort reasoning think'.split(' '),
]

/** Translates a request of OpenAI's API for `/api/chat`. @throws {CodedError} E_MODEL_INPUT */
export function requestOf(model: string, request: ChatRequest): object {
  const tools = toolsOf(request)
  // Without tools, there are no calls that could be parallel.
  checkFields(WHO, request, tools === undefined ? [...FIELDS, 'parallel_tool_calls'] : FIELDS)
  const given = (...fields: string[]): unknown =>
    fields.map((field) => request[field] ?? undefined).find((value) => value !== undefined)
  const stop = given('stop')
  const options = {
    ...Object.fromEntries(Object.entries(OPTIONS).map(([name, fields]) => [name, given(...fields)])),
    stop: typeof stop === 'string' ? [stop] : stop,
  }
  const calls = request.messages.flatMap((message) => listOf(message['tool_calls']))
  const toolNames = new Map(calls.map((call) => [call['id'], functionOf(call)['name']]))
  return {
    model,
    messages: request.messages.map((message) => messageOf(message, toolNames)),
    tools,
    format: formatOf(given('response_format')),
    think: given('think') ?? thinkOf(request),
    logprobs: given('logprobs'),
    top_logprobs: given('top_logprobs'),
    options,
    stream: request.stream === true,
    truncate: false,
    shift: false,
  }
}

function toolsOf({ tools, tool_choice: choice }: ChatRequest): unknown {
  if (choice === 'none') return undefined
  if ((choice ?? 'auto') !== 'auto') throw unsupported(WHO, 'a tool_choice that forces a call', 'use auto or none')
  return Array.isArray(tools) && tools.length === 0 ? undefined : (tools ?? undefined)
}

function formatOf(wanted: unknown): unknown {
  const { type, json_schema: described, schema: bare } = isObject(wanted) ? wanted : ({} as Message)
  if (wanted === undefined || type === 'text') return undefined
  const schema = (isObject(described) ? described['schema'] : bare) ?? (type === 'json_object' ? 'json' : undefined)
  if (schema !== undefined) return schema
  throw unsupported(WHO, 'this response_format', 'use the type text, json_object, or json_schema with a schema')
}

function thinkOf({ reasoning, reasoning_effort: flat }: ChatRequest): unknown {
  const nested = reasoning ?? {}
  if (!isObject(nested) || Object.keys(nested).some((field) => field !== 'effort'))
    throw unsupported(WHO, 'this form of reasoning', 'use reasoning_effort')
  const effort = flat ?? nested['effort'] ?? undefined
  if (effort === 'none') return false
  if (effort === undefined || effort === 'low' || effort === 'medium' || effort === 'high') return effort
  throw unsupported(WHO, `the reasoning_effort ${JSON.stringify(effort)}`, 'use none, low, medium or high')
}

function messageOf(message: Message, toolNames: ReadonlyMap<unknown, unknown>): Message {
  const { role, content, name, tool_calls: calls, tool_call_id: callId } = message
  const parts: unknown[] = typeof content === 'string' ? [{ text: content }] : [content ?? []].flat()
  const texts = parts.map((part) => (isObject(part) ? part['text'] : undefined))
  if (texts.some((text) => typeof text !== 'string') || [message['images'] ?? message['audio'] ?? []].flat().length > 0)
    throw new CodedError('E_MODEL_INPUT', 'messages to an Ollama server can hold only text')
  const called = listOf(calls).map(callOf)
  return {
    role: role === 'developer' ? 'system' : role,
    content: texts.join('\n'),
    name: name ?? undefined,
    thinking: message['reasoning'] ?? message['reasoning_content'] ?? undefined,
    ...(called.length > 0 && { tool_calls: called }),
    ...(role === 'tool' && { tool_call_id: callId, tool_name: toolNames.get(callId) ?? name }),
  }
}

function callOf(call: Message): Message {
  const { name, arguments: given } = functionOf(call)
  const parsed = typeof given === 'string' ? parseJson(given || '{}') : (given ?? {})
  if (isObject(parsed)) return { id: call['id'], function: { name, arguments: parsed } }
  throw unsupported(WHO, 'tool_calls whose arguments are not a JSON object', 'correct the arguments')
}

export const functionOf = (call: Message): Message => (isObject(call['function']) ? call['function'] : {})
export const listOf = (value: unknown): Message[] => (Array.isArray(value) ? value.filter(isObject) : [])
