/**
 * A further recovery key stands in the access list as a reader, so every owner seals new identities to it. The
 * list that adds it marks it with a stanza in the sealed identity, which other readers of age files pass over.
 */
import { ed25519 } from '@noble/curves/ed25519.js'
import { peerIdOf } from '../../../../../protocols/shared/peer-of-key.ts'
import type { Identity } from '../../../../base/age/age-keys.ts'
import { derive } from '../../../../base/age/age.ts'

const MARK = /^age-encryption\.org\/v1\n-> recovery-key (\d{1,15}) ([0-9a-f]{32})\n/

export interface FurtherKey {
  peerId: string
  /** The owner that signed the list which added the key. */
  issuer: string
  issuedAt: number
  /** Only the key's holder can compute this, so a host cannot make up another folder for the key. */
  binding: string
}

/** Returns the peer id whose age recipient is that of this key. */
export function peerIdOfKey({ recipient }: Identity): string {
  const { Fp } = ed25519.Point
  const u = Fp.fromBytes(recipient)
  return peerIdOf(Fp.toBytes(Fp.div(Fp.sub(u, 1n), Fp.add(u, 1n))))
}

export const bindingOf = ({ secret }: Identity, folderId: string): string =>
  derive(secret, Buffer.from(folderId), 'kairos/folder-further-key/1').toString('hex', 0, 16)

export const markOf = (key: Identity, folderId: string, issuedAt: number): string =>
  `recovery-key ${Math.floor(issuedAt)} ${bindingOf(key, folderId)}`

/** Returns the entry that adds a known key to a list that lacks it. */
export const markAgain = ({ peerId, issuedAt, binding }: FurtherKey) =>
  ({ peerId, role: 'reader', mark: `recovery-key ${issuedAt} ${binding}` }) as const

/** Returns the keys of a list, given the members and keys of the list before it. */
export function keysAfter(
  before: { members: readonly { peerId: string }[]; keys: readonly FurtherKey[] },
  members: readonly { peerId: string; role: string; sealed: Uint8Array }[],
  issuer: string,
): FurtherKey[] {
  const listed = new Set(before.members.map(({ peerId }) => peerId))
  return members.flatMap(({ peerId, role, sealed }) => {
    if (role !== 'reader') return []
    if (listed.has(peerId)) return before.keys.filter((key) => key.peerId === peerId)
    const [, issuedAt, binding] = MARK.exec(Buffer.from(sealed).toString('latin1')) ?? []
    return binding === undefined ? [] : [{ peerId, issuer, issuedAt: Number(issuedAt), binding }]
  })
}
