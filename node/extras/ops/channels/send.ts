import type { IncomingMessage } from 'node:http'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { retryAfterMs, sendRequest } from '../../../base/http/outgoing.ts'
import { requestFor, type Envelope } from './formats.ts'
import type { ChannelRow, Destination } from './routes.ts'
import { digitsOf, errorOf } from './whatsapp.ts'

type Kind = ChannelRow['kind']

export const TIMEOUT_MS = 10_000
/**
 * These receivers cannot recognise a repeated message, so giving up on a slow answer would deliver it twice.
 * Signal's bridge itself waits for up to 120 s.
 */
const LONG_TIMEOUTS_MS: Partial<Record<Kind, number>> = {
  signal: 150_000,
  slack: 60_000,
  ntfy: 60_000,
  whatsapp: 60_000,
}

export interface Failure {
  /** It never holds the URL. Of what receivers write, it holds only the reasons of push services. */
  problem: string
  isFinal?: boolean
  retryAfterMs?: number | undefined
}

/** Sends one request. It follows no redirect and reads no body but WhatsApp's errors. @returns undefined if the receiver accepted it */
export async function send(
  to: Destination,
  message: Envelope,
  nowMs: number,
  signal: AbortSignal,
  timeoutMs = LONG_TIMEOUTS_MS[to.kind] ?? TIMEOUT_MS,
): Promise<Failure | undefined> {
  const isMisdirected = to.kind === 'whatsapp' && !to.recipients!.some((one) => digitsOf(one) === message.to)
  if (isMisdirected || (to.kind !== 'whatsapp' && message.to !== undefined))
    return { problem: 'the channel no longer has the recipient', isFinal: true }
  const { url, ...request } = requestFor(to, message, nowMs)
  const deadline = AbortSignal.timeout(timeoutMs)
  try {
    const response = await sendRequest(url, { ...request, agent: false, signal: anySignal([signal, deadline]) })
    const failure = failureOf(to.kind, response, nowMs)
    const error = failure !== undefined && to.kind === 'whatsapp' ? await errorOf(response) : undefined
    response.destroy()
    if (failure === undefined || error === undefined) return failure
    const problem = `${failure.problem} with the error code ${error.code}`
    return { ...failure, problem, isFinal: failure.isFinal === true && !error.isPassing }
  } catch (error) {
    return { problem: problemOf(error, deadline, timeoutMs) }
  }
}

/** Says why a request got no answer. */
export function problemOf(error: unknown, deadline: AbortSignal, timeoutMs: number): string {
  if (deadline.aborted) return `the receiver did not answer within ${timeoutMs / 1000} s`
  const { code } = (error ?? {}) as { code?: unknown }
  const reason = typeof code === 'string' ? code : 'no answer'
  if (reason === 'ENOTPUBLIC') return 'its name resolves to an address that is not public'
  return reason.startsWith('HPE_') ? 'the answer is not HTTP' : `the request failed (${reason})`
}

export function failureOf(kind: Kind, response: IncomingMessage, nowMs: number): Failure | undefined {
  const { statusCode = 0 } = response
  if (statusCode >= 200 && statusCode < 300) return undefined
  const redirect = statusCode >= 300 && statusCode < 400 ? ', and redirects are not followed' : ''
  const pauseMs = retryAfterMs(response, nowMs)
  return {
    problem: `the receiver answered ${statusCode}${redirect}`,
    isFinal: blamesMessage(kind, statusCode) && pauseMs === undefined,
    retryAfterMs: pauseMs,
  }
}

/** Signal's bridge answers 400 to almost every failure, also while its own network is down. */
function blamesMessage(kind: Kind, status: number): boolean {
  return status === 413 || status === 422 || (status === 400 && kind !== 'signal')
}
