import { expect } from 'chai'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { formatGlyph, NO_CID, parseGlyph } from '../../../../node/records/glyphs/front-matter.ts'
import { textOf } from '../../../../node/base/text/decode.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { signedGlyph } from '../../../helpers/sensing/glyphs.ts'
import { ROOT } from '../../../helpers/kairos.ts'

const GUIDANCE = 'Atme ein — vier Sekunden.\n\n---\n\nUnd aus:  \nacht.'
const EXPECTED = {
  name: 'Übung am See',
  symbol: '≈',
  frequency: 110,
  breath: [4, 7, 8, 0],
  languages: ['de', 'en'],
  media: [{ name: 'see.svg', cid: NO_CID }],
  guidance: GUIDANCE,
}

/** The same fields as people write them. */
const FIELDS: Record<string, string> = {
  'plain YAML': `---
name: "Übung am See"
symbol: ≈
frequency: 110
breath: 4-7-8
languages: [de, en]
media: [see.svg]
---`,
  'lists in lines, comments and empty fields': `---
# our first one
name:   'Übung am See'
symbol: ≈ # waves
harmony:
frequency: 110.0
breath:
  - 4
  - 7
  - 8
languages:
  - de
  - en
media:
- see.svg
---  `,
  'capitals, units, and the quotes and dashes of a word processor': `
---
Name: “Übung am See”
Symbol: ‘≈’
Frequency: 110 Hz
Breath: 4 – 7 – 8
Languages: de, en
Media: ./see.svg
...`,
  JSON: `{
\t"name": "Übung am See", "symbol": "≈", "frequency": 1.1e2, "harmony": null,
\t"breath": [4, 7, 8, 0], "languages": ["de", "en"], "media": [{"name": "see.svg"}]
}`,
  'JSON between fences': `---
{"name": "Übung am See", "symbol": "≈", "frequency": 110, "breath": "4:7:8", "languages": "de,en", "media": "see.svg"}
---`,
}

const LINE_ENDS: Record<string, string> = { Unix: '\n', Windows: '\r\n', 'an old Mac': '\r' }

const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le')
const ENCODINGS: Record<string, (text: string) => Buffer> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-8 with its mark': (text) => Buffer.from(`\uFEFF${text}`),
  'UTF-16 with its mark': (text) => utf16(`\uFEFF${text}`),
  'UTF-16 of the other order': (text) => utf16(`\uFEFF${text}`).swap16(),
}

const ENDINGS = ['', '\n', '\n\n  \n']

function refusal(text: string | Buffer): string {
  try {
    parseGlyph(textOf(Buffer.from(text), 'x.md', 'E_GLYPH_FILE'), 'x.md')
  } catch (error) {
    expect(error).to.be.instanceOf(CodedError).with.property('code', 'E_GLYPH_FILE')
    return (error as Error).message
  }
  throw new Error('it was taken')
}

describe('the file of a glyph', () => {
  for (const [how, fields] of Object.entries(FIELDS))
    for (const [system, lineEnd] of Object.entries(LINE_ENDS))
      it(`is read as it was meant: ${how}, with the line ends of ${system}, in every encoding`, () => {
        for (const [encoding, encode] of Object.entries(ENCODINGS))
          for (const ending of ENDINGS) {
            const file = encode(`${fields}\n\n${GUIDANCE}${ending}`.replaceAll('\n', lineEnd))
            expect(parseGlyph(textOf(file, 'x.md'), 'x.md'), encoding).to.deep.equal(EXPECTED)
          }
      })

  it('may have names that YAML takes for something else', () => {
    for (const name of ['478', 'no', 'true', '2026-01-01', '~', '1.0', '0x10', '4:7'])
      expect(parseGlyph(`---\nname: ${name}\n---\nx`, 'x.md').name).to.equal(name)
  })

  for (const [text, message] of [
    ['', 'x.md: the file is empty'],
    ['# Box\n\nBreathe.', 'x.md:1: it does not begin with a line `---`'],
    ['\n---\nname: a\n', 'x.md:2: the fields that begin here lack the closing line `---`'],
    ['{"name": "a"\n\nBreathe.', 'x.md:1: the JSON that begins here has no end'],
    ['---\n---\nx', 'x.md:2: there are no fields'],
    ['---\nname: a\n---\n', 'x.md:4: there is no guidance below the fields'],
    ['---\nsymbol: a\n---\nx', 'x.md:2: name is missing'],
    ['---\nname: a\nharmny: b\n---\nx', 'x.md:3: a glyph has no field harmny'],
    ['---\nname: a\nconstructor: b\n---\nx', 'x.md:3: a glyph has no field constructor'],
    ['---\nname: a\nName: b\n---\nx', 'x.md:3: name appears twice'],
    ['---\nname: a\nlanguages:\n\t- de\n---\nx', 'x.md:4: Tabs are not allowed as indentation'],
    ['---\nname: &a a\nsymbol: *a\n---\nx', 'x.md:3: the YAML alias *a is not supported; write out its value'],
    ['---\nname: a\nmedia: ../../secret\n---\nx', 'x.md:3: media is not a plain file name'],
    ['---\nname: a\nmedia: [x.png, X.PNG]\n---\nx', 'x.md:3: media lists a name twice'],
    ['---\nname: a\n---\n\nx\ny \u001b[2J', 'x.md:6: the guidance holds a control character (U+001B)'],
    [
      '---\nname: a\nauthor: Jane\n---\nx',
      'x.md:3: author is set by the node that signs the glyph; leave it out, and name people in the guidance instead',
    ],
    ['---\nname: Box #2\n---\nx', 'x.md:2: # would begin a comment'],
    ['---\nname: a\nsymbol: #\n---\nx', 'x.md:3: # would begin a comment'],
    ['---\nname: a\nguidance: b\n---\nx', 'x.md:3: the guidance is given twice, in this field and below the fields'],
  ] as const)
    it(`is refused with its line: ${message}`, () => expect(refusal(text)).to.equal(message))

  it('is refused with all that is wrong in it, and with what is allowed', () => {
    const message = refusal('---\nname: a\nfrequency: fast\ncoherence: 0,7\nbreath: 4\n---\nx')
    const lines = message.split('\n')
    expect(lines).to.have.length(3)
    expect(lines).to.include('x.md:3: frequency cannot be "fast"; allowed: hertz, such as 110 or 0.1')
    expect(message).to.match(/^x\.md:4: coherence cannot be "0,7"/m)
  })

  it('is refused in an encoding that does not say what it is', () => {
    expect(refusal(Buffer.from('---\nname: \u00dcbung\n---\nx', 'latin1'))).to.match(/^x\.md:2: the file is not UTF-8/)
  })

  it('may have its guidance among the fields, as the JSON form has it', () => {
    const fields = { name: 'a "b" \\ c', guidance: 'x: y #2\n\n"z"\t{' }
    expect(parseGlyph(JSON.stringify(fields, null, 2), 'x.json')).to.deep.equal(fields)
    expect(parseGlyph('---\nname: a\nguidance: |\n  b: c #2\n\n  d\n---\n', 'x.md').guidance).to.equal('b: c #2\n\nd')
  })

  it('comes out of an export as it went in, with fields of a newer schema', async () => {
    const mood = { a: [1, null, '2'], '“b”': { '/': { bytes: 'AQI' } } }
    const media = [
      { name: 'a b.png', cid: 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e', type: 'image/png' },
    ]
    const fields = {
      name: '“no” "\\n"',
      symbol: '#',
      breath: [4, 0, 6, 1.5] as [number, number, number, number],
      media,
    }
    const glyph = await signedGlyph({ ...fields, schema: 2, mood, guidance: '    code\n\n---\nend' })
    expect(parseGlyph(formatGlyph(glyph), 'x.md')).to.deep.equal(glyph)
  })

  it('is that of each glyph that comes along, with its drawing', () => {
    const folder = join(ROOT, 'bootstrap/glyphs')
    const files = readdirSync(folder)
    const glyphs = files.filter((file) => file.endsWith('.md'))
    expect(glyphs).to.have.length(12)
    for (const file of glyphs) {
      const { media, breath } = parseGlyph(readFileSync(join(folder, file), 'utf8'), file)
      expect(breath, file).to.not.equal(undefined)
      expect(files).to.include.members(media!.map(({ name }) => name))
    }
    for (const file of files.filter((name) => name.endsWith('.svg')))
      expect(readFileSync(join(folder, file), 'utf8')).to.not.match(/<script|\son\w+=|href|url\(/)
  })
})
