import { createCipheriv, createSecretKey } from 'node:crypto'

const [KEY, NONCE] = [createSecretKey(new Uint8Array(16)), new Uint8Array(12)]

/**
 * 16 bytes that tell whether a block has changed by accident; not whether somebody has changed it, for the key is no secret.
 *
 * GMAC, because OpenSSL makes it thirty times as fast as SHA-256 without its instructions, and four times as fast as Node
 * makes a CRC-32.
 */
export function checksumOf(bytes: Uint8Array): Uint8Array {
  const mac = createCipheriv('aes-128-gcm', KEY, NONCE).setAAD(bytes)
  mac.final()
  return mac.getAuthTag()
}
