import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { ed25519, x25519 } from '@noble/curves/ed25519.js'
import { hash, hkdfSync, randomBytes } from 'node:crypto'
import { openEnvelope, sealEnvelope, singleUse, TAG_BYTES } from '../../base/sealing/envelope.ts'

type Box = Uint8Array<ArrayBuffer>
const HALF_BYTES = 32
export const BOX_BYTES = 2 * HALF_BYTES + TAG_BYTES
/** The length of the cell's secret. */
export const SECRET_BYTES = HALF_BYTES

const FOR_MEMBER = 'kairos: secret of the names of a cell'
const forPurpose = (purpose: string): string => `kairos: secret for ${hash('sha256', purpose)}`

/** Seals the cell's secret so that one member can read it: the agreed state is seen by more than the members. */
export function seal(secret: Uint8Array, peerId: string): Box {
  const { publicKey } = peerIdFromString(peerId)
  if (publicKey?.type !== 'Ed25519') throw new RangeError(`${peerId} has no ed25519 key`)
  const once = x25519.keygen()
  const shared = x25519.getSharedSecret(once.secretKey, ed25519.utils.toMontgomery(publicKey.raw))
  return close(shared, FOR_MEMBER, secret, once.publicKey)
}

/** @throws where the box is not for this key */
export function unseal(box: Uint8Array, { raw }: Ed25519PrivateKey): Uint8Array {
  const ours = ed25519.utils.toMontgomerySecret(raw.subarray(0, HALF_BYTES))
  return open(x25519.getSharedSecret(ours, box.subarray(0, HALF_BYTES)), FOR_MEMBER, box)
}

/** Seals any secret so that all members can read it. The box opens only for the same purpose. */
export function sealFor(secret: Uint8Array, purpose: string, content: Uint8Array): Box {
  return close(secret, forPurpose(purpose), content)
}

export function unsealFor(secret: Uint8Array, purpose: string, box: Uint8Array): Uint8Array {
  return open(secret, forPurpose(purpose), box)
}

/** A box does not say which secret has sealed it, so each is tried. @throws what the last secret throws */
export function openWithAny<Secret, Content>(
  secrets: readonly Secret[],
  openWith: (secret: Secret) => Content,
): Content {
  let failure: unknown
  for (const secret of secrets) {
    try {
      return openWith(secret)
    } catch (error) {
      failure = error
    }
  }
  throw failure
}

export function close(
  from: Uint8Array,
  purpose: string,
  content: Uint8Array,
  once: Uint8Array = randomBytes(HALF_BYTES),
): Box {
  return new Uint8Array(sealEnvelope(singleUse(derive(from, once, purpose)), once, content))
}

export function open(from: Uint8Array, purpose: string, box: Uint8Array): Uint8Array {
  return openEnvelope(singleUse(derive(from, box.subarray(0, HALF_BYTES), purpose)), HALF_BYTES, box)
}

export function derive(from: Uint8Array, salt: Uint8Array, purpose: string): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', from, salt, purpose, HALF_BYTES))
}
