import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import { Uint8ArrayList } from 'uint8arraylist'
import { importSigningKey } from '../../../../node/mesh/network/transport/signing-key.ts'

describe('keys that are imported once', () => {
  it('sign as libp2p does', async () => {
    const own = await generateKeyPair('Ed25519')
    const data = new Uint8ArrayList(Uint8Array.of(1), Uint8Array.of(2))
    const signature = await own.sign(data)
    const imported = importSigningKey(own)
    expect([imported.equals(own), own.equals(imported)]).to.deep.equal([true, true])
    expect(await imported.sign(data)).to.deep.equal(signature)
  })
})
