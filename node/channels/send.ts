import type { IncomingMessage } from 'node:http'
import type { HttpRequest } from './formats.ts'

const TIMEOUT_MS = 10_000
/** These statuses blame the message itself, so sending it again cannot help. */
const FINAL_STATUSES = [400, 413, 422]

export interface Failure {
  /** It never holds the URL or anything that the receiver wrote. */
  problem: string
  isFinal?: boolean
  retryAfterMs?: number | undefined
}

/** Sends one request. It follows no redirect and reads no body. @returns undefined if the receiver accepted it */
export async function send(
  { method, url, headers, body }: HttpRequest,
  nowMs: number,
  signal: AbortSignal,
  timeoutMs = TIMEOUT_MS,
): Promise<Failure | undefined> {
  const { request } = url.protocol === 'https:' ? await import('node:https') : await import('node:http')
  const deadline = AbortSignal.timeout(timeoutMs)
  const options = { method, headers: { ...headers, 'user-agent': 'kairos' }, agent: false }
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, { ...options, signal: AbortSignal.any([signal, deadline]) }, resolve)
        .on('error', reject)
        // A response that switches protocols closes the request without an error.
        .on('close', () => reject(new Error('closed')))
        .end(body)
    })
    response.destroy()
    return failureOf(response, nowMs)
  } catch (error) {
    if (deadline.aborted) return { problem: `the receiver did not answer within ${timeoutMs / 1000} s` }
    const { code = 'no answer' } = error as NodeJS.ErrnoException
    return { problem: code.startsWith('HPE_') ? 'the answer is not HTTP' : `the request failed (${code})` }
  }
}

function failureOf({ statusCode = 0, headers }: IncomingMessage, nowMs: number): Failure | undefined {
  if (statusCode >= 200 && statusCode < 300) return undefined
  const redirect = statusCode >= 300 && statusCode < 400 ? ', and redirects are not followed' : ''
  const after = headers['retry-after'] ?? ''
  const retryAfterMs = /^\d+$/.test(after) ? 1000 * Number(after) : Date.parse(after) - nowMs
  return {
    problem: `the receiver answered ${statusCode}${redirect}`,
    isFinal: FINAL_STATUSES.includes(statusCode),
    retryAfterMs: retryAfterMs > 0 ? retryAfterMs : undefined,
  }
}
