// Why a node no longer belongs to its cell. The records of all releases have only a text for that, and a recovery must work
// beside those releases. So `formatDeparture` is the only writer of that text, and `readDeparture` the only reader.
import { readSuccessor, REPLACED } from '../../protocols/shared/released-texts.ts'
import { reasonSchema } from './fields.ts'
import { memberOf, revocationOf } from './readers.ts'
import type { Tree } from './tree.ts'

/**
 * A member that has `left` passes its rights on and can return with a ticket. Every other reason ends the key. A `replaced`
 * member's rights go to its successor, and a `stolen` one's tokens end.
 */
export type Departure =
  | { readonly reason: 'left' | 'lost' }
  | { readonly reason: 'replaced'; readonly successor: string }
  | { readonly reason: 'stolen' | 'removed'; readonly note?: string }

/** The text with which `kairos leave` removes a member, in every release. */
export const LEFT = 'left'
const STOLEN = 'stolen: '

/** A person's note never passes for another reason. */
export function formatDeparture(departure: Departure): string {
  if (departure.reason === 'replaced') return REPLACED + departure.successor
  const { reason, note = reason } = { note: undefined, ...departure }
  if (readDeparture(note).reason === reason) return note
  const letters = Array.from(`${reason}: ${note}`)
  while (!reasonSchema.safeParse(letters.join('')).success) letters.pop()
  return letters.join('')
}

export function readDeparture(text: string): Departure {
  if (text === LEFT || text === 'lost' || text === 'stolen') return { reason: text }
  const successor = readSuccessor(text)
  if (successor !== undefined) return { reason: 'replaced', successor }
  return text.startsWith(STOLEN)
    ? { reason: 'stolen', note: text.slice(STOLEN.length) }
    : { reason: 'removed', note: text }
}

/** @returns why the node was revoked, or else why it lost its seat; undefined if neither has happened */
export function findDeparture(tree: Tree, peerId: string): Departure | undefined {
  const text = (revocationOf(tree, peerId) ?? memberOf(tree, peerId))?.reason
  return text === undefined ? undefined : readDeparture(text)
}
