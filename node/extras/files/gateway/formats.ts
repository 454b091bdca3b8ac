import { headerOf, HttpError, type Request } from './answer.ts'

/** The values of `?format=`, and their media types. */
export const FORMATS = {
  raw: 'application/vnd.ipld.raw',
  car: 'application/vnd.ipld.car',
  'ipns-record': 'application/vnd.ipfs.ipns-record',
  tar: 'application/x-tar',
  'dag-json': 'application/vnd.ipld.dag-json',
  'dag-cbor': 'application/vnd.ipld.dag-cbor',
  json: 'application/json',
  cbor: 'application/cbor',
} as const

export type Format = keyof typeof FORMATS

const BY_TYPE = new Map(Object.entries(FORMATS).map(([format, type]) => [type as string, format as Format]))

export interface Asked {
  /** Absent if the client takes the content as a file or a directory. */
  format?: Format
  /** The parameters of the media type in the Accept header, such as `dups`. */
  params: Record<string, string>
}

/** Reads the format from the query, or else from the Accept header. @throws {HttpError} 400 */
export function formatOf(request: Request): Asked {
  const accepted = (headerOf(request, 'accept') ?? '')
    .split(',')
    .map(parseAccepted)
    .filter(({ format, params }) => format !== undefined && Number(params['q'] ?? 1) > 0)
    .sort((one, other) => Number(other.params['q'] ?? 1) - Number(one.params['q'] ?? 1))
  const format = request.query.get('format') ?? ''
  if (format === '') return accepted[0] ?? { params: {} }
  if (!Object.hasOwn(FORMATS, format))
    throw new HttpError(400, `format must be one of ${Object.keys(FORMATS).join(', ')}`)
  return accepted.find((one) => one.format === format) ?? { format: format as Format, params: {} }
}

function parseAccepted(text: string): Asked {
  const [type = '', ...pairs] = text.split(';').map((part) => part.trim().toLowerCase())
  const format = BY_TYPE.get(type)
  return { ...(format && { format }), params: Object.fromEntries(pairs.map((pair) => pair.split('='))) }
}

/** A client can check these formats against the CID or the key that it asked for. */
export function isVerifiable({ format }: Asked): boolean {
  return format === 'raw' || format === 'car' || format === 'ipns-record'
}

/** The Content-Disposition header. The query can choose the file's name, and ask for a download. */
export function dispositionOf({ query }: Request, usual?: { name: string; isAttachment: boolean }) {
  const name = query.get('filename') || usual?.name
  const kind = usual?.isAttachment === true || query.get('download') === 'true' ? 'attachment' : 'inline'
  if (name === undefined) return kind === 'inline' ? {} : { 'content-disposition': kind }
  const ascii = name.replace(/[^\x20-\x7e]|["\\]/gu, '_')
  const escaped = encodeURIComponent(name).replace(/['()*]/g, (one) => `%${one.charCodeAt(0).toString(16)}`)
  return { 'content-disposition': `${kind}; filename="${ascii}"; filename*=UTF-8''${escaped}` }
}
