import type { IncomingHttpHeaders } from 'node:http'
import type { CID } from 'multiformats/cid'
import type { GetBlock } from '../../../files/content/index.ts'

export type Headers = Record<string, string>

/** A request, whether it came by HTTP/1.1 or HTTP/2. */
export interface Request {
  method: string
  /** The Host header, or the authority. */
  host: string
  /** The path as it was sent, with its escapes. */
  path: string
  /** The query with its `?`, or the empty string. */
  search: string
  query: URLSearchParams
  headers: IncomingHttpHeaders
  isTls: boolean
  signal: AbortSignal
}

export interface Answer {
  status: number
  headers: Headers
  /** The gateway has written this page itself, so a later version may write it differently. */
  isGenerated?: true
  /** A function is not called for a HEAD request. */
  body?: string | Uint8Array | (() => AsyncIterable<Uint8Array>)
}

/** The blocks that one request may read. */
export interface Blocks {
  get: GetBlock
  signal: AbortSignal
}

/** What a request's path leads to. */
export interface Target {
  cid: CID
  /** The CID after each segment, beginning with the root. */
  roots: CID[]
  /** The blocks that prove the path, without the last one. */
  proof: { cid: CID; bytes: Uint8Array }[]
  /** Whether the path ends at a field within the block. */
  isInsideBlock: boolean
}

/** Ends a request with this status. The message is sent to the client. */
export class HttpError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

/** The one answer for everything that is not public, whether the node holds it or not. */
export function notPublic(): HttpError {
  return new HttpError(404, 'this gateway does not serve that content')
}

export function redirect(location: string, status = 301): Answer {
  return { status, headers: { location }, body: '' }
}

export function headerOf({ headers }: Request, name: string): string | undefined {
  const value = headers[name]
  return Array.isArray(value) ? value.join(', ') : value
}

/** Escapes names for the path of a URL. */
export function pathOf(segments: readonly string[]): string {
  return segments.map((name) => `/${encodeURIComponent(name.toWellFormed())}`).join('')
}
