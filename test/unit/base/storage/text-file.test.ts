import { expect } from 'chai'
import { textOf } from '../../../../node/base/text/decode.ts'

const TEXT = 'name: Küche\nrole: full\n'

describe('text that a person saved', () => {
  it('is read from UTF-8, and from UTF-16 with a byte order mark', () => {
    const little = Buffer.from(TEXT, 'utf16le')
    const mark = Buffer.from([0xff, 0xfe])
    for (const bytes of [Buffer.from(TEXT), Buffer.from(`\uFEFF${TEXT}`), Buffer.concat([mark, little])])
      expect(textOf(bytes, 'f')).to.equal(TEXT)
    expect(textOf(Buffer.concat([mark, little]).swap16(), 'f')).to.equal(TEXT)
  })

  it('has the line ends of today, where it has only those of old Macs', () => {
    expect(textOf(Buffer.from('# a\rb: 1\r'), 'f')).to.equal('# a\nb: 1\n')
    expect(textOf(Buffer.from('a\r\nb\r\n'), 'f')).to.equal('a\r\nb\r\n')
  })

  it('is refused with its line where the encoding could be any', () => {
    expect(() => textOf(Buffer.from('a: ü\nb: K\xfcche\n', 'latin1'), 'c.yaml')).to.throw(
      'c.yaml:1: the file is not UTF-8',
    )
    expect(() => textOf(Buffer.from(TEXT, 'utf16le'), 'c.yaml')).to.throw('c.yaml:1: the file is not UTF-8')
    const second = Buffer.concat([Buffer.from('a: ü\n'), Buffer.from('b: K\xfcche\n', 'latin1')])
    expect(() => textOf(second, 'c.yaml')).to.throw('c.yaml:2: ')
  })
})
