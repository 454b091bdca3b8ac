import { buffer } from 'node:stream/consumers'
import { bytes } from './answer.ts'
import { FRAMES_HEADER } from './frames.ts'
import { Reply } from './reply.ts'
import type { Call } from './serve.ts'

/** Enough to tell a kind of file by how it begins. */
const HEAD_BYTES = 1024
const PDF_TYPE = 'application/pdf'

/** The signatures of files that a browser can show; `.` stands for any byte. */
const BEGINNINGS: readonly [type: string, begins: RegExp][] = [
  [PDF_TYPE, /^%PDF-/],
  ['image/png', /^\x89PNG/s],
  ['image/jpeg', /^\xff\xd8\xff/s],
  ['image/gif', /^GIF8/s],
  ['image/webp', /^RIFF....WEBP/s],
  ['image/avif', /^....ftypavi[fs]/s],
  ['audio/mp4', /^....ftypM4A/s],
  ['video/mp4', /^....ftyp/s],
  ['video/webm', /^.E\xdf\xa3/s],
  ['audio/ogg', /^OggS/s],
  ['audio/flac', /^fLaC/s],
  ['audio/wav', /^RIFF....WAVE/s],
  ['audio/mpeg', /^(ID3|\xff[\xfb\xf3\xf2])/s],
  // A comment ends at the first `-->`. Otherwise a file with many comments would take very long to match.
  ['image/svg+xml', /^\s*(<\?xml[^>]*>\s*)?(<!--((?!-->).)*-->\s*)*<svg[\s>]/s],
]

/** A file that is opened as a page can run nothing, but a picture may still have its own styles. */
const HEADERS = {
  'content-security-policy': "default-src 'none'; style-src 'unsafe-inline'; sandbox; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
  'accept-ranges': 'bytes',
}

/**
 * Chromium ignores `sandbox` for a PDF, whose links and forms would then have the page's origin, and with it the right
 * to use its session. A saved file has neither.
 */
const PDF_HEADERS = { ...HEADERS, 'content-disposition': 'attachment' }

export interface PreviewedFile {
  size: number
  /** Differs whenever the content does. */
  version: string
  read(offset: number, length: number): AsyncIterable<Uint8Array>
}

/** A file with the type that a browser needs to show it, or the part of it that is asked for (RFC 9110 §14). */
export async function preview(call: Call<object>, { size, version, read }: PreviewedFile): Promise<Reply> {
  const type = typeOf(await buffer(read(0, HEAD_BYTES)))
  const etag = `"${version}"`
  // A client that holds a part of another version must get the whole file. No date is ever sent, so none can match.
  const isSame = (call.header('if-range') ?? etag) === etag
  const range = isSame ? rangeOf(call.header('range'), size) : undefined
  if (range === 'outside') return new Reply(416, { ...HEADERS, 'content-range': `bytes */${size}` })
  const { offset, length } = range ?? { offset: 0, length: size }
  const { body, headers } = await bytes(call, read(offset, length), type)
  const isPlain = !('trailer' in headers) && !(FRAMES_HEADER in headers)
  const own = type === PDF_TYPE ? PDF_HEADERS : HEADERS
  const all = { ...headers, ...own, etag, ...(isPlain && { 'content-length': String(length) }) }
  if (range === undefined) return new Reply(200, all, body)
  const part = { 'content-range': `bytes ${offset}-${offset + length - 1}/${size}` }
  return new Reply(206, { ...all, ...part }, body)
}

export function typeOf(head: Uint8Array): string {
  const known = BEGINNINGS.find(([, begins]) => begins.test(Buffer.from(head).toString('latin1')))
  if (known !== undefined) return known[0]
  // The last letter may be cut in two.
  const text = new TextDecoder().decode(head, { stream: true })
  // oxlint-disable-next-line no-control-regex
  return /[\u0000-\u0008\u000e-\u001a\ufffd]/.test(text) ? 'application/octet-stream' : 'text/plain; charset=utf-8'
}

/** @returns undefined if the whole file is meant, which by the standard includes anything but a single range */
export function rangeOf(header: string | undefined, size: number) {
  const [, first = '', last = ''] = /^bytes=(\d{0,15})-(\d{0,15})$/.exec(header ?? '') ?? []
  if (first === '' && last === '') return undefined
  const offset = first === '' ? Math.max(0, size - Number(last)) : Number(first)
  const end = first === '' || last === '' ? size : Math.min(size, Number(last) + 1)
  return offset < end ? { offset, length: end - offset } : 'outside'
}
