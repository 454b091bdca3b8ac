import { createHmac, createSecretKey, randomBytes, type KeyObject } from 'node:crypto'
import { openEnvelope, sealEnvelope, singleUse } from '../../../base/sealing/envelope.ts'
import { derive, openWithAny } from '../../../mesh/cell/index.ts'

const SALT_BYTES = 16

/** Encrypts what agents keep in the agreed state, because the proof of a name discloses neighbouring entries. */
export class Vault {
  /** Node takes four times as long to set up a cipher or an HMAC from bytes as from a key object. */
  readonly #key: KeyObject
  readonly #laterSecrets: () => readonly Uint8Array[]
  #derived: { from: readonly Uint8Array[]; keys: KeyObject[] } | undefined

  /** @param laterSecrets - returns the secrets that have replaced the cell's first secret, the newest first */
  constructor(key: Uint8Array, laterSecrets: () => readonly Uint8Array[] = () => []) {
    this.#key = createSecretKey(key)
    this.#laterSecrets = laterSecrets
  }

  /** A name for the agreed state that reveals nothing about the text. */
  hash(text: string): string {
    return hmac(this.#key, 'name', JSON.stringify(text)).toString('base64url', 0, 16)
  }

  seal(content: string | Uint8Array): Uint8Array {
    const salt = randomBytes(SALT_BYTES)
    return sealEnvelope(singleUse(keyOf(this.#keys()[0]!, salt)), salt, content)
  }

  open(box: Uint8Array): Buffer {
    const salt = box.subarray(0, SALT_BYTES)
    return openWithAny(this.#keys(), (key) => openEnvelope(singleUse(keyOf(key, salt)), SALT_BYTES, box))
  }

  read<Value>(box: Uint8Array): Value {
    return JSON.parse(this.open(box).toString()) as Value
  }

  /** A removed member knows the vault's own key, so the newest secret of the cell seals new boxes. */
  #keys(): KeyObject[] {
    const from = this.#laterSecrets()
    if (this.#derived?.from !== from) {
      const later = from.map((secret) => createSecretKey(derive(secret, new Uint8Array(), 'kairos: vault of agents')))
      this.#derived = { from, keys: [...later, this.#key] }
    }
    return this.#derived.keys
  }
}

function keyOf(key: KeyObject, salt: Uint8Array): KeyObject {
  return createSecretKey(hmac(key, 'seal', salt))
}

function hmac(key: KeyObject, purpose: 'name' | 'seal', input: string | Uint8Array): Buffer {
  return createHmac('sha256', key).update(purpose).update(input).digest()
}
