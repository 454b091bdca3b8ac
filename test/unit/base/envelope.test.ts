import { expect } from 'chai'
import { decrypt, encrypt } from '../../../node/base/sealing/cipher.ts'
import { Vault } from '../../../node/extras/compute/agents/vault.ts'
import { sealFor, unsealFor } from '../../../node/mesh/cell/secret-box.ts'

const KEY = Buffer.alloc(32, 7)
const CONTENT = Buffer.from('kept')
const FORMATS = [
  {
    name: 'a sealed store',
    stored: '9/QYo2NNihF6wwtnK88q37DXuyBsiT2DCtkWiY5WQdQ=',
    seal: () => encrypt(KEY, 'place', CONTENT),
    open: (box: Uint8Array) => decrypt(KEY, 'place', box) ?? expect.fail('refused'),
  },
  {
    name: 'a secret of a cell',
    stored: 'pA4tBgEpjP121yZljOJusurnHK1oV8BM4c5A/1b0aeIiNhf67BgMOFTm+a+BXVAOUvTqRg==',
    seal: () => sealFor(KEY, 'purpose', CONTENT),
    open: (box: Uint8Array) => unsealFor(KEY, 'purpose', box),
  },
  {
    name: 'the state of an agent',
    stored: 'j+lw9M3yBUM7owjEdTldPoAqsUVYXrGBAk29ZxXdtyVxsptr',
    seal: () => new Vault(KEY).seal(CONTENT),
    open: (box: Uint8Array) => new Vault(KEY).open(box),
  },
]

for (const { name, stored, seal, open } of FORMATS)
  describe(`the envelope of ${name}`, () => {
    const box = Buffer.from(stored, 'base64')

    it('keeps its stored format', () => {
      expect(open(box)).to.deep.equal(CONTENT)
      expect(open(seal())).to.deep.equal(CONTENT)
    })

    it('is refused when it is altered or cut at any byte', () => {
      for (const [at, byte] of box.entries()) {
        expect(() => open(box.with(at, byte ^ 1))).to.throw()
        expect(() => open(box.subarray(0, at))).to.throw()
      }
    })
  })
