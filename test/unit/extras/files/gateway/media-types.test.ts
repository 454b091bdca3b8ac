import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { SNIFFED_BYTES, typeByContent, typeByName } from '../../../../../node/extras/files/gateway/media-types.ts'

const SVG = '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"></svg>'
const XML = '<?xml version="1.0"?>\n'
const typeOf = (text: string) => typeByContent(Buffer.from(text, 'latin1').subarray(0, SNIFFED_BYTES))

describe('the content type of a file', () => {
  it('is SVG after any prologue', async () => {
    const prologues = [
      '',
      '\xef\xbb\xbf',
      `${XML}<!-- <html> -->`,
      `${XML}<!DOCTYPE svg>\n`,
      `<!--${'x'.repeat(2000)}-->`,
    ]
    for (const prologue of [...prologues, `${XML}<!DOCTYPE svg [<!ENTITY a "b">]>`])
      expect(await typeOf(prologue + SVG), prologue).to.equal('image/svg+xml')
  })

  it('leaves the character set of a page to the page', async () => {
    expect(typeByName('index.HTML')).to.equal('text/html')
    for (const page of ['<html><meta charset="iso-8859-1">\xe9', '<!doctype html><meta>', `<!-- a --><body>${SVG}`])
      expect(await typeOf(page), page).to.equal('text/html')
  })

  it('is left to the content for source code, except for what a browser runs', () => {
    for (const name of ['a.ts', 'a.sh', 'a.c', 'html']) expect(typeByName(name), name).to.equal(undefined)
    for (const name of ['a.js', 'a.cjs']) expect(typeByName(name)).to.equal('text/javascript; charset=utf-8')
  })

  for (const [what, content, type] of [
    ['XML with an encoding', '<?xml version="1.0" encoding="ISO-8859-1"?><a>\xe9</a>', 'text/xml; charset=ISO-8859-1'],
    ['XML with a forged encoding', '<?xml version="1.0" encoding="a\r\nb: c"?><a/>', 'text/xml; charset=utf-8'],
    ['a feed', `${XML}<rss version="2.0"></rss>`, 'application/rss+xml'],
    ['a list in JSON', '[1,2]', 'application/json'],
    ['long JSON', JSON.stringify({ text: 'x'.repeat(4000) }), 'application/json'],
    ['text that begins like JSON', '{"a": b c', 'text/plain; charset=utf-8'],
    ['UTF-8 that is cut within a character', `a${'\xc3\xa9'.repeat(2000)}`, 'text/plain; charset=utf-8'],
    ['Latin-1', 'caf\xe9 x', 'text/plain; charset=iso-8859-1'],
    ['UTF-16', '\xff\xfeh\0i\0', 'text/plain; charset=utf-16le'],
    ['gzip', gzipSync('a').toString('latin1'), 'application/gzip'],
    ['WebAssembly', '\0asm\x01\0\0\0', 'application/wasm'],
    ['PDF', '%PDF-1.7\n', 'application/pdf'],
    ['text that begins like a bitmap', 'BMW', 'text/plain; charset=utf-8'],
    ['a ZIP file that is cut', 'PK\x03\x04\x14\0', 'application/zip'],
    ['unknown bytes', '\0\x01\x02', 'application/octet-stream'],
  ])
    it(`is recognised for ${what}`, async () => expect(await typeOf(content)).to.equal(type))
})
