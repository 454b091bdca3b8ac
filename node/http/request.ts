import type { IncomingMessage } from 'node:http'
import type { z } from 'zod'
import { CodedError, messageOf } from '../../protocols/shared/errors.ts'
import { parserOf } from '../../protocols/shared/schema-parser.ts'
import { mediaTypeOf } from './media-type.ts'
import { readQuery } from './query-text.ts'
import { API_DOCUMENT, JSON_TYPE, type Route } from './route.ts'

export const MAX_BODY_BYTES = 1_048_576
/** An upload that sends nothing for this long is given up. */
export const UPLOAD_IDLE_MS = 30_000

/** @throws {CodedError} E_CONTENT_TYPE: a form that another site's page can post has none of these types */
export function checkContentType(route: Route, header: string | undefined): void {
  // Where anybody may call, there is nobody in whose name such a page could speak.
  if (route.method === 'GET' || route.policy === 'none') return
  const type = mediaTypeOf(header)
  if (type !== undefined && route.accepts.includes(type)) return
  throw new CodedError(
    'E_CONTENT_TYPE',
    `${route.path} takes ${route.accepts.join(' or ')}, not ${type ?? 'nothing'}`,
    {
      hint: `send the header "Content-Type: ${route.accepts[0]}"`,
    },
  )
}

/**
 * @param query - of the request's URL
 * @throws {CodedError} E_PARAMETER, E_JSON, E_BODY_TOO_LARGE
 */
export async function readParams(
  route: Route,
  query: URLSearchParams,
  incoming: IncomingMessage,
): Promise<Record<string, unknown>> {
  if (route.accepts.includes(JSON_TYPE)) {
    checkParams(route.path, { success: query.size === 0, names: [...query.keys()] })
    return check(route.params, parseJson(await readBody(incoming)))
  }
  const repeated = [...query.keys()].filter((key, index, keys) => keys.indexOf(key) !== index)
  checkParams(route.path, { success: repeated.length === 0, names: repeated })
  return check(route.params, readQuery(route.params, query))
}

/** The bytes of an upload, as fast as they are taken. */
export async function* readUpload(incoming: IncomingMessage, proceed: () => void): AsyncIterable<Uint8Array> {
  proceed()
  // A node that is slow to take them is not the sender's fault: only time counts in which it waits.
  let isWaiting = true
  const idle = setTimeout(() => {
    if (isWaiting) incoming.destroy(new CodedError('E_TIMEOUT', 'the upload has stalled'))
  }, UPLOAD_IDLE_MS)
  try {
    // Not destroyed where it is refused: who still sends must be able to read why. The server takes the rest for a moment.
    for await (const chunk of incoming.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>) {
      isWaiting = false
      yield chunk
      isWaiting = true
      idle.refresh()
    }
  } finally {
    clearTimeout(idle)
  }
}

async function readBody(incoming: IncomingMessage): Promise<string> {
  const tooLarge = () => new CodedError('E_BODY_TOO_LARGE', `the body is over the limit of ${MAX_BODY_BYTES} bytes`)
  if (Number(incoming.headers['content-length'] ?? 0) > MAX_BODY_BYTES) throw tooLarge()
  const chunks: Buffer[] = []
  let length = 0
  // By events: an iterator of the stream takes longer to set up than a small request takes to read.
  await new Promise<void>((resolve, reject) => {
    incoming.on('data', (chunk: Buffer) => {
      length += chunk.length
      if (length <= MAX_BODY_BYTES) chunks.push(chunk)
      else reject(tooLarge())
    })
    incoming.on('end', resolve).on('error', reject)
  })
  return Buffer.concat(chunks).toString('utf8')
}

function parseJson(text: string): unknown {
  try {
    return text === '' ? {} : JSON.parse(text)
  } catch (cause) {
    throw new CodedError('E_JSON', `the body is no JSON: ${messageOf(cause)}`, { cause })
  }
}

const parsers = new WeakMap<z.ZodObject, ReturnType<typeof parserOf<Record<string, unknown>>>>()

function check(schema: z.ZodObject, input: unknown): Record<string, unknown> {
  if (!parsers.has(schema)) parsers.set(schema, parserOf(schema))
  const parsed = parsers.get(schema)!(input)
  if (parsed.success) return parsed.data
  const [issue] = parsed.error.issues
  const where = issue?.path.join('.')
  throw new CodedError('E_PARAMETER', `${where === '' ? '' : `${where}: `}${issue?.message ?? 'not valid'}`, {
    hint: `parameters: ${Object.keys(schema.shape).join(', ') || 'none'}; see ${API_DOCUMENT}`,
  })
}

function checkParams(path: string, { success, names }: { success: boolean; names: string[] }): void {
  if (success) return
  throw new CodedError('E_PARAMETER', `${path} does not take ${names.join(', ')} in the query, or only once`)
}
