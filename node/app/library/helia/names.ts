import { requireRight, type Limit } from '../../../base/host/member-limit.ts'
import { invalid } from '../../../base/http/right-list.ts'
import { APPLICATIONS, isReservedName } from '../../../mesh/network/limit-rules.ts'

const MAX_NAME_BYTES = 256

/** Checks the name of an application's protocol or topic. @throws {CodedError} E_INVALID_INPUT, E_FORBIDDEN */
export function requireOwnName(limit: Limit, name: unknown): asserts name is string {
  // The negotiation of a protocol trims its name.
  if (typeof name !== 'string' || !/^[^\p{Cc}\p{Cs}]+$/u.test(name) || name !== name.trim())
    throw invalid('a protocol or topic must be named by one line of text', 'use a name such as /shop/orders/1.0.0')
  if (Buffer.byteLength(name) > MAX_NAME_BYTES)
    throw invalid(`the name of a protocol or topic has more than ${MAX_NAME_BYTES} bytes`, 'shorten it')
  if (isReservedName(name))
    throw invalid(`the name ${name} is reserved for the node`, 'begin it with the name of your application')
  requireRight(limit, APPLICATIONS, name)
}
