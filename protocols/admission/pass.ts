import type { Ed25519PrivateKey } from '@libp2p/interface'
import { encode } from '../shared/dag-cbor.ts'
import { sign, verify } from '../shared/signature.ts'
import { PASS_DOMAIN } from './constants.ts'
import { strictKeyFrom } from './keys.ts'
import type { Pass } from './types.ts'

/** A pass has its own signature domain and none of the ticket's secrets, so nobody can make a ticket from it. */
export async function issuePass(key: Ed25519PrivateKey, body: Omit<Pass, 'signature'>): Promise<Pass> {
  return { ...body, signature: await sign(key, PASS_DOMAIN, encode(body)) }
}

/** @returns whether the issuer that the pass names has signed exactly this */
export function isPassSigned({ signature, ...body }: Pass): boolean {
  return verify(strictKeyFrom(body.issuer), PASS_DOMAIN, encode(body), signature)
}
