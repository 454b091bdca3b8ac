import mime from 'mime'
import { jsonIn } from '../../../../protocols/shared/json-in.ts'
import { decoderFor, textIn } from '../../../base/text/decode.ts'

const utf8 = (type: string): string => `${type}; charset=utf-8`
export const HTML = utf8('text/html')
export const TEXT = utf8('text/plain')
export const BYTES = 'application/octet-stream'
/** A stored page gets no character set, because the header would override the one that the page declares. */
const PAGE = 'text/html'

/** The registry of types gives these endings to other formats, such as video, so the content decides. */
const SOURCE_NAME = /\.([cm]?ts|org|rs|sql|toml)$/i

/** One item that may precede the first element: a processing instruction, a comment or a document type. */
const PROLOGUE_ITEM = /\s*(?:<\?.*?\?>|<!--.*?-->|<!doctype[^>[]*(?:\[.*?\]\s*)?>)/isy
const PAGE_ELEMENT = /^(html|head|body|script|iframe|style|title|table|font|div|h1|br|a|b|p)$/i
const ROOT_ELEMENTS: ReadonlyMap<string, string> = new Map([
  ['svg', 'image/svg+xml'],
  ['rss', 'application/rss+xml'],
  ['feed', 'application/atom+xml'],
])

/** Kubo reads the same number of bytes. */
export const SNIFFED_BYTES = 3072

export function typeByName(name: string): string | undefined {
  const type = /\.\w+$/.test(name) && !SOURCE_NAME.test(name) ? mime.getType(name.replace(/\.cjs$/i, '.js')) : null
  // Browsers would only download a file of an unregistered type, even if it is text.
  if (type === null || type === BYTES || type.includes('/x-')) return undefined
  return type.startsWith('text/') && type !== PAGE ? utf8(type) : type
}

/** @param start - the first `SNIFFED_BYTES` of a file */
export async function typeByContent(start: Buffer): Promise<string> {
  const { encoding } = decoderFor(start)
  if (encoding !== 'utf-8') return `text/plain; charset=${encoding}`
  const text = start.toString('latin1').replace(/^\xef\xbb\xbf/, '')
  const isWhole = start.length < SNIFFED_BYTES
  const markup = markupType(text)
  if (markup !== undefined) return markup
  // Some signatures are only two letters, with which a text may begin too.
  if (start.some((byte) => byte < 9) || text.startsWith('%PDF-')) {
    const { fileTypeFromBuffer } = await import('file-type')
    return (await fileTypeFromBuffer(start).catch(() => undefined))?.mime ?? BYTES
  }
  if (isJson(text, isWhole)) return 'application/json'
  return textIn(start, !isWhole) === undefined ? 'text/plain; charset=iso-8859-1' : TEXT
}

/** The first element decides, so a page that contains a picture is still a page. */
function markupType(text: string): string | undefined {
  let end = 0
  PROLOGUE_ITEM.lastIndex = 0
  while (PROLOGUE_ITEM.test(text)) end = PROLOGUE_ITEM.lastIndex
  const root = /^\s*<(\w+)[\s/>]/.exec(text.slice(end))?.[1] ?? ''
  const type = ROOT_ELEMENTS.get(root)
  const isXml = /^\s*<\?xml/.test(text)
  // oxlint-disable-next-line kairos/no-english-match -- this is HTML
  if (!isXml && (PAGE_ELEMENT.test(root) || /<!doctype html/i.test(text.slice(0, end)))) return PAGE
  if (type !== undefined || !isXml) return type
  if (root === 'html') return 'application/xhtml+xml'
  return `text/xml; charset=${/^[^>]*encoding=["']([\w.-]{1,40})["']/.exec(text)?.[1] ?? 'utf-8'}`
}

function isJson(text: string, isWhole: boolean): boolean {
  if (!isWhole) return /^\s*(\{\s*"[^"\n]*"\s*:|\[\s*([{["]|-?[\d.]+\s*,))/.test(text)
  return /^\s*[{[]/.test(text) && jsonIn(text) !== undefined
}
