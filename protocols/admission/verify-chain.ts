import type { PeerId } from '@libp2p/interface'
import { isSigned } from './certificate.ts'
import { MAX_CHAIN_DEPTH } from './constants.ts'
import { founderOf, meshIdOf } from './genesis.ts'
import { brokenBy, granteeIn, optionalLimit } from './grant.ts'
import { strictKeyFrom, strictKeyOf } from './keys.ts'
import { refuse } from './refusals.ts'
import type { Certificate, Genesis, Member } from './types.ts'

/** Whether a chain may start from this node: `true` if its cell has granted it `issue`, and `found` with both rights. */
export type IsGranted = (peerId: string, cell: string) => boolean | 'found'

/** Checks only that a chain fits together. The caller must have another reason to believe its first issuer. */
export const ANY_ROOT: IsGranted = () => 'found'

/**
 * Proves what a peer is. A founder is what genesis says, whatever chain it shows. Everybody else
 * shows its chain: first the certificate that a founder or a grantee of its cell signed, and its own last.
 *
 * @param subject - the key on the line, proven by the encryption
 * @param now - Unix milliseconds
 * @throws {CodedError} E_KEY_WEAK, E_CERT_MISSING, E_CERT_DEPTH, E_CERT_NOT_FROM_GENESIS, E_CERT_SIGNATURE,
 *   E_CERT_EXPIRED, E_CERT_RIGHTS, E_CERT_CROSSES_CELLS, E_CERT_SUBJECT, E_MESH_MISMATCH
 */
export function checkChain(
  genesis: Genesis,
  chain: readonly Certificate[],
  subject: PeerId,
  now: number,
  isGranted: IsGranted = () => false,
): Member {
  strictKeyOf(subject)
  const founder = founderOf(genesis, subject.toString())
  if (founder !== undefined) return founder
  const first = chain[0]
  if (first === undefined) throw refuse('E_CERT_MISSING')
  if (chain.length > MAX_CHAIN_DEPTH) throw refuse('E_CERT_DEPTH')
  const root = founderOf(genesis, first.issuer) ?? granteeOf(first, isGranted(first.issuer, first.cell))
  if (root === undefined) throw refuse('E_CERT_NOT_FROM_GENESIS')
  const member = chain.reduce((issuer, certificate) => checkLink(genesis, issuer, certificate, now), root)
  if (member.peerId !== subject.toString()) throw refuse('E_CERT_SUBJECT')
  return member
}

/** @returns the earliest expiry in the chain in Unix milliseconds, or undefined if no certificate expires */
export function expiryOf(chain: readonly Certificate[]): number | undefined {
  const ends = chain.flatMap(({ expires }) => (expires === undefined ? [] : [expires]))
  return ends.length === 0 ? undefined : Math.min(...ends)
}

function granteeOf({ issuer, cell }: Certificate, granted: ReturnType<IsGranted>): Member | undefined {
  if (granted === false) return undefined
  return {
    peerId: issuer,
    name: issuer,
    ...granteeIn(cell),
    ...(granted === 'found' && { rights: ['issue', granted] }),
  }
}

function checkLink(genesis: Genesis, issuer: Member, certificate: Certificate, now: number): Member {
  if (certificate.mesh !== meshIdOf(genesis)) throw refuse('E_MESH_MISMATCH', 'a certificate of another mesh')
  if (certificate.issuer !== issuer.peerId) throw refuse('E_CERT_NOT_FROM_GENESIS', 'a link is missing')
  strictKeyFrom(certificate.subject)
  if (!isSigned(certificate)) throw refuse('E_CERT_SIGNATURE')
  if (certificate.expires !== undefined && certificate.expires <= now) throw refuse('E_CERT_EXPIRED')
  const broken = brokenBy(genesis, issuer, certificate)
  if (broken !== undefined) throw refuse(broken)
  const { subject, name, cell, role, rights } = certificate
  return { peerId: subject, name, cell, role, rights, ...optionalLimit(certificate) }
}
