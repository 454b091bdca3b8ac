// The message of web push: its encryption (RFC 8291) and the proof of its sender (VAPID, RFC 8292).
import { createECDH, createPrivateKey, randomBytes, sign, type ECDH } from 'node:crypto'
import { encrypt as encryptRecord } from 'http_ece'
import type { Subscription } from './schemas.ts'

/** A push service refuses a token that lasts longer than a day, and its clock may differ from ours. */
const TOKEN_S = 43_200
/** Some push services require a contact. A cell has none, so this address is at the domain for examples. */
const CONTACT = 'mailto:kairos@example.org'

/** @param secret - a private key; by default a new one */
export function keyPair(secret?: Uint8Array): ECDH {
  const pair = createECDH('prime256v1')
  if (secret === undefined) pair.generateKeys()
  else pair.setPrivateKey(secret)
  return pair
}

/** Returns the body of a request. The salt and the sender's key must be new for each message. */
export function encrypt(
  { p256dh, auth }: Omit<Subscription, 'endpoint'>,
  plaintext: Buffer,
  salt: Buffer = randomBytes(16),
  sender: ECDH = keyPair(),
): Buffer {
  return encryptRecord(plaintext, { version: 'aes128gcm', dh: p256dh, authSecret: auth, privateKey: sender, salt })
}

/** Apple asks senders to make a new token at most once an hour. */
const tokens = new Map<string, { header: string; madeMs: number }>()
const [MAX_TOKENS, REUSE_MS] = [256, 7_200_000]

/** Returns the header `Authorization` for the push service at this origin. */
export function authorization(vapid: ECDH, origin: string, nowMs: number): string {
  const name = `${vapid.getPublicKey('base64url')} ${origin}`
  const kept = tokens.get(name)
  if (kept !== undefined && Math.abs(nowMs - kept.madeMs) < REUSE_MS) return kept.header
  if (tokens.size >= MAX_TOKENS) tokens.clear()
  const header = signToken(vapid, origin, nowMs)
  tokens.set(name, { header, madeMs: nowMs })
  return header
}

function signToken(vapid: ECDH, origin: string, nowMs: number): string {
  const point = vapid.getPublicKey()
  const [x, y] = [point.toString('base64url', 1, 33), point.toString('base64url', 33)]
  // `getPrivateKey` leaves out leading zeros, which a JSON web key must have.
  const d = Buffer.from(vapid.getPrivateKey('hex').padStart(64, '0'), 'hex').toString('base64url')
  const key = createPrivateKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', x, y, d } })
  const claims = { aud: origin, exp: Math.floor(nowMs / 1000) + TOKEN_S, sub: CONTACT }
  const signed = [{ typ: 'JWT', alg: 'ES256' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.')
  const signature = sign('sha256', Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' })
  return `vapid t=${signed}.${signature.toString('base64url')}, k=${point.toString('base64url')}`
}
