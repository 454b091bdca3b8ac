// Receives the webhook of WhatsApp's Cloud API, and passes the texts of known people to the agent `assistant`.
//
//   kairos function deploy whatsapp webhook.ts --allow agent.call:assistant --env PEOPLE=15551234567 \
//     --secret APP_SECRET=@app-secret.txt --secret VERIFY_TOKEN=@verify-token.txt

interface Env {
  /** The secret of the Meta app, which signs each event. */
  APP_SECRET: string
  /** A text of your choice, which you also enter where you register the webhook. */
  VERIFY_TOKEN: string
  /** The numbers that get answers, separated by commas. */
  PEOPLE: string
  call(skill: string, params: object): Promise<unknown>
}

interface Change {
  /** A person who hides their number behind a user name has no `from`. */
  messages?: { id: string; from?: string; text?: { body: string } }[]
  statuses?: { id: string; status: string; recipient_id?: string; errors?: { code: number; title?: string }[] }[]
}

interface Notification {
  entry?: { changes?: { value?: Change }[] }[]
}

const utf8 = (text: string) => new TextEncoder().encode(text)
const keyOf = (secret: string) =>
  crypto.subtle.importKey('raw', utf8(secret), { name: 'HMAC', hash: 'SHA-256' }, false, ['sign', 'verify'])
const refusal = (): Response => new Response('Forbidden', { status: 403 })

/** Meta sends this request once, when the webhook is registered. Comparing signatures hides how much of a guess was right. */
async function verification(query: URLSearchParams, env: Env): Promise<Response> {
  const key = await keyOf(env.APP_SECRET)
  const given = await crypto.subtle.sign('HMAC', key, utf8(query.get('hub.verify_token') ?? ''))
  const isRight = await crypto.subtle.verify('HMAC', key, given, utf8(env.VERIFY_TOKEN))
  if (!isRight || query.get('hub.mode') !== 'subscribe') return refusal()
  return new Response(query.get('hub.challenge'), { headers: { 'content-type': 'text/plain' } })
}

/** The signature covers the bytes as they were sent, so it is checked before they are parsed. */
async function isSigned(request: Request, body: ArrayBuffer, env: Env): Promise<boolean> {
  const hex = /^sha256=([0-9a-f]{64})$/i.exec(request.headers.get('x-hub-signature-256') ?? '')?.[1]
  if (hex === undefined) return false
  const signature = Uint8Array.from(hex.match(/../g)!, (pair) => parseInt(pair, 16))
  return crypto.subtle.verify('HMAC', await keyOf(env.APP_SECRET), signature, body)
}

export default {
  async fetch(request: Request, env: Env): Promise<Response> {
    if (!env.APP_SECRET || !env.VERIFY_TOKEN || !env.PEOPLE) throw new Error('set APP_SECRET, VERIFY_TOKEN and PEOPLE')
    if (request.method === 'GET') return verification(new URL(request.url).searchParams, env)
    const body = await request.arrayBuffer()
    if (!(await isSigned(request, body, env))) return refusal()
    const { entry = [] }: Notification = JSON.parse(new TextDecoder().decode(body))
    const values = entry.flatMap(({ changes = [] }) => changes).map(({ value }) => value ?? {})
    for (const { id, status, recipient_id: to, errors = [] } of values.flatMap(({ statuses = [] }) => statuses)) {
      const causes = errors.map(({ code, title }) => `${title ?? 'error'} (${code})`).join(', ')
      if (status === 'failed') console.error(`the message ${id} did not reach ${to ?? 'its recipient'}: ${causes}`)
    }
    const people = env.PEOPLE.split(',').map((number) => number.replace(/\D/g, ''))
    // If a message cannot be stored, the answer is 500, and WhatsApp sends the event again.
    for (const { id, from, text } of values.flatMap(({ messages = [] }) => messages))
      if (!from) console.warn(`the message ${id} has no sender's number, so it gets no answer`)
      else if (text !== undefined && people.includes(from))
        await env.call('agents.send', { name: 'assistant', method: 'message', arg: { id, from, text: text.body } })
    return new Response('OK')
  },
}
