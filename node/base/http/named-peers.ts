import { hintOf } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

/** @returns undefined for a node that is not known */
export type NameOf = (peerId: string) => string | undefined

/** The id of an ed25519 key, unless it is part of an address, a path or a command, or stands for the key and not its node. */
const PEER_ID = /`[^`]*`|(?<![\w/]|\bkey )12D3KooW[1-9A-HJ-NP-Za-km-z]{44}(?![\w/])/g

/**
 * Replaces the peer ids in an error's message with the names of their nodes. The protocols know only ids, so this is done
 * once, where an error leaves the node. A message that has the name already keeps the id, which tells namesakes apart.
 */
export function withNames(error: unknown, nameOf: NameOf | undefined): unknown {
  if (nameOf === undefined || !(error instanceof CodedError)) return error
  const { code, message, details, cause } = error
  const words = new Set(message.split(/[\s,;:()]+/))
  const named = message.replace(PEER_ID, (found) => {
    const name = found.startsWith('`') ? undefined : nameOf(found)
    return name === undefined || name === '' || words.has(name) ? found : name
  })
  return named === message ? error : new CodedError(code, named, { hint: hintOf(error), details, cause })
}
