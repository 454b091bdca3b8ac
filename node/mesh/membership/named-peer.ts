import { CodedError } from '../../../protocols/shared/errors.ts'

interface Called {
  peerId: string
  name: string
}

/** All ed25519 peer ids begin with the same eight characters, so a shorter prefix identifies nobody. */
const LEAST_OF_ID = 10

/**
 * Resolves a name, a peer id, or the prefix of a peer id as tables show it.
 *
 * @returns the peer id; undefined if no peer matches
 * @throws {CodedError} E_INVALID_INPUT if several match
 */
export function peerIdNamed(known: Iterable<Called>, text: string): string | undefined {
  const all = [...known]
  const isMeant = [
    ({ peerId }: Called) => peerId === text,
    ({ name }: Called) => name === text && text !== '',
    ({ peerId }: Called) => text.length >= LEAST_OF_ID && peerId.startsWith(text),
  ]
  for (const meant of isMeant) {
    const [first, ...others] = new Set(all.filter(meant).map(({ peerId }) => peerId))
    if (others.length === 0 && first !== undefined) return first
    if (first !== undefined)
      throw new CodedError('E_INVALID_INPUT', `${others.length + 1} nodes are called ${text}`, {
        hint: `give a whole peer id: ${[first, ...others].join(' or ')}`,
      })
  }
  return undefined
}
