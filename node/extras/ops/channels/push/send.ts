import type { ECDH } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { Agent } from 'node:https'
import { isIP } from 'node:net'
import { readUpTo } from '../../../../../protocols/shared/read-bytes.ts'
import type { Subscription } from './schemas.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { printable } from '../../../../base/cli/text.ts'
import { sendRequest, wordsIn } from '../../../../base/http/outgoing.ts'
import { dialOnlyPublic, type Transport } from '../../../files/ipfs/index.ts'
import { cutToBytes, harmless, type Envelope } from '../formats.ts'
import { failureOf, problemOf, TIMEOUT_MS, type Failure } from '../send.ts'
import { authorization, encrypt, keyPair } from './message.ts'

/** A message holds 3993 bytes, and JSON may double the length of a text. */
const [TITLE_BYTES, TEXT_BYTES] = [300, 1600]
const KEEP_S = 86_400
const MAX_REASON_BYTES = 8192
/** Of the statuses below 500, only these pass with time. Microsoft's service limits its senders with 406. */
const PASSING = new Set([406, 408, 425, 429])

export interface PushFailure extends Failure {
  /** The push service says that the subscription has ended. */
  isGone?: boolean
}

export interface Sender {
  vapid: ECDH
  transport: Transport
  nowMs: number
}

/** Where a name leads is checked at each connection. No error repeats the endpoint. @throws {CodedError} E_INVALID_INPUT */
export function checkSubscription({ endpoint, p256dh }: Subscription): void {
  const url = URL.parse(endpoint)
  const isName = url !== null && /^([a-z0-9-]{1,63}\.){1,6}[a-z0-9-]{1,63}$/.test(url.host) && isIP(url.host) === 0
  if (!isName || url.protocol !== 'https:' || url.username + url.password !== '')
    throw invalid('the address of a push service must begin with https:// and a public name, without a port')
  if (!/^[!#-[\]-~]+$/.test(endpoint))
    throw invalid('the address of the push service has characters that are not allowed in a URL')
  try {
    keyPair().computeSecret(Buffer.from(p256dh, 'base64url'))
  } catch {
    throw invalid('the key of the subscription is not a P-256 key')
  }
}

/** Sends one message. It follows no redirect. @returns undefined if the push service accepted it */
export async function sendPush(
  to: Subscription,
  { id, title = 'Kairos', text, alerts }: Pick<Envelope, 'id' | 'title' | 'text' | 'alerts'>,
  { vapid, transport, nowMs }: Sender,
  ended: AbortSignal,
): Promise<PushFailure | undefined> {
  const url = new URL(to.endpoint)
  const shown = { id, title: cutToBytes(harmless(title), TITLE_BYTES), text: cutToBytes(harmless(text), TEXT_BYTES) }
  const body = encrypt(to, Buffer.from(JSON.stringify(shown)))
  const headers = {
    authorization: authorization(vapid, url.origin, nowMs),
    'content-encoding': 'aes128gcm',
    'content-type': 'application/octet-stream',
    ttl: `${KEEP_S}`,
    // A sleeping phone gets other messages late, and a reminder is of use only on time.
    urgency: alerts?.every(({ labels }) => labels['severity'] !== 'critical') ? 'normal' : 'high',
  }
  const agent = new Agent()
  dialOnlyPublic(agent, url, transport)
  const deadline = AbortSignal.timeout(TIMEOUT_MS)
  try {
    const signal = anySignal([ended, deadline])
    const response = await sendRequest(url, { method: 'POST', headers, body, agent, signal })
    const [failure, status] = [failureOf('push', response, nowMs), response.statusCode!]
    if (failure === undefined) return void response.destroy()
    const reason = await reasonIn(response, url)
    if (status === 404 || status === 410)
      return { problem: `the browser has ended its subscription${reason}`, isFinal: true, isGone: true }
    const isFinal = status < 500 && !PASSING.has(status) && failure.retryAfterMs === undefined
    return { ...failure, problem: failure.problem + reason, isFinal }
  } catch (error) {
    return { problem: problemOf(error, deadline, TIMEOUT_MS) }
  } finally {
    agent.destroy()
  }
}

/** Returns a colon and the service's own words, without the secret part of the endpoint. */
async function reasonIn(response: IncomingMessage, { pathname, search }: URL): Promise<string> {
  const body = String(await readUpTo(response, MAX_REASON_BYTES).catch(() => '')).slice(0, MAX_REASON_BYTES)
  let text = [response.headers['x-wns-error-description'], wordsIn(body)].join(' ').replaceAll('\\/', '/').trim()
  for (const secret of [pathname + search, ...(pathname + search).split(/[/=]/).filter(({ length }) => length > 15)])
    if (secret.length > 1) text = text.replaceAll(secret, '…')
  return text && `: ${printable(text)}`
}

function invalid(message: string): CodedError {
  return new CodedError('E_INVALID_INPUT', message, { hint: 'use a browser with its usual push service' })
}
