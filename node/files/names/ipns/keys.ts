import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { close, derive, open, openWithAny } from '../../../mesh/cell/index.ts'

const SEED_BYTES = 32
const forName = (name: string): string => `kairos: given key of the name ${name}`

/**
 * Returns the key that signs a name. Every member gets the same key, also when the name is published again later.
 *
 * @param secrets - the cell's secrets, the newest first
 * @param given - the sealed key, if it was made elsewhere
 */
export function nameKey(secrets: readonly Uint8Array[], name: string, given?: Uint8Array): Promise<Ed25519PrivateKey> {
  const seed = given
    ? openWithAny(secrets, (secret) => open(secret, forName(name), given))
    : derive(secrets.at(-1)!, new Uint8Array(), `kairos: key of the name ${name}`)
  return generateKeyPairFromSeed('Ed25519', seed)
}

/** Seals a key that was made elsewhere, so that all members can read it. */
export function sealKey(secret: Uint8Array, name: string, { raw }: Ed25519PrivateKey): Uint8Array<ArrayBuffer> {
  return close(secret, forName(name), raw.subarray(0, SEED_BYTES))
}
