import type { Configuration } from '../../wasm/raft/types.ts'
import {
  attestedRecord,
  certificateRecord,
  configurationRecord,
  counterRecord,
  KEY,
  memberRecord,
  readRecord as read,
  revocationRecord,
  textRecord,
  type AttestedRecord,
  type CertificateRecord,
  type MemberRecord,
  type RevocationRecord,
} from './records.ts'
import { entries, type Tree } from './tree.ts'

/** A current or former member of the cell, as `status` says. */
export type CellMember = MemberRecord & { readonly peerId: string }

/** The readers of a state. Those that return many items yield them lazily, in the order of their keys. */
export function members(tree: Tree): Generator<CellMember> {
  return listed(tree, 'member/', (peerId, value) => ({ peerId, ...memberRecord.decode(value) }))
}

export function memberOf(tree: Tree, peerId: string): CellMember | undefined {
  const member = read(tree, KEY.member(peerId), memberRecord)
  return member && { peerId, ...member }
}

/** @returns the member that holds the id; `undefined` for one that was given up */
export function memberByRaftId(tree: Tree, id: number): CellMember | undefined {
  const peerId = read(tree, KEY.raft(id), textRecord)
  return peerId === undefined ? undefined : memberOf(tree, peerId)
}

/** In force at the applied index. */
export function configurationOf(tree: Tree): Configuration {
  return read(tree, KEY.configuration, configurationRecord) ?? NOBODY
}

const NOBODY: Configuration = { voters: [], learners: [], votersOutgoing: [], learnersNext: [] }

export function certificateOf(tree: Tree, subject: string): CertificateRecord | undefined {
  return read(tree, KEY.certificate(subject), certificateRecord)
}

export function certificates(tree: Tree): Generator<CertificateRecord> {
  return listed(tree, 'cert/', (_subject, value) => certificateRecord.decode(value))
}

/** Lists the peer ids that have a certificate of the cell. */
export function certified(tree: Tree): Generator<string> {
  return listed(tree, KEY.certificate(''), (peerId) => peerId)
}

export function revocationOf(tree: Tree, peerId: string): RevocationRecord | undefined {
  return read(tree, KEY.revocation(peerId), revocationRecord)
}

export function revocations(tree: Tree): Generator<RevocationRecord & { readonly peerId: string }> {
  return listed(tree, 'revoked/', (peerId, value) => ({ peerId, ...revocationRecord.decode(value) }))
}

export function attestedOf(tree: Tree): AttestedRecord | undefined {
  return read(tree, KEY.attested, attestedRecord)
}

/** The index of the last change to data that other cells read; 0 before the first. */
export function sharedAt(tree: Tree): number {
  return read(tree, KEY.shared, counterRecord) ?? 0
}

export function labelsOf(tree: Tree, peerId: string): Generator<{ key: string; value: string }> {
  return listed(tree, `label/${peerId}/`, (key, value) => ({ key, value: textRecord.decode(value) }))
}

function* listed<T>(tree: Tree, prefix: string, make: (rest: string, value: Uint8Array) => T): Generator<T> {
  for (const [key, value] of entries(tree, { prefix })) yield make(key.slice(prefix.length), value)
}
