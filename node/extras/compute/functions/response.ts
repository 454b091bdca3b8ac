// What a visitor gets to see.
import {
  STATUS_CODES,
  validateHeaderName,
  validateHeaderValue,
  type OutgoingHttpHeaders,
  type ServerResponse,
} from 'node:http'
import { z } from 'zod'
import { parserOf } from '../../../../protocols/shared/schema-parser.ts'
import { HOP_HEADERS } from '../agents/index.ts'
import { MAX_HEADER_BYTES } from './limits.ts'

/** These would act on the gateway's other sites. */
const SHARED_HEADERS = /^(clear-site-data|alt-svc|http2-settings)$/

const parseHead = parserOf(
  z.object({
    status: z.int().min(200).max(599),
    headers: z.array(z.tuple([z.string().toLowerCase(), z.string()])),
    length: z.int().min(0).optional(),
  }),
)

/** The page of an error holds only its status, because the reason may name code, keys or members. */
export function refuse(outgoing: ServerResponse, status: number): void {
  const body = `${status} ${STATUS_CODES[status]}\n`
  outgoing.writeHead(status, {
    'content-type': 'text/plain; charset=utf-8',
    'content-length': body.length,
    'cache-control': 'no-store',
    ...((status === 503 || status === 429) && { 'retry-after': '1' }),
    ...(status === 413 && outgoing.req.httpVersionMajor === 1 && { connection: 'close' }),
  })
  outgoing.end(body)
}

/**
 * Checks the head that a script has made, and writes it.
 *
 * @param body - the whole body, if it is known
 * @returns the length that the head promises
 */
export function writeHead(outgoing: ServerResponse, args: unknown, body?: Uint8Array): number | undefined {
  const { data, error } = parseHead(args)
  if (error !== undefined) throw error
  const { status, headers: pairs, length = body?.length } = data
  const headers: OutgoingHttpHeaders = Object.assign(Object.create(null), { 'origin-agent-cluster': '?1' })
  const cookies: string[] = []
  if (pairs.reduce((sum, [name, value]) => sum + name.length + value.length + 4, 0) > MAX_HEADER_BYTES)
    throw new RangeError('the headers of the response are larger than 32 KiB')
  for (const [name, text] of pairs) {
    const value = /[\u0100-\uffff]/.test(text) ? Buffer.from(text).toString('latin1') : text
    validateHeaderName(name)
    validateHeaderValue(name, value)
    // A cookie for the parent domain would reach other functions and sites.
    if (name === 'set-cookie') cookies.push(value.replace(/;\s*domain\s*=[^;]*/gi, ''))
    else if (!HOP_HEADERS.test(name) && !SHARED_HEADERS.test(name))
      headers[name] = name in headers ? `${headers[name]}, ${value}` : value
  }
  if (cookies.length > 0) headers['set-cookie'] = cookies
  if (outgoing.hasHeader('vary') && 'vary' in headers) headers.vary = `${headers.vary}, ${outgoing.getHeader('vary')}`
  const isHead = outgoing.req.method === 'HEAD'
  const stated = pairs.find(([name, value]) => name === 'content-length' && /^\d{1,15}$/.test(value))?.[1]
  const sent = isHead && !length ? stated : length
  if (sent !== undefined && status !== 204 && status !== 304) headers['content-length'] = sent
  outgoing.writeHead(status, headers)
  return isHead ? undefined : length
}
