import * as nodeCrypto from 'node:crypto'
import { expect } from 'chai'
import * as browserCrypto from '../../../../../node/extras/app/page/browser/light/platform/crypto.ts'
import { previewTypeOf } from '../../../../../node/extras/app/page/browser/phone/preview.ts'
import { numberedName, placeFor } from '../../../../../node/extras/app/page/browser/phone/worker/placing.ts'
import { textIn } from '../../../../../node/base/text/decode.ts'

const file = (hash: string) => ({ kind: 'file', hash })
const TREE = {
  top: {
    'a.txt': file('one'),
    'a (2).txt': file('two'),
    'Caf\u00e9.txt': file('one'),
    sub: { kind: 'directory', cid: 'sub' },
  },
  sub: { 'b.txt': file('one') },
}
const place = (directory: string, name: string, hash: string) =>
  placeFor(async (cid) => Object.entries(TREE[cid]) as never, 'top', { directory, name, hash })

describe('the page of a phone', () => {
  it('gives an upload a path that replaces nothing', async () => {
    const cases = [
      ['', 'a.txt', 'a (3).txt'],
      ['', 'CAFE\u0301.txt', 'CAFE\u0301 (2).txt'],
      ['', 'sub', 'sub (2)'],
      ['sub', 'b.txt', 'sub/b (2).txt'],
      ['sub/deleted', 'b.txt', 'sub/deleted/b.txt'],
      ['sub/b.txt/below', 'c.txt', 'sub/c.txt'],
    ]
    for (const [directory, name, path] of cases)
      expect(await place(directory, name, 'new')).to.deep.equal({ path, isThere: false })
  })

  it('previews text as Windows saves it, and text that is cut within a character', () => {
    const saved = [Buffer.from('café'), Buffer.from('\ufeffcafé', 'utf16le')]
    for (const bytes of saved) expect(textIn(bytes)).to.equal('café')
    expect(textIn(Buffer.from('été').subarray(0, 4), true)).to.equal('ét')
  })

  it('finds a file whose commit was not answered', async () => {
    expect(await place('', 'a.txt', 'two')).to.deep.equal({ path: 'a (2).txt', isThere: true })
  })

  it('makes any name one that each device can store', () => {
    const names = ['../x', '..', '', 'a:b\0.txt', '.kairos-folder', '.kairosignore'].map((name) =>
      numberedName(name, 1),
    )
    expect(names).to.deep.equal(['.._x', '._', '_', 'a_b_.txt', '_kairos-folder', '_kairosignore'])
    expect(numberedName(`${'ä'.repeat(300)}.jpg`, 2)).to.equal(`${'ä'.repeat(123)} (2).jpg`)
  })

  it('previews no file with a type that can run a script', () => {
    const types = ['a.html', 'a.SVG', 'a.xml', 'a.js', 'a.xhtml', 'a.pdf', 'a.svg.png', 'png'].map(previewTypeOf)
    expect(types).to.deep.equal([...Array(4).fill('text/plain'), undefined, undefined, 'image/png', undefined])
  })

  it('decrypts what Node has encrypted, and refuses it if it is altered', () => {
    const [key, nonce, plain] = [32, 12, 1000].map((size) => nodeCrypto.randomBytes(size))
    const cipher = nodeCrypto.createCipheriv('chacha20-poly1305', key, nonce, { authTagLength: 16 })
    const sealed = Buffer.concat([cipher.update(plain), cipher.final()])
    const open = (): Uint8Array => {
      const decipher = browserCrypto.createDecipheriv('chacha20-poly1305', key, nonce)
      decipher.setAuthTag(cipher.getAuthTag())
      const opened = decipher.update(sealed)
      decipher.final()
      return opened
    }
    expect(open()).to.deep.equal(plain)
    sealed[500] ^= 1
    expect(open).to.throw('not authentic')
  })
})
