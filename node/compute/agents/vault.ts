import { createCipheriv, createDecipheriv, createHmac, createSecretKey, randomBytes, type KeyObject } from 'node:crypto'

const SALT_BYTES = 16
const TAG_BYTES = 16
/** Every box has a key of its own, so the nonce can be constant. */
const NONCE = new Uint8Array(12)

/** Encrypts what agents keep in the agreed state, because the proof of a name discloses neighbouring entries. */
export class Vault {
  /** Node takes four times as long to set up a cipher or an HMAC from bytes as from a key object. */
  readonly #key: KeyObject

  constructor(key: Uint8Array) {
    this.#key = createSecretKey(key)
  }

  /** A name for the agreed state that reveals nothing about the text. */
  hash(text: string): string {
    return this.#derive('name', JSON.stringify(text)).toString('base64url', 0, 16)
  }

  seal(content: string | Uint8Array): Uint8Array {
    const salt = randomBytes(SALT_BYTES)
    const cipher = createCipheriv('aes-256-gcm', this.#keyOf(salt), NONCE)
    return Buffer.concat([salt, cipher.update(content), cipher.final(), cipher.getAuthTag()])
  }

  open(box: Uint8Array): Buffer {
    const decipher = createDecipheriv('aes-256-gcm', this.#keyOf(box.subarray(0, SALT_BYTES)), NONCE)
    decipher.setAuthTag(box.subarray(-TAG_BYTES))
    return Buffer.concat([decipher.update(box.subarray(SALT_BYTES, -TAG_BYTES)), decipher.final()])
  }

  read<Value>(box: Uint8Array): Value {
    return JSON.parse(this.open(box).toString()) as Value
  }

  #keyOf(salt: Uint8Array): KeyObject {
    return createSecretKey(this.#derive('seal', salt))
  }

  #derive(purpose: 'name' | 'seal', input: string | Uint8Array): Buffer {
    return createHmac('sha256', this.#key).update(purpose).update(input).digest()
  }
}
