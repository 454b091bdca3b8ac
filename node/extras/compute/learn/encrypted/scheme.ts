// The only code that calls SEAL. The node's own process never runs it.
import { randomFillSync } from 'node:crypto'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { initialize } from 'node-seal'
import { isAnswer, SCALE, SLOTS, type Layout } from './layout.ts'

type Seal = Awaited<ReturnType<typeof initialize>>
type Made<Name extends 'SEALContext' | 'BatchEncoder' | 'Plaintext' | 'Encryptor' | 'Decryptor'> = InstanceType<
  Seal[Name]
>

/** SEAL refuses a Buffer. */
const plainBytes = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes)
const fixed = (value: number): bigint => BigInt(Math.round(value * SCALE))

/** BFV at 128-bit security. Making the context takes a few tenths of a second. */
export class Scheme {
  readonly seal: Seal
  readonly context: Made<'SEALContext'>
  readonly encoder: Made<'BatchEncoder'>
  readonly modulus: bigint

  /** @param folder - from `findSeal` */
  static async open(folder: string): Promise<Scheme> {
    const url = pathToFileURL(join(folder, 'dist/index_throws.js')).href
    const library = (await import(/* webpackIgnore: true */ url)) as { initialize: typeof initialize }
    return new Scheme(await library.initialize())
  }

  private constructor(seal: Seal) {
    using parameters = new seal.EncryptionParameters(seal.SchemeType.bfv)
    using primes = seal.CoeffModulus.Create(SLOTS, Int32Array.of(60, 60, 60))
    using modulus = seal.PlainModulus.Batching(SLOTS, 38)
    parameters.setPolyModulusDegree(SLOTS)
    parameters.setCoeffModulus(primes)
    parameters.setPlainModulus(modulus)
    this.seal = seal
    this.context = new seal.SEALContext(parameters, true, seal.SecLevelType.tc128)
    this.encoder = new seal.BatchEncoder(this.context)
    this.modulus = modulus.value()
  }

  [Symbol.dispose](): void {
    this.encoder.delete()
    this.context.delete()
  }

  /** Returns the residue that is nearest to zero. */
  centred(value: bigint): bigint {
    const rest = ((value % this.modulus) + this.modulus) % this.modulus
    return 2n * rest > this.modulus ? rest - this.modulus : rest
  }

  encode(slots: BigInt64Array): Made<'Plaintext'> {
    const plain = new this.seal.Plaintext()
    this.encoder.encode(slots, plain)
    return plain
  }

  /** Multiplies by the weights, and adds masks that cancel within a block, so that only a block's sum can be read. */
  evaluate(layout: Layout, weights: Float64Array, request: Uint8Array, answer: number): Uint8Array {
    const [factors, masks] = [new BigInt64Array(SLOTS), new BigInt64Array(SLOTS)]
    const random = randomFillSync(new BigUint64Array(SLOTS))
    for (const { start, label } of layout.blocks(answer))
      for (let at = 0; at < layout.width; at++) {
        factors[start + at] = fixed(weights[label * layout.width + at]!)
        masks[start + at] = this.centred(random[start + at]! - random[start + ((at + 1) % layout.width)]!)
      }
    // SEAL refuses to multiply by nothing but zeros. This changes one score by 2⁻¹⁴.
    if (factors.every((factor) => factor === 0n)) factors[layout.width - 1] = 1n
    using evaluator = new this.seal.Evaluator(this.context)
    using cipher = new this.seal.Ciphertext()
    using factor = this.encode(factors)
    using mask = this.encode(masks)
    cipher.loadFromArray(this.context, plainBytes(request))
    evaluator.multiplyPlainInplace(cipher, factor)
    evaluator.addPlainInplace(cipher, mask)
    evaluator.cipherModSwitchToNextInplace(cipher)
    return cipher.saveToArray(this.seal.ComprModeType.none)
  }
}

/** A fresh secret key, which is never stored or sent. */
export class Key {
  readonly #scheme: Scheme
  readonly #layout: Layout
  readonly #encryptor: Made<'Encryptor'>
  readonly #decryptor: Made<'Decryptor'>

  constructor(scheme: Scheme, layout: Layout) {
    const { seal, context } = scheme
    using generator = new seal.KeyGenerator(context)
    using secret = generator.secretKey()
    using unused = generator.createPublicKey()
    this.#scheme = scheme
    this.#layout = layout
    this.#encryptor = new seal.Encryptor(context, unused, secret)
    this.#decryptor = new seal.Decryptor(context, secret)
  }

  [Symbol.dispose](): void {
    this.#encryptor.delete()
    this.#decryptor.delete()
  }

  /** @param rows - at most `layout.rows` */
  encrypt(rows: readonly Float32Array[]): Uint8Array {
    const slots = new BigInt64Array(SLOTS)
    for (const { start, row } of this.#layout.blocks(0)) slots.set(Array.from(rows[row] ?? [], fixed), start)
    using plain = this.#scheme.encode(slots)
    using cipher = this.#encryptor.encryptSymmetricSerializable(plain)
    return cipher.saveToArray(this.#scheme.seal.ComprModeType.none)
  }

  /** @returns the scores of each row in a ciphertext, or undefined if its answers are damaged */
  decrypt(answers: readonly Uint8Array[]): Float64Array[] | undefined {
    const layout = this.#layout
    if (answers.length !== layout.answers) return undefined
    const scores = Array.from({ length: layout.rows }, () => new Float64Array(layout.classes))
    for (const [answer, bytes] of answers.entries()) {
      const slots = this.#slotsOf(bytes)
      if (slots?.at(-1) !== 0n) return undefined
      for (const { start, row, label } of layout.blocks(answer)) {
        const sum = slots.subarray(start, start + layout.width).reduce((total, slot) => total + slot)
        scores[row]![label] = Number(this.#scheme.centred(sum)) / SCALE ** 2
      }
    }
    return scores
  }

  #slotsOf(bytes: Uint8Array): BigInt64Array | undefined {
    if (!isAnswer(bytes)) return undefined
    const { seal, context, encoder } = this.#scheme
    using cipher = new seal.Ciphertext()
    using plain = new seal.Plaintext()
    try {
      cipher.loadFromArray(context, plainBytes(bytes))
      this.#decryptor.decrypt(cipher, plain)
      return encoder.decodeBigInt64(plain)
    } catch {
      return undefined
    }
  }
}
