import { isUtf8 } from 'node:buffer'

const utf8 = (type: string): string => `${type}; charset=utf-8`
export const HTML = utf8('text/html')
export const TEXT = utf8('text/plain')
export const BYTES = 'application/octet-stream'
/** A stored page gets no character set, because the header would override the one that the page declares. */
const PAGE = 'text/html'

const EXTENSIONS: Readonly<Record<string, string>> = {
  [PAGE]: 'html htm',
  [TEXT]: 'txt log',
  [utf8('text/calendar')]: 'ics',
  [utf8('text/css')]: 'css',
  [utf8('text/csv')]: 'csv',
  [utf8('text/javascript')]: 'js mjs cjs',
  [utf8('text/markdown')]: 'md',
  [utf8('text/vtt')]: 'vtt',
  [utf8('text/xml')]: 'xml',
  'application/atom+xml': 'atom',
  'application/epub+zip': 'epub',
  'application/gzip': 'gz tgz',
  'application/json': 'json map',
  'application/ld+json': 'jsonld',
  'application/manifest+json': 'webmanifest',
  'application/pdf': 'pdf',
  'application/rss+xml': 'rss',
  'application/vnd.openxmlformats-officedocument.presentationml.presentation': 'pptx',
  'application/vnd.openxmlformats-officedocument.spreadsheetml.sheet': 'xlsx',
  'application/vnd.openxmlformats-officedocument.wordprocessingml.document': 'docx',
  'application/wasm': 'wasm',
  'application/x-tar': 'tar',
  'application/xhtml+xml': 'xhtml',
  'application/zip': 'zip',
  'audio/aac': 'aac',
  'audio/flac': 'flac',
  'audio/mp4': 'm4a',
  'audio/mpeg': 'mp3',
  'audio/ogg': 'ogg oga opus',
  'audio/wav': 'wav',
  'font/otf': 'otf',
  'font/ttf': 'ttf',
  'font/woff': 'woff',
  'font/woff2': 'woff2',
  'image/avif': 'avif',
  'image/bmp': 'bmp',
  'image/gif': 'gif',
  'image/jpeg': 'jpg jpeg',
  'image/png': 'png',
  'image/svg+xml': 'svg',
  'image/tiff': 'tif tiff',
  'image/webp': 'webp',
  'image/x-icon': 'ico',
  'video/mp4': 'mp4 m4v',
  'video/ogg': 'ogv',
  'video/quicktime': 'mov',
  'video/webm': 'webm',
  'video/x-matroska': 'mkv',
}
const BY_EXTENSION = new Map(
  Object.entries(EXTENSIONS).flatMap(([type, all]) => all.split(' ').map((one) => [one, type] as const)),
)

/** How binary files begin, read as Latin-1. */
/* oxlint-disable no-control-regex */
const SIGNATURES: readonly (readonly [RegExp, string])[] = [
  [/^\x89PNG/, 'image/png'],
  [/^\xff\xd8\xff/, 'image/jpeg'],
  [/^GIF8[79]a/, 'image/gif'],
  [/^BM.{12}[\x0c\x28\x6c\x7c]\0\0\0/s, 'image/bmp'],
  [/^(II\*\0|MM\0\*)/, 'image/tiff'],
  [/^RIFF.{4}WEBP/s, 'image/webp'],
  [/^RIFF.{4}WAVE/s, 'audio/wav'],
  [/^.{4}ftypavif/s, 'image/avif'],
  [/^.{4}ftyphei[cx]/s, 'image/heic'],
  [/^.{4}ftypM4A/s, 'audio/x-m4a'],
  [/^.{4}ftypqt/s, 'video/quicktime'],
  [/^.{4}ftyp/s, 'video/mp4'],
  [/^\0\0\x01\0/, 'image/x-icon'],
  [/^\x1aE\xdf\xa3.{0,40}matroska/s, 'video/x-matroska'],
  [/^\x1aE\xdf\xa3/, 'video/webm'],
  [/^(ID3[\x02-\x04]|\xff[\xfa\xfb\xf2\xf3\xe2\xe3])/, 'audio/mpeg'],
  [/^OggS/, 'audio/ogg'],
  [/^fLaC/, 'audio/flac'],
  [/^wOFF/, 'font/woff'],
  [/^wOF2/, 'font/woff2'],
  [/^%PDF-/, 'application/pdf'],
  [/^\x1f\x8b/, 'application/gzip'],
  [/^PK(\x03\x04|\x05\x06)/, 'application/zip'],
  [/^.{257}ustar/s, 'application/x-tar'],
  [/^\0asm/, 'application/wasm'],
  [/^\xff\xfe/, 'text/plain; charset=utf-16le'],
  [/^\xfe\xff/, 'text/plain; charset=utf-16be'],
]
/* oxlint-enable no-control-regex */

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
  return BY_EXTENSION.get(/\.(\w+)$/.exec(name)?.[1]?.toLowerCase() ?? '')
}

/** @param start - the first `SNIFFED_BYTES` of a file */
export function typeByContent(start: Buffer): string {
  const latin1 = start.toString('latin1')
  const text = latin1.replace(/^\xef\xbb\xbf/, '')
  const isWhole = start.length < SNIFFED_BYTES
  const known = SIGNATURES.find(([signature]) => signature.test(latin1))?.[1] ?? markupType(text)
  if (known !== undefined) return known
  if (start.some((byte) => byte < 9)) return BYTES
  if (isJson(text, isWhole)) return 'application/json'
  // The last character may have been cut.
  const cuts = isWhole ? [0] : [0, 1, 2, 3]
  return cuts.some((cut) => isUtf8(start.subarray(0, start.length - cut))) ? TEXT : 'text/plain; charset=iso-8859-1'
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
  if (!/^\s*[{[]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
