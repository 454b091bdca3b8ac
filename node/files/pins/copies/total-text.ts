// The one count of copies that people are shown. The page uses it too, so this file imports only types.
import type { CopyTotal } from '../hosted-copies.ts'
import type { PinStatusDocument } from '../schemas.ts'

/** Counts the copies in the cell and at other operators. A host has the count of its tenant in `total` instead. */
export function totalOf({
  copies,
  hosts = [],
  total,
}: Pick<PinStatusDocument, 'copies' | 'hosts' | 'total'>): CopyTotal {
  if (total !== undefined) return total
  const at = [
    ...copies.flatMap(({ status, name, peerId }) => (status === 'pinned' ? name || peerId : [])),
    ...hosts.flatMap(({ state, host }) => (state === 'held' ? host : [])),
  ]
  return { held: at.length, planned: copies.length + hosts.length, at }
}

/** For example `2 of 3 copies (desk, beta)`. */
export function totalText({ held, planned, at }: CopyTotal): string {
  return `${held} of ${planned} ${planned === 1 ? 'copy' : 'copies'}${held === 0 ? '' : ` (${at.join(', ')})`}`
}
