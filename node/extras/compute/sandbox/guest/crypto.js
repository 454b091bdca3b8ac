// oxlint-disable no-unused-vars, typescript/no-extraneous-class -- a key's material is dropped by a rest pattern, and the standard prescribes the classes
// `readGuestCode` puts the value of METHODS in place of that name.

/** Runs inside QuickJS. It makes `crypto`, whose work host/crypto.ts does. */
export default ({ part }) => {
  const { ask, later, packed, makers, bytesOf } = part('host')
  const OWN = Symbol()
  class Closed {
    constructor(token) { if (token !== OWN) throw new TypeError('Illegal constructor') }
  }

  class CryptoKey extends Closed {
    #fields
    constructor(token, text) {
      super(token)
      const { material, ...fields } = JSON.parse(text)
      if (fields.algorithm.publicExponent) fields.algorithm.publicExponent = Uint8Array.from(fields.algorithm.publicExponent)
      this.#fields = fields
      packed.set(this, ['key', text])
    }
    get type() { return this.#fields.type }
    get extractable() { return this.#fields.extractable }
    get algorithm() { return this.#fields.algorithm }
    get usages() { return this.#fields.usages }
    [Symbol.for('nodejs.util.inspect.custom')]() { return this.#fields }
    [Symbol.for('kairos.clone')]() { return makers.key(packed.get(this)[1]) }
  }
  makers.key = (text) => new CryptoKey(OWN, text)

  class SubtleCrypto extends Closed {}
  for (const name of METHODS) SubtleCrypto.prototype[name] = async (...args) => later('subtle', name, ...args)
  const subtle = new SubtleCrypto(OWN)

  class Crypto extends Closed {
    get subtle() { return subtle }
    getRandomValues(array) {
      if (!ArrayBuffer.isView(array) || !/int/i.test(array[Symbol.toStringTag]))
        throw new DOMException('The argument must be an array of integers', 'TypeMismatchError')
      if (array.byteLength > 65536) throw new DOMException('The array may have at most 65536 bytes', 'QuotaExceededError')
      bytesOf(array).set(ask('random', array.byteLength))
      return array
    }
    randomUUID() {
      const bytes = ask('random', 16)
      bytes[6] = (bytes[6] & 15) | 64
      bytes[8] = (bytes[8] & 63) | 128
      return bytes.toHex().replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
    }
  }

  for (const { name, prototype } of [Crypto, CryptoKey, SubtleCrypto])
    Object.defineProperty(prototype, Symbol.toStringTag, { value: name, configurable: true })
  return { crypto: new Crypto(OWN), Crypto, CryptoKey, SubtleCrypto }
}
