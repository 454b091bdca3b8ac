import { isUtf8 } from 'node:buffer'

const utf8 = (type: string): string => `${type}; charset=utf-8`
export const HTML = utf8('text/html')
export const TEXT = utf8('text/plain')
export const BYTES = 'application/octet-stream'

const EXTENSIONS: Readonly<Record<string, string>> = {
  [HTML]: 'html htm',
  [TEXT]: 'txt log',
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
  'application/manifest+json': 'webmanifest',
  'application/pdf': 'pdf',
  'application/rss+xml': 'rss',
  'application/wasm': 'wasm',
  'application/x-tar': 'tar',
  'application/xhtml+xml': 'xhtml',
  'application/zip': 'zip',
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
  'image/gif': 'gif',
  'image/jpeg': 'jpg jpeg',
  'image/png': 'png',
  'image/svg+xml': 'svg',
  'image/webp': 'webp',
  'image/x-icon': 'ico',
  'video/mp4': 'mp4 m4v',
  'video/quicktime': 'mov',
  'video/webm': 'webm',
}
const BY_EXTENSION = new Map(
  Object.entries(EXTENSIONS).flatMap(([type, all]) => all.split(' ').map((one) => [one, type] as const)),
)

/** How files begin, read as Latin-1. */
const SIGNATURES: readonly (readonly [RegExp, string])[] = [
  [/^(\xef\xbb\xbf)?\s*<(!doctype html|html|head|body|script|h1|div|p|title)[\s>]/i, HTML],
  [/^\s*(<\?xml[^>]*>\s*)?<svg[\s>]/, 'image/svg+xml'],
  [/^\s*(\[\s*)?\{\s*"[^"\n]*"\s*:/, 'application/json'],
  [/^\x89PNG/, 'image/png'],
  [/^\xff\xd8\xff/, 'image/jpeg'],
  [/^GIF8[79]a/, 'image/gif'],
  [/^RIFF.{4}WEBP/s, 'image/webp'],
  [/^RIFF.{4}WAVE/s, 'audio/wav'],
  [/^.{4}ftypavif/s, 'image/avif'],
  [/^.{4}ftyp/s, 'video/mp4'],
  [/^.E\xdf\xa3/s, 'video/webm'],
  [/^ID3/, 'audio/mpeg'],
  [/^OggS/, 'audio/ogg'],
  [/^%PDF-/, 'application/pdf'],
]
export const SNIFFED_BYTES = 512

export function typeByName(name: string): string | undefined {
  return BY_EXTENSION.get(/\.(\w+)$/.exec(name)?.[1]?.toLowerCase() ?? '')
}

/** @param start - the first `SNIFFED_BYTES` of a file */
export function typeByContent(start: Buffer): string {
  const text = start.toString('latin1')
  const known = SIGNATURES.find(([signature]) => signature.test(text))?.[1]
  if (known !== undefined) return known
  // The last character may have been cut.
  const cuts = start.length < SNIFFED_BYTES ? [0] : [0, 1, 2, 3]
  const isText = !start.some((byte) => byte < 9) && cuts.some((cut) => isUtf8(start.subarray(0, start.length - cut)))
  return isText ? TEXT : BYTES
}
