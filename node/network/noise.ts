import { noise, type NoiseInit } from '@chainsafe/libp2p-noise'
import type { Uint8ArrayList } from 'uint8arraylist'
import { noiseCrypto } from './noise-crypto.ts'

const LENGTH_BYTES = 2
const LONG_BYTES = 4096
const MAX_LENGTH = 0xffff

/** What a connection of @chainsafe/libp2p-noise has, though its types do not say so. */
interface NoiseConnection {
  decoder?: { lengthDecoder?: (bytes: Uint8ArrayList) => number }
  decrypt?: (message: Uint8ArrayList) => Uint8Array | Uint8ArrayList
  handshake?: { decrypt(message: Uint8ArrayList): Uint8Array | Uint8ArrayList }
}

/**
 * Noise that keeps its keys (noise-crypto.ts) and makes no error where it waits for more.
 *
 * @chainsafe/libp2p-noise throws one, and catches it, after all that it has read: that takes longer than to decrypt a
 * short message.
 */
export function sparingNoise(init: NoiseInit = {}): ReturnType<typeof noise> {
  const create = noise({ crypto: noiseCrypto, ...init })
  return (components) => {
    const encrypter = create(components)
    for (const way of ['secureInbound', 'secureOutbound'] as const) {
      const secure = encrypter[way].bind(encrypter)
      encrypter[way] = async (connection, options) => {
        const secured = await secure(connection, options)
        spare(secured.connection as NoiseConnection)
        return secured
      }
    }
    return encrypter
  }
}

function spare(connection: NoiseConnection): void {
  const { decoder, handshake } = connection
  if (decoder?.lengthDecoder !== undefined) decoder.lengthDecoder = lengthOf
  const decrypt = connection.decrypt?.bind(connection)
  if (decrypt === undefined || handshake === undefined) return
  // The library first copies each message, as room for a cipher that works in place. That of long ones does not.
  connection.decrypt = (message) => (message.byteLength < LONG_BYTES ? decrypt(message) : handshake.decrypt(message))
}

/** @returns the greatest where it has not come whole: the message has not either, then */
function lengthOf(bytes: Uint8ArrayList): number {
  return bytes.byteLength < LENGTH_BYTES ? MAX_LENGTH : bytes.get(0) * 0x100 + bytes.get(1)
}
