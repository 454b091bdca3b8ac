/** The X25519 keys of age, and their text form in Bech32. */
import { createPrivateKey, createPublicKey, diffieHellman, randomBytes, type KeyObject } from 'node:crypto'
import { bech32 } from '@scure/base'
import { CodedError } from '../../../protocols/shared/errors.ts'

export interface Identity {
  secret: Uint8Array
  key: KeyObject
  /** The public key, to which files are encrypted. */
  recipient: Uint8Array
}

const PKCS8_PREFIX = Buffer.from('302e020100300506032b656e04220420', 'hex')
const PREFIX = 'age-secret-key-'

export function identityOf(secret: Uint8Array = randomBytes(32)): Identity {
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, secret]), format: 'der', type: 'pkcs8' })
  return { secret, key, recipient: Buffer.from(key.export({ format: 'jwk' }).x!, 'base64url') }
}

/** Throws for a point of low order, whose shared secret would be zero. */
export function sharedSecret(privateKey: KeyObject, point: Uint8Array): Buffer {
  const x = Buffer.from(point).toString('base64url')
  const publicKey = createPublicKey({ key: { kty: 'OKP', crv: 'X25519', x }, format: 'jwk' })
  return diffieHellman({ privateKey, publicKey })
}

export function formatIdentity({ secret }: Pick<Identity, 'secret'>): string {
  return bech32.encode(PREFIX, bech32.toWords(secret)).toUpperCase()
}

/** Returns undefined unless the line is one identity with the right checksum. */
export function identityIn(line: string): Identity | undefined {
  const decoded = bech32.decodeUnsafe(line.toLowerCase())
  const secret = decoded && decoded.prefix === PREFIX && bech32.fromWordsUnsafe(decoded.words)
  return secret && secret.length === 32 ? identityOf(secret) : undefined
}

/** Reads a file of identities, one on each line. Empty lines and comments are skipped. */
export function parseIdentities(text: string): Identity[] {
  const lines = text.split('\n').map((line) => line.trim())
  const keys = lines.filter((line) => line !== '' && !line.startsWith('#'))
  return (keys.length === 0 ? [''] : keys).map((line) => {
    const identity = identityIn(line)
    if (identity !== undefined) return identity
    throw new CodedError('E_FOLDER_KEY', 'the key is incomplete or has a typing mistake', {
      hint: 'a recovery key is one line of 74 characters that begins with AGE-SECRET-KEY-1',
    })
  })
}
