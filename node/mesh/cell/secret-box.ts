import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { ed25519, x25519 } from '@noble/curves/ed25519.js'
import { createCipheriv, createDecipheriv, hash, hkdfSync, randomBytes } from 'node:crypto'

/** A box holds its unique part, the sealed data, and its tag, in this order. */
type Box = Uint8Array<ArrayBuffer>
const HALF_BYTES = 32
const TAG_BYTES = 16
export const BOX_BYTES = 2 * HALF_BYTES + TAG_BYTES
/** The length of the cell's secret. */
export const SECRET_BYTES = HALF_BYTES

const CIPHER = 'aes-256-gcm'
/** Each key seals one box, so it needs no nonce of its own. */
const NONCE = new Uint8Array(12)
const FOR_MEMBER = 'kairos: secret of the names of a cell'
const forPurpose = (purpose: string): string => `kairos: secret for ${hash('sha256', purpose)}`
const forName = (name: string): string => `kairos: given key of the name ${name}`

/** Seals the cell's secret so that one member can read it: the agreed state is seen by more than the members. */
export function seal(secret: Uint8Array, peerId: string): Box {
  const { publicKey } = peerIdFromString(peerId)
  if (publicKey?.type !== 'Ed25519') throw new RangeError(`${peerId} has no ed25519 key`)
  const once = x25519.keygen()
  const shared = x25519.getSharedSecret(once.secretKey, ed25519.utils.toMontgomery(publicKey.raw))
  return close(shared, FOR_MEMBER, once.publicKey, secret)
}

/** @throws where the box is not for this key */
export function unseal(box: Uint8Array, { raw }: Ed25519PrivateKey): Uint8Array {
  const ours = ed25519.utils.toMontgomerySecret(raw.subarray(0, HALF_BYTES))
  return open(x25519.getSharedSecret(ours, box.subarray(0, HALF_BYTES)), FOR_MEMBER, box)
}

/** Derives the key of a name. Every member derives the same key, also when the name is published again later. */
export function nameKey(secret: Uint8Array, name: string): Promise<Ed25519PrivateKey> {
  return generateKeyPairFromSeed('Ed25519', derive(secret, new Uint8Array(), `kairos: key of the name ${name}`))
}

/** Seals a key that was brought along for a name, so that all members can read it. */
export function sealKey(secret: Uint8Array, name: string, { raw }: Ed25519PrivateKey): Box {
  return close(secret, forName(name), randomBytes(HALF_BYTES), raw.subarray(0, HALF_BYTES))
}

export function unsealKey(secret: Uint8Array, name: string, box: Uint8Array): Promise<Ed25519PrivateKey> {
  return generateKeyPairFromSeed('Ed25519', open(secret, forName(name), box))
}

/** Seals any secret so that all members can read it. The box opens only for the same purpose. */
export function sealFor(secret: Uint8Array, purpose: string, content: Uint8Array): Box {
  return close(secret, forPurpose(purpose), randomBytes(HALF_BYTES), content)
}

export function unsealFor(secret: Uint8Array, purpose: string, box: Uint8Array): Uint8Array {
  return open(secret, forPurpose(purpose), box)
}

function close(from: Uint8Array, purpose: string, once: Uint8Array, content: Uint8Array): Box {
  const cipher = createCipheriv(CIPHER, derive(from, once, purpose), NONCE)
  return Uint8Array.from([...once, ...cipher.update(content), ...cipher.final(), ...cipher.getAuthTag()])
}

function open(from: Uint8Array, purpose: string, box: Uint8Array): Uint8Array {
  const key = derive(from, box.subarray(0, HALF_BYTES), purpose)
  const decipher = createDecipheriv(CIPHER, key, NONCE, { authTagLength: TAG_BYTES })
  decipher.setAuthTag(box.subarray(-TAG_BYTES))
  return Buffer.concat([decipher.update(box.subarray(HALF_BYTES, -TAG_BYTES)), decipher.final()])
}

function derive(from: Uint8Array, salt: Uint8Array, purpose: string): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', from, salt, purpose, HALF_BYTES))
}
