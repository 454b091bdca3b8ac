import { CodedError } from '../../../../protocols/shared/errors.ts'

const MAX_PREFIX_CHARS = 250

/**
 * Turns a target as people write it, such as `kv:orders/`, into its key in the agreed state.
 *
 * @throws {CodedError} E_INVALID_INPUT
 */
export function encodeTarget(text: string): string {
  const [, kind, given = ''] = /^(kv|reg|topic):(.*)$/s.exec(text) ?? []
  const refuse = (problem: string): CodedError =>
    new CodedError('E_INVALID_INPUT', `${text} ${problem}`, {
      hint: 'write a kind and a prefix, such as kv:orders/, reg:crew/ or topic:sensors.',
    })
  if (kind === undefined || !given.isWellFormed()) throw refuse('is not a target for a schema')
  // The subscription `sensors.>` means the same as the prefix `sensors.`.
  const prefix = kind === 'topic' ? given.replace(/(?<=^|\.)>$/, '') : given
  if (kind === 'topic' && /[*>\s]/.test(prefix)) throw refuse('is not a prefix of subjects')
  const encoded = prefix.replace(/[^\x21-\x24\x26-\x7e]+/g, encodeURIComponent)
  if (encoded.length > MAX_PREFIX_CHARS) throw refuse(`has a prefix of more than ${MAX_PREFIX_CHARS} characters`)
  return `${kind}:${encoded}`
}

export function decodeTarget(key: string): string {
  return decodeURIComponent(key)
}
