import { noise, type NoiseInit } from '@chainsafe/libp2p-noise'
import { noiseCrypto } from './noise-crypto.ts'

/** Noise with the cryptography of noise-crypto.ts, which imports each key once. */
export function meshNoise(init: NoiseInit = {}): ReturnType<typeof noise> {
  return noise({ crypto: noiseCrypto, ...init })
}
