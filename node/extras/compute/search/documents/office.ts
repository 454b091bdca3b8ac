/** Reads Office Open XML (docx, xlsx, pptx) and OpenDocument. Both are ZIP archives of XML files. */
import { unzipSync } from 'fflate'
import { Parser } from 'htmlparser2'
import { decoderFor } from '../../../../base/text/decode.ts'
import { Unreadable, type Write } from './types.ts'

/** The limit on the unpacked size of the parts that are read. Pictures are never unpacked. */
const MAX_XML_BYTES = 134_217_728
const PIECE_BYTES = 65_536

const STRINGS = /^xl\/sharedStrings\.xml$/i
/** The parts that hold text, in the order in which they are read. */
const OPEN_XML_PARTS = [
  /^word\/document\d*\.xml$/,
  /^word\/(header\d*|footer\d*|footnotes|endnotes|comments)\.xml$/,
  /^ppt\/slides\/[^/]+\.xml$/,
  /^ppt\/notesSlides\/[^/]+\.xml$/,
  /^xl\/worksheets\/[^/]+\.xml$/,
  /^xl\/comments(\/comment)?\d*\.xml$/,
]
const MANIFEST = 'META-INF/manifest.xml'
const OPEN_DOCUMENT_PARTS = ['mimetype', 'content.xml', 'styles.xml']

/** Names elements without their prefix, which each program may choose. */
interface Dialect {
  /** Elements whose text is read. */
  text: readonly string[]
  /** Elements whose text is left out, even inside those. */
  hidden: readonly string[]
  /** Elements that part two words. */
  gaps: readonly string[]
}

const OPEN_XML: Dialect = {
  text: ['t', 'v'],
  // A fallback repeats a text box for older programs, `rPh` gives a pronunciation, and `fld` the number of a slide.
  hidden: ['Fallback', 'rPh', 'fld', 'moveFrom'],
  gaps: ['p', 'br', 'cr', 'tab', 'noBreakHyphen', 'c', 'comment'],
}
const OPEN_DOCUMENT: Dialect = {
  text: ['p', 'h'],
  hidden: ['tracked-changes', 'binary-data', 'note-citation', 'creator', 'sheet-name', 'page-number'],
  gaps: ['p', 'h', 's', 'tab', 'line-break', 'annotation', 'frame'],
}

type OnElement = (name: string, attributes: Record<string, string>) => void

function visit(xml: Uint8Array, { text, hidden, gaps }: Dialect, write: Write, onElement?: OnElement): void {
  let [inText, inHidden, hasWords] = [0, 0, false]
  const pass = (qualified: string, step: 1 | -1): string => {
    const name = qualified.slice(qualified.indexOf(':') + 1)
    if (text.includes(name)) inText += step
    if (hidden.includes(name)) inHidden += step
    if (hasWords && gaps.includes(name)) write(' ')
    hasWords &&= !gaps.includes(name)
    return name
  }
  const parser = new Parser(
    {
      onopentag(qualified, attributes) {
        const name = pass(qualified, 1)
        onElement?.(name, attributes)
      },
      onclosetag: (qualified) => void pass(qualified, -1),
      ontext(piece) {
        if (inText === 0 || inHidden > 0) return
        hasWords = true
        write(piece)
      },
    },
    { xmlMode: true },
  )
  const decoder = decoderFor(xml)
  for (let at = 0; at < xml.length; at += PIECE_BYTES)
    parser.write(decoder.decode(xml.subarray(at, at + PIECE_BYTES), { stream: true }))
  parser.end()
}

function readOpenXml(parts: Record<string, Uint8Array>, write: Write): void {
  const names = Object.keys(parts).sort(new Intl.Collator('en', { numeric: true }).compare)
  // A cell of a spreadsheet holds the number of its text in this list.
  const strings: string[] = []
  for (const name of names.filter((one) => STRINGS.test(one)))
    visit(
      parts[name]!,
      OPEN_XML,
      (piece) => (strings[strings.length - 1] += piece),
      (element) => void (element === 'si' && strings.push('')),
    )
  // The number may arrive in two pieces. The gap after the cell ends it.
  let number: string | undefined
  const writeCell = (piece: string): void => {
    if (number === undefined) write(piece)
    else if (piece !== ' ') number += piece
    else write(`${strings[Number(number)] ?? ''} `)
  }
  const onElement: OnElement = (element, { t }) => {
    if (element === 'c' || element === 'p' || element === 'comment') number = t === 's' ? '' : undefined
  }
  for (const name of OPEN_XML_PARTS.flatMap((pattern) => names.filter((one) => pattern.test(one))))
    visit(parts[name]!, OPEN_XML, writeCell, onElement)
}

function unzip(bytes: Uint8Array, isWanted: (name: string) => boolean): Record<string, Uint8Array> {
  let total = 0
  return unzipSync(bytes, {
    filter({ name, originalSize }) {
      if (!isWanted(name)) return false
      if ((total += originalSize) > MAX_XML_BYTES) throw new Unreadable('huge')
      return true
    },
  })
}

export function readOffice(bytes: Uint8Array, write: Write): void {
  const manifest = unzip(bytes, (name) => name === MANIFEST)[MANIFEST]
  const isOpenXml = (name: string): boolean => [STRINGS, ...OPEN_XML_PARTS].some((pattern) => pattern.test(name))
  if (manifest === undefined) return readOpenXml(unzip(bytes, isOpenXml), write)
  if (Buffer.from(manifest).includes('encryption-data')) throw new Unreadable('encrypted')
  const parts = unzip(bytes, (name) => OPEN_DOCUMENT_PARTS.includes(name))
  // The styles of a text hold its headers and footers, whereas those of other documents hold placeholders.
  const isText = Buffer.from(parts['mimetype'] ?? []).includes('opendocument.text')
  for (const xml of [parts['content.xml'], isText && parts['styles.xml']]) if (xml) visit(xml, OPEN_DOCUMENT, write)
}
