/** The X25519 keys of age, and their text form in Bech32. */
import { createPrivateKey, createPublicKey, diffieHellman, randomBytes, type KeyObject } from 'node:crypto'
import { CodedError } from '../../../../protocols/shared/errors.ts'

export interface Identity {
  secret: Uint8Array
  key: KeyObject
  /** The public key, to which files are encrypted. */
  recipient: Uint8Array
}

const PKCS8_PREFIX = Buffer.from('302e020100300506032b656e04220420', 'hex')
const PREFIX = 'age-secret-key-'
const ALPHABET = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l'
const GENERATOR = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3]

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

function regroup(values: Iterable<number>, from: number, to: number): number[] {
  const bits = Array.from(values, (value) => value.toString(2).padStart(from, '0')).join('')
  return Array.from({ length: Math.ceil(bits.length / to) }, (_, index) =>
    Number.parseInt(bits.slice(index * to, (index + 1) * to).padEnd(to, '0'), 2),
  )
}

export function formatIdentity({ secret }: Pick<Identity, 'secret'>): string {
  const prefix = [...Buffer.from(PREFIX)]
  const words = regroup(secret, 8, 5)
  let sum = 1
  for (const value of [...prefix.map((c) => c >> 5), 0, ...prefix.map((c) => c & 31), ...words, 0, 0, 0, 0, 0, 0]) {
    const top = sum >> 25
    sum = ((sum & 0x1ffffff) << 5) ^ value
    for (const [bit, term] of GENERATOR.entries()) if ((top >> bit) & 1) sum ^= term
  }
  const checksum = [25, 20, 15, 10, 5, 0].map((shift) => ((sum ^ 1) >> shift) & 31)
  return `${PREFIX}1${[...words, ...checksum].map((word) => ALPHABET[word]).join('')}`.toUpperCase()
}

/** Returns undefined unless the line is one identity with the right checksum. */
export function identityIn(line: string): Identity | undefined {
  const words = Array.from(line.toLowerCase().slice(PREFIX.length + 1, -6), (c) => Math.max(0, ALPHABET.indexOf(c)))
  const secret = Uint8Array.from(regroup(words, 5, 8).slice(0, 32))
  return secret.length === 32 && formatIdentity({ secret }) === line.toUpperCase() ? identityOf(secret) : undefined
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
