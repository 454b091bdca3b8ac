import { createHmac, hash } from 'node:crypto'
import type { Destination } from './routes.ts'
import type { LabelledAlert, Message } from './types.ts'

/** Alertmanager resolves an alert that is not repeated within this time. We repeat each minute. */
const ALERT_TTL_MS = 240_000
/** ntfy turns a longer message into an attachment. */
const NTFY_BYTES = 4096
const WHATSAPP_CHARS = 4096
const SECRET_PREFIX = 'whsec_'
const NO_END = '0001-01-01T00:00:00Z'

interface HttpRequest {
  method: 'GET' | 'POST' | 'PUT'
  url: URL
  headers: Record<string, string>
  body: string
}

export interface Envelope extends Message {
  /** It stays the same when a delivery is repeated, so that receivers can drop duplicates. */
  id: string
  channel: string
  /** The name of the node that sends. */
  node: string
  createdMs: number
}

type Format = (to: Destination, message: Envelope, nowMs: number) => HttpRequest

const FORMATS: Record<Destination['kind'], Format> = {
  webhook(to, message, nowMs) {
    const request = json('POST', new URL(to.url), webhookBody(message))
    const timestamp = String(Math.floor(nowMs / 1000))
    const signature = createHmac('sha256', keyOf(to.secret!)).update(`${message.id}.${timestamp}.${request.body}`)
    Object.assign(request.headers, {
      'webhook-id': message.id,
      'webhook-timestamp': timestamp,
      'webhook-signature': `v1,${signature.digest('base64')}`,
    })
    return request
  },
  alertmanager: (to, message, nowMs) =>
    json(
      'POST',
      below(to.url, '/api/v2/alerts'),
      alertsOf(message).map(({ labels, annotations, startsAtMs, endsAtMs = nowMs + ALERT_TTL_MS }) => ({
        labels,
        annotations,
        startsAt: iso(startsAtMs),
        endsAt: iso(Math.max(startsAtMs, endsAtMs)),
      })),
    ),
  slack(to, message) {
    const text = plain(message).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
    return json('POST', new URL(to.url), { text, mrkdwn: false, unfurl_links: false, unfurl_media: false })
  },
  ntfy(to, { title, text }) {
    const headers: Record<string, string> = { 'content-type': 'text/plain; charset=utf-8' }
    if (title !== undefined) headers['title'] = headerText(harmless(title).replace(/[\n\t]/g, ' '))
    return { method: 'POST', url: new URL(to.url), headers, body: cutToBytes(harmless(text), NTFY_BYTES) }
  },
  matrix(to, message) {
    const path = `/_matrix/client/v3/rooms/${encodeURIComponent(to.room!)}/send/m.room.message/${message.id}`
    // Without `m.mentions`, a text that holds "@room" would notify everybody.
    return json('PUT', below(to.url, path), { msgtype: 'm.text', body: plain(message), 'm.mentions': {} })
  },
  signal: ({ url, number, recipients }, message) =>
    json('POST', below(url, '/v2/send'), { message: plain(message), number, recipients, text_mode: 'normal' }),
  whatsapp: ({ url }, message) =>
    json('POST', below(url, '/messages'), {
      messaging_product: 'whatsapp',
      recipient_type: 'individual',
      // Without the plus, WhatsApp would put the sender's country code in front.
      to: `+${message.to}`,
      type: 'text',
      text: { preview_url: false, body: plain(message).slice(0, WHATSAPP_CHARS).toWellFormed() },
    }),
  heartbeat(to, { node }) {
    const url = new URL(to.url.replaceAll('{node}', encodeURIComponent(node)))
    return { method: 'GET', url, headers: {}, body: '' }
  },
}

/** Builds the request that delivers a message. */
export function requestFor(to: Destination, message: Envelope, nowMs: number): HttpRequest {
  const request = FORMATS[to.kind](to, message, nowMs)
  if (to.accessToken !== undefined) request.headers['authorization'] = `Bearer ${to.accessToken}`
  return request
}

export function secretOf(key: Buffer): string {
  return SECRET_PREFIX + key.toString('base64')
}

/** The libraries of Standard Webhooks decode a secret with this prefix. Any other secret is used as it is. */
function keyOf(secret: string): Buffer {
  return secret.startsWith(SECRET_PREFIX)
    ? Buffer.from(secret.slice(SECRET_PREFIX.length), 'base64')
    : Buffer.from(secret)
}

/** Version 4 of the body that Alertmanager sends to its own webhooks. */
function webhookBody(message: Envelope): object {
  const alerts = alertsOf(message).map(({ labels, annotations, startsAtMs, endsAtMs }) => ({
    status: endsAtMs === undefined ? 'firing' : 'resolved',
    labels,
    annotations,
    startsAt: iso(startsAtMs),
    endsAt: endsAtMs === undefined ? NO_END : iso(endsAtMs),
    generatorURL: '',
    fingerprint: hash('sha256', JSON.stringify(Object.entries(labels).sort())).slice(0, 16),
  }))
  const { status, labels, annotations, fingerprint } = alerts[0]!
  return {
    version: '4',
    groupKey: fingerprint,
    truncatedAlerts: 0,
    status,
    receiver: message.channel,
    groupLabels: { alertname: labels['alertname'] },
    commonLabels: labels,
    commonAnnotations: annotations,
    externalURL: '',
    alerts,
  }
}

function alertsOf({ alerts, id, node, title, text, createdMs }: Envelope): LabelledAlert[] {
  const labels = { alertname: 'message', severity: 'info', node, id }
  const annotations = { summary: harmless(title ?? text), description: harmless(text) }
  return alerts ?? [{ labels, annotations, startsAtMs: createdMs }]
}

function json(method: HttpRequest['method'], url: URL, body: unknown): HttpRequest {
  return { method, url, headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
}

/** Appends a path to a server's URL, unless the URL already ends with it. */
function below(base: string, path: string): URL {
  const url = new URL(base)
  const prefix = url.pathname.replace(/\/+$/, '')
  url.pathname = prefix.endsWith(path) ? prefix : prefix + path
  return url
}

function plain({ title, text }: Message): string {
  return harmless(title === undefined ? text : `${title}\n${text}`)
}

/**
 * Keeps line breaks, tabs and the marks that right-to-left text needs, and replaces other control characters. The two
 * overrides of direction are dropped, because they make a text read differently from what it says.
 */
export function harmless(text: string): string {
  return text
    .toWellFormed()
    .replaceAll('\r\n', '\n')
    .replace(/[\u202d\u202e]/g, '')
    .replace(/(?![\n\t])\p{Cc}/gu, '�')
}

/** A header holds only ASCII, so other text is encoded as in RFC 2047. */
function headerText(text: string): string {
  return /^[\x20-\x7e]*$/.test(text) && !text.includes('=?')
    ? text
    : `=?UTF-8?B?${Buffer.from(text).toString('base64')}?=`
}

export function cutToBytes(text: string, maxBytes: number): string {
  if (Buffer.byteLength(text) < maxBytes) return text
  return `${text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(maxBytes - 4)).read)}…`
}

function iso(ms: number): string {
  return new Date(ms).toISOString()
}
