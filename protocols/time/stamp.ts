import { encode } from '../shared/dag-cbor.ts'
import type { SignedTime } from './codec.ts'

/** The bytes that a validator signs to say when it saw a hash. @param mesh - the CID of the genesis */
export function stampBody(mesh: Uint8Array, sha256: Uint8Array, time: Omit<SignedTime, 'signature'>): Uint8Array {
  return encode([mesh, sha256, time.earliest, time.latest, time.isUtc])
}
