// Stands in for the push service of a browser's maker. It checks the sender as RFC 8292 says.
import { createDecipheriv, createECDH, createPublicKey, hkdfSync, randomBytes, verify } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'

export const PUSH_HOST = 'push.example'

/** Takes a message, and returns the status of the answer. */
type Mailbox = (body: Buffer) => number

function isFrom(key: string, authorization = ''): boolean {
  const [, signed, claims, signature, given] =
    /^vapid t=([\w-]+\.([\w-]+))\.([\w-]+), k=(.+)$/.exec(authorization) ?? []
  if (given !== key) return false
  const point = Buffer.from(key, 'base64url')
  const jwk = { kty: 'EC', crv: 'P-256', x: point.toString('base64url', 1, 33), y: point.toString('base64url', 33) }
  const checker = { key: createPublicKey({ format: 'jwk', key: jwk }), dsaEncoding: 'ieee-p1363' } as const
  const { aud, exp } = JSON.parse(Buffer.from(claims, 'base64url').toString())
  const leftS = exp - Date.now() / 1000
  const isSigned = verify('sha256', Buffer.from(signed), checker, Buffer.from(signature, 'base64url'))
  return isSigned && aud === `https://${PUSH_HOST}` && leftS > 0 && leftS <= 86_400
}

export async function startPushService({ certFile, keyFile }, port = 0, host = '127.0.0.1') {
  const boxes = new Map<string, { key: string; take: Mailbox }>()
  const paths: string[] = []
  const tls = { cert: readFileSync(certFile), key: readFileSync(keyFile) }
  const server = createServer(tls, async (request, response) => {
    const { url, headers } = request
    const [body, box] = [Buffer.concat(await request.toArray()), boxes.get(url)]
    const isWellFormed = headers['content-encoding'] === 'aes128gcm' && 'ttl' in headers && body.length <= 4096
    paths.push(url)
    if (box === undefined) response.statusCode = 404
    else if (!isFrom(box.key, headers.authorization)) response.statusCode = 403
    else response.statusCode = isWellFormed ? box.take(body) : 400
    const refusal = JSON.stringify({ reason: `refused ${url}`, more_info: 'https://help.example/errors' })
    response.setHeader('location', `https://${PUSH_HOST}/elsewhere`).end(response.statusCode < 400 ? '' : refusal)
  })
  await once(server.listen(port, host), 'listening')
  /** @returns the endpoint, which takes only messages that are signed with this key */
  function open(key: string, take: Mailbox): string {
    boxes.set(`/box/${boxes.size}`, { key, take })
    return `https://${PUSH_HOST}/box/${boxes.size - 1}`
  }
  return { open, paths, port: server.address().port, close: () => server.close() }
}

/**
 * Subscribes as a browser does. `shown` collects what it has decrypted. A test may change `status`, the answer to
 * messages whose text includes `statusFor`.
 */
export function subscribeAt(service, key: string) {
  const [pair, auth] = [createECDH('prime256v1'), randomBytes(16)]
  const keys = { p256dh: pair.generateKeys('base64url'), auth: auth.toString('base64url') }
  const browser = { shown: [], status: 201, statusFor: '', subscription: { ...keys, endpoint: '' } }
  browser.subscription.endpoint = service.open(key, (body) => {
    const [salt, sender] = [body.subarray(0, 16), body.subarray(21, 86)]
    const info = Buffer.concat([Buffer.from('WebPush: info\0'), pair.getPublicKey(), sender])
    const secret = Buffer.from(hkdfSync('sha256', pair.computeSecret(sender), auth, info, 32))
    const derive = (label, length) =>
      Buffer.from(hkdfSync('sha256', secret, salt, `Content-Encoding: ${label}\0`, length))
    const decipher = createDecipheriv('aes-128-gcm', derive('aes128gcm', 16), derive('nonce', 12))
    const plain = Buffer.concat([
      decipher.setAuthTag(body.subarray(-16)).update(body.subarray(86, -16)),
      decipher.final(),
    ])
    const message = JSON.parse(plain.subarray(0, -1).toString())
    const status = message.text.includes(browser.statusFor) ? browser.status : 201
    if (status === 201) browser.shown.push(message)
    return status
  })
  return browser
}
