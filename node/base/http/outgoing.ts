import type { IncomingMessage, RequestOptions } from 'node:http'
import { codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { machineTime } from '../host/wall-clock.ts'

/**
 * Without `agent`, a request uses Node's shared connections and its proxy settings, and with `false` it has a direct
 * connection of its own. An address that a remote party supplied can be guarded by an agent that checks where it dials.
 */
interface Outgoing extends Pick<RequestOptions, 'method' | 'agent' | 'socketPath' | 'localAddress'> {
  headers?: Record<string, string>
  body?: string | Uint8Array | undefined
  /** It also ends the reading of the answer. */
  signal: AbortSignal
}

const ignore = (): void => undefined

/**
 * Sends one request to an outside service, and follows no redirect. The caller must read or destroy the response.
 *
 * @throws the reason of the signal, or the error of the connection
 */
export async function sendRequest(url: URL, { body, headers, ...options }: Outgoing): Promise<IncomingMessage> {
  const { request } = url.protocol === 'https:' ? await import('node:https') : await import('node:http')
  const { signal } = options
  return new Promise((resolve, reject) => {
    request(url, { ...options, headers: { 'user-agent': 'kairos', ...headers } }, resolve)
      .on('error', (error) => reject(signal.aborted ? signal.reason : error))
      // After an abort at the very end of an answer, Node removes its own listener before the socket reports the error.
      .on('socket', (socket) => socket.off('error', ignore).on('error', ignore))
      // A response that switches protocols closes the request without an error.
      .on('close', () => reject(new Error('the connection was closed')))
      .end(body)
  })
}

/** Returns the pause that a server asks for in `Retry-After`, or with the status 429 in `RateLimit`. */
export function retryAfterMs(
  { statusCode, headers }: Pick<IncomingMessage, 'statusCode' | 'headers'>,
  now = machineTime(),
): number | undefined {
  const after = headers['retry-after'] ?? ''
  // A date is compared with the server's own clock, which may differ from ours.
  const askedMs = /^\d+(\.\d+)?$/.test(after)
    ? 1000 * Number(after)
    : Date.parse(after) - (Date.parse(headers.date ?? '') || now)
  // Each quota has the form `"name";r=REMAINING;t=SECONDS`.
  const quotas = statusCode === 429 ? String(headers['ratelimit'] ?? '').split(',') : []
  const resetsMs = quotas
    .filter((quota) => !/;\s*r=[1-9]/.test(quota))
    .map((quota) => 1000 * Number(/;\s*t=(\d+)/.exec(quota)?.[1]))
  const pausesMs = [askedMs, ...resetsMs].filter((ms) => ms > 0)
  return pausesMs.length === 0 ? undefined : Math.max(...pausesMs)
}

/** Returns the words of an error's body on one line. Of a web page it keeps the text and the targets of the links. */
export function wordsIn(body: string): string {
  const markup = /<(script|style)\b[^]*?(?:<\/\1>|$)|<a\b[^<>]*?href="([^"<>]*)"[^<>]*>|<[^<>]*>/gi
  const text = /^\s*<(!doctype|html)/i.test(body) ? body.replace(markup, ' $2 ').replaceAll('&amp;', '&') : body
  return text.replace(/\s+/g, ' ').trim()
}

/** Says why a request failed. A host with several addresses fails with an AggregateError, which has no message. */
export function reasonOf(error: unknown): string {
  return messageOf(error) || codeOf(error)
}
