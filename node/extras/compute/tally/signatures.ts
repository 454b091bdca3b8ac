import type { Ed25519PrivateKey, PeerId } from '@libp2p/interface'
import { encode } from '../../../../protocols/shared/dag-cbor.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import { sign, verify } from '../../../../protocols/shared/signature.ts'
import { cidOf, type Slices } from '../learn/index.ts'
import { checkShare } from './elgamal.ts'
import type { Draft, Tally } from './formats.ts'

type Kind = 'share' | 'contribution' | 'receipt'

export const idOf = (draft: Draft): string => cidOf(encode(draft))
export const isSame = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0

export function signAs(kind: Kind, key: Ed25519PrivateKey, fields: unknown[]): Promise<Uint8Array> {
  return sign(key, `kairos/tally/${kind}/1`, encode(fields))
}

export function requireSigned(kind: Kind, by: { signer: Uint8Array; signature: Uint8Array }, fields: unknown[]): void {
  if (!verify(by.signer, `kairos/tally/${kind}/1`, encode(fields), by.signature))
    throw new CodedError('E_TALLY_INVALID', `the signature of a ${kind} is not valid`)
}

/** Checks that each trustee's key comes from a full node of that trustee, which knows its secret. */
export async function checkTally(
  { draft, shares }: Tally,
  cellOf: (peer: PeerId) => string | undefined,
  slices: Slices,
) {
  const id = idOf(draft)
  if (shares.length !== draft.trustees.length)
    throw new CodedError('E_TALLY_INVALID', 'the key of a trustee is missing')
  for (const [at, share] of shares.entries()) {
    requireSigned('share', share, [id, share.key])
    if (cellOf(peerOf(share.signer)) !== draft.trustees[at])
      throw new CodedError('E_TALLY_INVALID', `the key of ${draft.trustees[at]} is not from one of its full nodes`)
    await checkShare(share, { id, signer: share.signer }, slices)
  }
}
