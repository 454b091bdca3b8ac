import {
  founderOf,
  MAX_CHAIN_DEPTH,
  refuse,
  type Certificate,
  type Genesis,
} from '../../../protocols/admission/index.ts'

/**
 * Builds the chain from a founder or a grantee to a member out of known certificates, without checking them.
 *
 * @throws {CodedError} E_ADMISSION_UNAVAILABLE when one is missing
 */
export function chainTo(
  genesis: Genesis,
  member: string,
  certificateOf: (peerId: string) => Certificate | undefined,
  isGranted: (peerId: string) => boolean,
): Certificate[] {
  const chain: Certificate[] = []
  for (let peerId = member; founderOf(genesis, peerId) === undefined && !isGranted(peerId); peerId = chain[0]!.issuer) {
    const certificate = certificateOf(peerId)
    if (certificate === undefined || chain.length === MAX_CHAIN_DEPTH)
      throw refuse('E_ADMISSION_UNAVAILABLE', 'it cannot complete the chain of certificates')
    chain.unshift(certificate)
  }
  return chain
}
