// Ordinary applications, which run in a function as they do elsewhere.

const HONO = `import { Hono } from 'hono'
import { cors } from 'hono/cors'
import { getCookie, setCookie } from 'hono/cookie'
import { etag } from 'hono/etag'
import { sign, verify } from 'hono/jwt'
import { logger } from 'hono/logger'
import { streamSSE } from 'hono/streaming'
export default new Hono().use(cors()).use(logger(() => {}))
  .get('/price/:item', etag(), (c) => c.json({ item: c.req.param('item'), n: c.req.query('n') }))
  .post('/form', async (c) => c.text(await (await c.req.parseBody()).file.text()))
  .post('/json', async (c) => c.json(await c.req.json(), 201))
  .get('/cookie', (c) => (setCookie(c, 'a', '1'), setCookie(c, 'b', '2'), c.text(getCookie(c, 'c'))))
  .get('/jwt', async (c) => c.json(await verify(await sign({ sub: 'ü' }, 'key'), 'key', 'HS256')))
  .get('/away', (c) => c.redirect('/price/tea'))
  .get('/events', (c) => streamSSE(c, async (s) => { for (const data of 'ab') { await s.writeSSE({ data }); await s.sleep(1) } }))`

const ITTY = `import { AutoRouter, cors, error } from 'itty-router'
const { preflight, corsify } = cors()
export default AutoRouter({ before: [preflight], finally: [corsify] })
  .get('/price/:item', ({ item, query }) => ({ item, n: query.n }))
  .post('/json', (request) => request.json())
  .get('/away', () => error(418, 'no'))`

export const APPS = { hono: HONO, itty: ITTY }

/** It is sent in one piece, because workerd closes the connection when an application answers without reading it. */
const FORM = {
  headers: { 'content-type': 'multipart/form-data; boundary=b' },
  body: '--b\r\ncontent-disposition: form-data; name="file"; filename="a.txt"\r\n\r\ncontent\r\n--b--\r\n',
}

export const REQUESTS: [path: string, init?: RequestInit][] = [
  ...['price/gr%C3%BCn?n=1', 'cookie', 'jwt', 'away', 'events', 'none'].map((path): [string] => [path]),
  ['form', { method: 'POST', ...FORM }],
  ['json', { method: 'POST', body: '{"a":[1]}' }],
  ['json', { method: 'OPTIONS' }],
]

/** What must be equal in two runtimes. */
export async function seenOf(response: Response) {
  const names = ['content-type', 'etag', 'location', 'set-cookie', 'access-control-allow-origin']
  return [response.status, names.map((name) => response.headers.get(name)), await response.text()]
}
