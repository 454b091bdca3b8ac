import { generateKeyPair, publicKeyFromRaw } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import { Uint8ArrayList } from 'uint8arraylist'
import { cacheKeys, cachePublicKeys } from '../../../../node/mesh/network/patches/key-cache.ts'

describe('keys that are imported once', () => {
  it('sign as libp2p does, and verify that signature alone', async () => {
    const [own, other] = [await generateKeyPair('Ed25519'), await generateKeyPair('Ed25519')]
    const data = new Uint8ArrayList(Uint8Array.of(1), Uint8Array.of(2))
    const signature = await own.sign(data)
    cacheKeys(own)
    cachePublicKeys()
    expect(await own.sign(data)).to.deep.equal(signature)
    const key = publicKeyFromRaw(own.publicKey.raw)
    expect(key.verify(data, signature)).to.equal(true)
    expect(key.verify(Uint8Array.of(1), signature)).to.equal(false)
    expect(key.verify(data, signature.subarray(1))).to.equal(false)
    expect(other.publicKey.verify(data, signature)).to.equal(false)
  })
})
