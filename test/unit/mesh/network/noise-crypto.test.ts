import { randomBytes } from 'node:crypto'
import { defaultCrypto } from '@chainsafe/libp2p-noise/crypto'
import { expect } from 'chai'
import { noiseCrypto } from '../../../../node/mesh/network/transport/noise-crypto.ts'

const SIZES = [0, 1, 799, 800, 1200, 65_519]

describe('the cryptography of Noise', () => {
  const key = randomBytes(32)
  const other = randomBytes(32)
  const nonce = randomBytes(12)
  const data = randomBytes(32)

  it('is that of @chainsafe/libp2p-noise: each reads what the other wrote, of any size', () => {
    for (const size of SIZES) {
      const message = randomBytes(size)
      for (const [from, to] of [
        [noiseCrypto, defaultCrypto],
        [defaultCrypto, noiseCrypto],
      ] as const) {
        const sealed = from.chaCha20Poly1305Encrypt(message, nonce, data, key).subarray()
        expect(message.equals(to.chaCha20Poly1305Decrypt(sealed, nonce, data, key).subarray()), `${size}`).to.equal(
          true,
        )
      }
    }
  })

  it('agrees on the same secret as the library, and on none with a key of small order', () => {
    const [ours, theirs] = [noiseCrypto.generateX25519KeyPair(), defaultCrypto.generateX25519KeyPair()]
    const secret = defaultCrypto.generateX25519SharedKey(theirs.privateKey, ours.publicKey)
    expect(noiseCrypto.generateX25519SharedKey(ours.privateKey, theirs.publicKey)).to.deep.equal(secret)
    expect(noiseCrypto.generateX25519SharedKey(theirs.privateKey, ours.publicKey)).to.deep.equal(secret)
    expect(() => noiseCrypto.generateX25519SharedKey(ours.privateKey, new Uint8Array(32))).to.throw()
  })

  it('refuses what was changed on its way, or is under another key', () => {
    for (const size of SIZES) {
      const sealed = noiseCrypto.chaCha20Poly1305Encrypt(randomBytes(size), nonce, data, key).subarray()
      expect(() => noiseCrypto.chaCha20Poly1305Decrypt(sealed.slice(), nonce, data, other)).to.throw()
      sealed[0]! ^= 1
      expect(() => noiseCrypto.chaCha20Poly1305Decrypt(sealed, nonce, data, key)).to.throw()
    }
  })
})
