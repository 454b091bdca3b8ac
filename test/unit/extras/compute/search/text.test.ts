import { expect } from 'chai'
import { decode } from '../../../../../node/extras/compute/search/text/decode.ts'
import { ENGLISH, languageOf } from '../../../../../node/extras/compute/search/text/languages.ts'
import { textOfHtml, textOfMarkdown } from '../../../../../node/extras/compute/search/text/markup.ts'
import { oneLine, passagesOf, snippetOf } from '../../../../../node/extras/compute/search/text/passages.ts'
import { termsOfLabel, termsOfQuery, termsOfText } from '../../../../../node/extras/compute/search/text/terms.ts'
import { termsNear } from '../../../../../node/extras/compute/search/text/typing.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const finds = (query: string, terms: Int32Array) => terms.some((term) => termsOfQuery(query).has(term))
const read = (pieces: Iterable<string>) => oneLine([...pieces].join('')).trim()

const RUSSIAN = 'Вчера вечером мы гуляли по старому городу и нашли маленькое кафе.'
const JAPANESE = '昨日の夜、私たちは古い町を歩いて、小さな店を見つけました。'
const SAMPLES = [
  ['windows-1251', RUSSIAN],
  ['koi8-r', RUSSIAN],
  ['windows-1253', 'Χθες το βράδυ περπατήσαμε στην παλιά πόλη και βρήκαμε ένα μικρό καφενείο.'],
  ['shift_jis', JAPANESE],
  ['euc-jp', JAPANESE],
  ['euc-kr', '어제 저녁에 우리는 오래된 도시를 걷다가 작은 가게를 찾았다.'],
  ['gb18030', '昨天晚上我们在老城里散步，找到了一家很小的咖啡馆。'],
  ['big5', '昨天晚上我們在老城裡散步，找到了一家很小的咖啡館。'],
  ['windows-1252', 'Hyvää päivää! Tämä sää määrää, pääsemmekö jäälle. Größe, créée, ação, così è già.'],
]

/** Node cannot encode these encodings, so each character is looked up in the decoded list of all bytes and pairs. */
function encoded(text: string, encoding: string): Buffer {
  const highBytes = Array.from({ length: 128 }, (_, at) => 0x80 + at)
  const pairs = highBytes.flatMap((lead) => Array.from({ length: 191 }, (_, at) => [lead, 0x40 + at]))
  const isWide = !/^(windows|koi8)/.test(encoding)
  const codes = isWide ? pairs : highBytes.map((byte) => [byte])
  const list = new TextDecoder(encoding).decode(Buffer.from(codes.flatMap((code) => [...code, 10, 10]))).split(/\n+/)
  return Buffer.from(Array.from(text, (one) => (one < '\x80' ? one.charCodeAt(0) : codes[list.indexOf(one)])).flat())
}

describe('the text that search indexes', () => {
  const TEXT = 'Grüße aus Köln, à bientôt.\n'
  const utf16 = (text: string) => Buffer.from(text, 'utf16le')
  const utf32 = (text: string) => Buffer.from(Uint32Array.from(text, (letter) => letter.codePointAt(0)).buffer)

  it('is decoded from UTF-8, UTF-16, UTF-32 and Latin-1, with and without a byte order mark', () => {
    const marked = `\ufeff${TEXT}`
    const files = [TEXT, marked].flatMap((text) => [Buffer.from(text), utf16(text), utf16(text).swap16()])
    for (const bytes of [...files, utf32(marked), utf32(marked).swap32(), Buffer.from(TEXT, 'latin1')])
      expect(decode(bytes), bytes.toString('hex')).to.deep.equal({ text: TEXT })
  })

  it('survives UTF-8 that is cut within a character', () => {
    expect(decode(Buffer.from(`${TEXT}ü`).subarray(0, -1)).text).to.include('Köln')
  })

  it('keeps the letters of UTF-8 that has a bad byte', () => {
    for (const bytes of [
      [TEXT, '\xfc'],
      ['\xfc', TEXT],
      [TEXT.repeat(10), 'Gr\xfcn', TEXT],
    ]) {
      const parts = bytes.map((part) => Buffer.from(part, part.includes('Köln') ? 'utf8' : 'latin1'))
      expect(decode(Buffer.concat(parts)).text).to.include('Grüße aus Köln')
    }
  })

  it('is decoded as a page declares, and is guessed from the part that is not ASCII', () => {
    const styles = `<style>${'p { margin: 0 }\n'.repeat(800)}</style>`
    const [yes, sentence] = ['да', 'Договор аренды квартиры был подписан в январе, и ключи лежат у соседей. '.repeat(4)]
    const inCp1251 = (text: string) =>
      Buffer.from(Array.from(text, (letter) => letter.charCodeAt(0) - (letter > '~' ? 0x350 : 0)))
    for (const head of [`<meta charset=windows-1251>${styles}`, `${styles}<meta charset="windows-1251">`])
      expect(decode(inCp1251(`${head}<p>${yes}`), 'saved.html').text).to.include(yes)
    expect(decode(inCp1251(styles + sentence), 'notes.txt').text).to.include(sentence)
  })

  inFull.it('is decoded from the older encodings of other scripts, which a plain file does not declare', () => {
    for (const [encoding, text] of SAMPLES) expect(decode(encoded(text, encoding)), encoding).to.deep.equal({ text })
  })

  it('is not taken from binary or broken files', () => {
    const numbers = Buffer.from(Uint16Array.from({ length: 999 }, (_, at) => at % 40).buffer)
    for (const bytes of [Buffer.alloc(64), Buffer.from('\x7fELF\x02\x01\x01\0\0'), numbers])
      expect(decode(bytes)).to.deep.equal({ skipped: 'binary' })
    expect(decode(Buffer.from('fffe000041000000ffffffff', 'hex'))).to.have.property('skipped')
  })

  it('is what a reader sees of HTML and Markdown', () => {
    const html =
      '<!doctype html><title>A &amp; B</title><STYLE>p{}</STYLE><!-- <p>no</p> --><p class="a>b">un<b>broken</b></p>' +
      '<script>if (a < b) "</p>"</script>1 < 2<img alt="caf&eacute;"><li>&#x41;&#66;&#99999999;&constructor'
    expect(read(textOfHtml(html))).to.equal('A & B unbroken 1 < 2 café AB\ufffd&constructor')
    expect(read(textOfMarkdown('# Title\n- a [link](http://x.y/z) and `Map<K>`\n```sh\nls\n```'))).to.equal(
      'Title a link and Map<K> ls',
    )
  })

  inFull.it('is read to its end however broken the markup is', () => {
    for (const piece of [
      '<',
      '<a ',
      '<!--',
      '<a b="',
      '<script>',
      '<b>',
      '&a;',
      '[',
      '[a](',
      '&',
      '<img alt="a">',
      '- ',
    ])
      for (const reader of [textOfHtml, textOfMarkdown])
        expect(read(reader(`start ${piece.repeat(30_000)}`)), piece).to.match(/^start/)
  })

  it('is cut into bounded passages that lose no word', () => {
    const words = Array.from({ length: 1000 }, (_, at) => `w${at}${at % 17 === 0 ? '.' : ''}`)
    const passages = [...passagesOf(words.join(' '))]
    expect(passages.join(' ')).to.equal(words.join(' '))
    expect(Math.max(...passages.map((passage) => passage.split(' ').length))).to.be.at.most(128)
    for (const text of ['x'.repeat(5000), '東'.repeat(5000), '😀'.repeat(5000), `${'𠮷'.repeat(999)}a`.repeat(3)])
      expect([...passagesOf(text)].every((passage) => passage.length <= 1000 && passage.isWellFormed())).to.equal(true)
  })

  it('matches across case, accents, endings and scripts without spaces', () => {
    const pairs = [
      ['restoring', 'It was RESTORED.'],
      ['strasse cafe', 'Straße'],
      ['cafe', 'cafe\u0301s'],
      ['москва', 'МОСКВА'],
      ['天気', '東京の天気は晴れ'],
      ['猫', '我的猫很好'],
      ['kairos', '使用Kairos搜索'],
      ['データ', 'ﾃﾞｰﾀを保存'],
      ['ภาษา', 'ฉันรักภาษาไทย'],
      ['서울', '서울에서'],
      ['हिन्दी', 'यह हिन्दी है'],
      ['∞', 'the sign ∞'],
      ['to be', 'to be or not'],
    ]
    for (const [query, text] of pairs) expect(finds(query, termsOfText(text)), query).to.equal(true)
    for (const [query, text] of [
      ['京都', '東京の都市'],
      ['the cat', 'the dog'],
      ['"(*:^', 'a "(*:^'],
    ])
      expect(finds(query, termsOfText(text)), query).to.equal(false)
  })

  it('matches the parts and beginnings of a name', () => {
    for (const query of ['return', '2024', 'taxr', 'papers', 'taxReturn2024.pdf'])
      expect(finds(query, termsOfLabel('papers/taxReturn2024.pdf', 'taxReturn2024.pdf')), query).to.equal(true)
  })

  it('matches four or more letters from the middle of a name', () => {
    const name = 'Hausratversicherung_20240315.pdf'
    for (const query of ['versicherung', 'Versicherungen', 'sicher', '0315'])
      expect(finds(query, termsOfLabel(name, name)), query).to.equal(true)
    for (const query of ['rat', 'versuch']) expect(finds(query, termsOfLabel(name, name)), query).to.equal(false)
  })

  it('matches other endings in the main European languages, and marks the word', () => {
    for (const [query, word, text] of [
      ['Haus', 'Häuser', 'Die Häuser sind nicht versichert.'],
      ['cheval', 'chevaux', 'Les chevaux sont dans le pré.'],
      ['pagar', 'pagaron', 'Los clientes pagaron el alquiler.'],
      ['fattura', 'fatture', 'Le fatture della casa sono qui.'],
      ['informação', 'informações', 'As informações não estão no contrato.'],
      ['rekening', 'rekeningen', 'De rekeningen van het huis.'],
      ['räkning', 'räkningarna', 'Jag har inte räkningarna och är ledsen.'],
      ['regning', 'regningerne', 'Jeg har ikke set regningerne af huset.'],
      ['regning', 'regningene', 'Jeg liker ikke å betale regningene.'],
      ['talo', 'talossa', 'Hän on talossa ja nukkuu.'],
      ['factura', 'facturile', 'Facturile și actele sunt pe masă, facturile.'],
      ['книга', 'книгами', 'Полка с книгами.'],
      ['книга', 'книгами', 'Це полиця із книгами.'],
      ['δρόμος', 'δρόμου', 'Το τέλος του δρόμου.'],
    ]) {
      expect(finds(query, termsOfText(text, languageOf(text))), query).to.equal(true)
      const { snippet, marks } = snippetOf(text, termsOfQuery(query))
      expect(marks.map(([start, end]) => snippet.slice(start, end))).to.include(word)
    }
  })

  it('keeps the language for a passage that shows none, and gives English words no foreign stem', () => {
    const german = languageOf('Das ist ein Brief.')
    expect(languageOf('Rechnungen 2024', german)).to.equal(german)
    expect(languageOf('It was a car, and a die.', german)).to.equal(ENGLISH)
    expect(finds('care', termsOfText('It was a car.'))).to.equal(false)
  })

  it('is found in spite of one typing mistake, but not of two or in a short word', async () => {
    const [english, russian, short] = termsOfText('insurance договор cart')
    const near = (query: string) => termsNear(query, async () => {})
    for (const query of ['insurnace', 'insuance', 'insurrance', 'Inzurance', 'nsurance'])
      expect(await near(query), query).to.include(english)
    expect(await near('догавор')).to.include(russian)
    expect(await near('inzurnace')).not.to.include(english)
    expect(await near('cort')).not.to.include(short)
  })

  it('gives a snippet around the most words of the query, and marks them', () => {
    const passage = `backup ${'filler '.repeat(60)}restore the backups now ${'filler '.repeat(60)}`
    const { snippet, marks } = snippetOf(passage, termsOfQuery('restore a backup'))
    expect(snippet).to.match(/^…filler .* filler…$/)
    expect(marks.map(([start, end]) => snippet.slice(start, end))).to.deep.equal(['restore', 'backups'])
  })
})
