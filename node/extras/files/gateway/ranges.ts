import { headerOf, HttpError, type Answer, type Headers, type Request } from './answer.ts'

interface Ranged {
  size: number
  /** They must include the ETag. */
  headers: Headers
  read(offset: number, length: number): NonNullable<Answer['body']>
}

/** Answers with all bytes, or with the range that the request asks for. Of several ranges, the first is sent. */
export function ranged(request: Request, { size, headers, read }: Ranged): Answer {
  const whole = { ...headers, 'accept-ranges': 'bytes', 'content-length': String(size) }
  const range = rangeOf(request, size, headers['etag'])
  if (range === undefined) return { status: 200, headers: whole, body: read(0, size) }
  const [first, last] = range
  if (first > last) return { status: 416, headers: { 'content-range': `bytes */${size}` }, body: '' }
  const length = last - first + 1
  const part = { 'content-length': String(length), 'content-range': `bytes ${first}-${last}/${size}` }
  return { status: 206, headers: { ...whole, ...part }, body: read(first, length) }
}

export function rangedBytes(request: Request, bytes: Uint8Array, headers: Headers): Answer {
  return ranged(request, { size: bytes.length, headers, read: (at, length) => bytes.subarray(at, at + length) })
}

/** @returns the first and the last byte; the first is greater if the range lies beyond the end */
export function rangeOf(request: Request, size: number, etag: string | undefined): [number, number] | undefined {
  const header = headerOf(request, 'range')
  if (header === undefined || (headerOf(request, 'if-range') ?? etag) !== etag) return undefined
  const [, from = '', to = ''] = /^bytes=\s*(\d*)-(\d*)\s*(?:,[\d\s,-]*)?$/i.exec(header) ?? []
  if (from + to === '' || (from !== '' && to !== '' && Number(from) > Number(to)))
    throw new HttpError(400, 'the Range header is malformed; write bytes=FIRST-LAST')
  if (size === 0) return undefined
  if (from === '') return [Math.max(0, size - Number(to)), size - 1]
  return [Number(from), to === '' ? size - 1 : Math.min(Number(to), size - 1)]
}
