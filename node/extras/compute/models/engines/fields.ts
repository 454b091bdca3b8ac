import { CodedError } from '../../../../../protocols/shared/errors.ts'

/** These fields concern OpenAI's accounts, logs and caches. They cannot change an answer. */
const LABELS =
  'user metadata store safety_identifier prompt_cache_key prompt_cache_retention service_tier prediction'.split(' ')
/** With these values, a field asks for what every engine does anyway. The values are JSON. */
const NEUTRAL = new Map([
  ['n', '1'],
  ['stream', 'false'],
  ['truncate', 'false'],
  ['functions', '[]'],
  ['function_call', '"none"'],
  ['logit_bias', '{}'],
  ['modalities', '["text"]'],
  ['parallel_tool_calls', 'true'],
  ['verbosity', '"medium"'],
])

/**
 * Refuses a request that asks for more than the given fields can express, so that nothing is dropped silently.
 *
 * @param who - the subject of the error's message
 * @throws {CodedError} E_MODEL_INPUT
 */
export function checkFields(who: string, request: object, honoured: readonly string[]): void {
  const others = Object.entries(request).filter(
    ([field, value]) =>
      value !== undefined &&
      value !== null &&
      !honoured.includes(field) &&
      !LABELS.includes(field) &&
      NEUTRAL.get(field) !== JSON.stringify(value),
  )
  if (others.length > 0) throw unsupported(who, others.map(([field]) => field).join(', '))
}

export function unsupported(who: string, what: string, hint = 'leave that out of the request'): CodedError {
  return new CodedError('E_MODEL_INPUT', `${who} does not support ${what.slice(0, 300)}`, { hint })
}
