import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr'
import { elsewhere, suggest, type Advice } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'

/**
 * An address that a person wrote.
 *
 * @throws {CodedError} E_ADDRESS_INVALID
 */
export function readAddress(
  text: string,
  hint: string | Advice = 'a multiaddr looks like /ip4/192.0.2.7/tcp/18789',
): Multiaddr {
  try {
    const address = multiaddr(text)
    if (address.getComponents().length > 0) return address
    throw new Error('it has no part')
  } catch (cause) {
    throw new CodedError('E_ADDRESS_INVALID', `${text} is not a multiaddr`, { hint, cause })
  }
}

/**
 * Parses an address that includes a peer id, so that only the holder of that key can answer.
 *
 * @throws {CodedError} E_ADDRESS_INVALID
 */
export function readPeerAddress(text: string): Multiaddr {
  const hint = suggest`a multiaddr looks like /ip4/192.0.2.7/tcp/18789/p2p/12D3KooW…; ${elsewhere('id')} prints it on that node`
  const address = readAddress(text, hint)
  const parts = address.getComponents()
  if (parts.length > 1 && parts.at(-1)?.name === 'p2p') return address
  throw new CodedError('E_ADDRESS_INVALID', `${text} must contain a network address and end with a peer id`, { hint })
}

/** Reads a multiaddr or a peer id. @throws {CodedError} E_ADDRESS_INVALID */
export function destinationOf(target: string): Multiaddr | PeerId {
  if (target.startsWith('/')) return readAddress(target)
  try {
    return peerIdFromString(target)
  } catch (cause) {
    throw new CodedError('E_ADDRESS_INVALID', `${target} is neither a multiaddr nor a peer id`, {
      hint: 'an address looks like /ip4/192.0.2.1/tcp/18789/p2p/12D3KooW…',
      cause,
    })
  }
}
