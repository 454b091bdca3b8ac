import { readFileSync } from 'node:fs'
import { constants, deflateRawSync, deflateSync } from 'node:zlib'
import { expect } from 'chai'
import { zipSync } from 'fflate'
import { DocumentReader, type Limits } from '../../../../../node/extras/compute/search/documents/reader.ts'
import { oneLine } from '../../../../../node/extras/compute/search/text/passages.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const fixture = (name: string) => readFileSync(`test/fixtures/documents/${name}`)
const zipOf = (parts: Record<string, string | Buffer>) =>
  Buffer.from(
    zipSync(Object.fromEntries(Object.entries(parts).map(([name, part]) => [name, Buffer.from(part)])), { level: 0 }),
  )
const docxOf = (xml: string | Buffer) => zipOf({ 'word/document.xml': xml })

/** A PDF of one page, whose content is the zlib stream. PDF.js rebuilds the missing table of offsets. */
const pdfOf = (stream: Buffer) =>
  Buffer.concat([
    Buffer.from(
      '%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n' +
        '3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 99 99]/Contents 4 0 R>>endobj\n' +
        `4 0 obj<</Filter/FlateDecode/Length ${stream.length}>>stream\n`,
    ),
    stream,
    Buffer.from('\nendstream endobj\ntrailer<</Root 1 0 R>>\n%%EOF\n'),
  ])

inFull.describe('the reader of documents', () => {
  const readers: DocumentReader[] = []
  function readerOf(limits: Partial<Limits> = {}) {
    const reader = new DocumentReader({ maxChars: 10_000, ...limits })
    readers.push(reader)
    async function read(bytes: Buffer, signal = new AbortController().signal) {
      const reading = await reader.read(bytes, '', signal)
      return reading && ('text' in reading ? oneLine(reading.text).trim() : reading)
    }
    return { reader, read }
  }
  const { reader, read } = readerOf()
  after(() => Promise.all(readers.map((one) => one.stop())))

  const LETTER = 'Rental agreement The deposit is due in März & April. garage cellar landlord'
  const FORM = 'Your house insurance policy Okafor second page'
  for (const [names, text] of [
    ['letter.pdf letter.docx letter.odt', LETTER],
    ['costs.xlsx costs.ods', 'item cost plumber 1234.5 roofer 99 chimney'],
    ['inline.xlsx', 'plumber 1234.5 chimney'],
    ['slides.pptx slides.odp', 'Holiday ferry island Budget tickets passport'],
    ['form.pdf restricted.pdf', FORM],
  ])
    it(`gives the words of ${names} in their order`, async () => {
      for (const name of names.split(' ')) expect(await read(fixture(name)), name).to.equal(text)
    })

  it('leaves out deleted text and the second copy of a text box, also in UTF-16', async () => {
    const xml =
      '\ufeff<w:p><w:t>kept</w:t><w:tab/><w:del><w:delText>gone</w:delText></w:del>' +
      '<mc:Choice><w:t>box</w:t></mc:Choice><mc:Fallback><w:t>box</w:t></mc:Fallback></w:p>'
    for (const bytes of [Buffer.from(xml), Buffer.from(xml, 'utf16le')])
      expect(await read(docxOf(bytes))).to.equal('kept box')
  })

  it('tells why it reads no text from a file', async () => {
    for (const name of ['locked.pdf', 'locked.docx', 'locked.odt'])
      expect(await read(fixture(name)), name).to.deep.equal({ skipped: 'encrypted' })
    for (const bytes of [fixture('blank.pdf'), zipOf({ 'notes.txt': 'an archive' })])
      expect(await read(bytes)).to.deep.equal({ skipped: 'binary' })
    for (const name of ['letter.pdf', 'letter.docx', 'costs.ods'])
      expect(await read(fixture(name).subarray(0, 3000)), name).to.deep.equal({ skipped: 'malformed' })
    expect(await read(Buffer.from('a text about %PDF-1.7'))).to.equal(undefined)
  })

  it('answers for a file that is damaged at any place', async () => {
    for (const name of ['form.pdf', 'letter.docx', 'costs.ods'])
      for (let at = 8; at < fixture(name).length - 40; at += 499) {
        const answer = await read(fixture(name).fill(0xa5, at, at + 40))
        if (typeof answer !== 'string')
          expect(answer.skipped, `${name} ${at}`).to.be.oneOf(['malformed', 'binary', 'huge'])
      }
  })

  it('refuses too much text, and an archive that declares too much', async () => {
    expect(await read(docxOf(`<t>${'x'.repeat(10_000)}</t>`))).to.have.length(10_000)
    expect(await read(docxOf(`<t>${'x'.repeat(10_001)}</t>`))).to.deep.equal({ skipped: 'huge' })
    const archive = docxOf('<t>small</t>')
    archive.writeUInt32LE(2 ** 30, archive.indexOf('PK\x01\x02') + 24)
    expect(await read(archive)).to.deep.equal({ skipped: 'huge' })
  })

  it('ends a process that needs too much memory, and reads the next file', async () => {
    const small = readerOf({ memoryBytes: 256 * 2 ** 20 })
    const mebibyte = deflateRawSync(Buffer.alloc(2 ** 20, ' '), { finishFlush: constants.Z_FULL_FLUSH })
    const gibibyte = Buffer.concat([deflateSync('').subarray(0, 2), ...Array(1024).fill(mebibyte), deflateRawSync('')])
    expect(await small.read(pdfOf(gibibyte))).to.deep.equal({ skipped: 'huge' })
    expect(small.reader.pid).to.equal(undefined)
    expect(await small.read(fixture('form.pdf'))).to.equal(FORM)
  })

  const endless = () => docxOf('<a/>'.repeat(20_000_000))

  it('ends a process that needs too much time', async () => {
    const hasty = readerOf({ cpuMs: 100 })
    expect(await hasty.read(endless())).to.deep.equal({ skipped: 'huge' })
    expect(hasty.reader.pid).to.equal(undefined)
  })

  it('tries again later if its process is killed, and ends the process when the caller leaves', async () => {
    await read(fixture('letter.docx'))
    const lost = read(endless())
    await new Promise(setImmediate)
    process.kill(reader.pid, 'SIGKILL')
    expect(await lost).to.deep.equal({ skipped: 'unavailable' })
    const leaving = new AbortController()
    const left = read(endless(), leaving.signal).catch((error) => error)
    await new Promise(setImmediate)
    leaving.abort('left')
    expect([await left, reader.pid]).to.deep.equal(['left', undefined])
  })
})
