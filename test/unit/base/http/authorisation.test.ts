import { hash } from 'node:crypto'
import { expect } from 'chai'
import { existsSync } from 'node:fs'
import { buildPage } from '../../../../bootstrap/build/page.js'
import { BYTES_TYPE, JSON_TYPE, type Route } from '../../../../node/base/http/route.ts'
import { CORE_ROUTES as ROUTES } from '../../../helpers/api/routes.ts'
import type { Api } from '../../../../node/base/http/server.ts'
import { FAKE_CID, FAKE_PEER, fakeOperations } from '../../../helpers/api/fake-operations.ts'
import { ask, LOG, startApi, TOKEN, type Asked } from '../../../helpers/api/start-api.ts'
import { IS_SAMPLE } from '../../../helpers/seeds.ts'

const TOKENS = [
  ['no token', undefined],
  ['an empty token', 'Bearer '],
  ['a wrong token', `Bearer ${'B'.repeat(43)}`],
  ['a token that begins right', `Bearer ${TOKEN.slice(0, -1)}`],
  ['a token with more behind it', `Bearer ${TOKEN}x`],
  ['another scheme', `Basic ${TOKEN}`],
] as const

const HOSTS = [
  'evil.example',
  'evil.example:3333',
  'localhost.evil.example',
  '127.0.0.1.evil.example',
  '10.1.2.3',
  '[::2]',
]
const ORIGINS = ['http://evil.example', 'null', 'http://localhost:1', 'https://127.0.0.1.evil.example', 'file://']
const FORM_TYPES = ['application/x-www-form-urlencoded', 'multipart/form-data; boundary=x', 'text/plain', undefined]

/** What each route needs to succeed. */
const PARAMETERS: Record<string, Record<string, unknown>> = {
  '/api/v1/log/level': { level: 'debug' },
  '/api/v1/peers/ping': { peer: FAKE_PEER, count: 2 },
  '/api/v1/peers/connect': { address: '/ip4/127.0.0.1/tcp/1' },
  '/api/v1/query': { what: 'status', all: 'true' },
  '/api/v1/invite': { role: 'light' },
  '/api/v1/epochs': { from: 7, limit: 2 },
  '/api/v1/motions/move': { change: { type: 'operator-remove', cell: 'delta' } },
  '/api/v1/motions/vote': { motion: '7f3a' },
  '/api/v1/motions/withdraw': { motion: '7f3a' },
  '/api/v1/recovery/request': { words: 'one-two-three-four-five' },
  '/api/v1/validators/remove-site': { peer: 'alpha-2' },
  '/api/v1/cell/voters': { most: 7 },
  '/api/v1/members/rm': { peer: 'alpha-2' },
  '/api/v1/peers/rm': { peer: FAKE_PEER, reason: 'stolen' },
  '/api/v1/members/label': { peer: 'alpha-2', key: 'rack', value: null },
  '/api/v1/members/rename': { peer: 'alpha-2', name: 'cellar' },
  '/api/v1/members/grant': { peer: 'alpha-2', right: 'issue' },
  '/api/v1/backup/stored': { created: '2026-01-01T00:00:00Z', secrets: false, content: false },
  '/api/v1/recovery/trust': { peer: FAKE_PEER, cell: 'beta' },
  '/api/v1/recovery/step': { step: 'keep' },
  '/api/v1/chain/follow': { checkpoint: `7:${FAKE_CID}` },
  '/api/v1/members/drain': { peer: 'alpha-2' },
  '/api/v1/members/sleeps': { peer: FAKE_PEER },
  '/api/v1/members/always-on': { peer: FAKE_PEER },
  '/api/v1/members/undrain': { peer: FAKE_PEER },
  '/api/v1/page/preview': { path: FAKE_CID },
  '/api/v1/cat': { path: FAKE_CID },
  '/api/v1/get': { path: FAKE_CID },
  '/api/v1/ls': { path: FAKE_CID },
  '/api/v1/diff': { from: FAKE_CID, to: FAKE_CID },
  '/api/v1/tree': { path: FAKE_CID },
  '/api/v1/tree/files': { path: FAKE_CID, files: 'a' },
  '/api/v1/stat': { path: FAKE_CID },
  '/api/v1/pins': { name: 'p', metadata: '{"team":"a"}', limit: 5, order: 'name' },
  '/api/v1/pins/get': { path: FAKE_CID },
  '/api/v1/pins/add': { path: FAKE_CID, name: 'photos', replicationMin: 2, metadata: { team: 'a' } },
  '/api/v1/pins/rm': { path: FAKE_CID },
  '/api/v1/pins/update': { from: FAKE_CID, to: FAKE_CID },
  '/api/v1/pins/status': { path: FAKE_CID, local: 'true' },
  '/api/v1/pins/statuses': { statuses: 'pinning,pin_error' },
  '/api/v1/pins/verify': { path: FAKE_CID },
  '/api/v1/glyphs/get': { path: FAKE_CID },
  '/api/v1/glyphs/add': { glyph: { name: 'Box', guidance: 'Breathe.' } },
  '/api/v1/practice/show': { id: 'a'.repeat(16), name: 'Ben', glyph: 'Box', coherence: null, breaths: 0 },
  '/api/v1/practice/hide': { id: 'a'.repeat(16) },
  get '/api/v1/journal/memory'() {
    return { time: Date.now() }
  },
  '/api/v1/journal/history': { from: 0 },
  '/api/v1/journal/order': { first: '0', second: '0' },
  '/api/v1/journal/fixed': { index: 0 },
  '/api/v1/journal/prove': { index: 0 },
  '/api/v1/names/get': { name: 'site' },
  '/api/v1/names/history': { name: 'site' },
  '/api/v1/names/follow': { name: 'site' },
  '/api/v1/names/unfollow': { name: '@site' },
  '/api/v1/names/prove': { name: 'site' },
  '/api/v1/names/set': { name: 'site', cid: FAKE_CID },
  '/api/v1/names/rm': { name: 'site' },
  '/api/v1/names/keep': { name: 'site', keep: '5' },
  '/api/v1/names/mv': { name: 'site', to: 'other' },
  '/api/v1/names/resolve': { path: '@site' },
  '/api/v1/names/revert': { name: 'site' },
  '/api/v1/names/import': { rows: [] },
  '/api/v1/names/publish': { name: 'site' },
  '/api/v1/names/unpublish': { name: 'site' },
  '/api/v1/names/key': { name: 'site' },
  '/api/v1/names/record': { name: 'site' },
  '/api/v1/names/follow-ipns': {
    ipns: '/ipns/k51qzi5uqu5djmw2yvf8kk5cdjc1ddc00o4d5sjwi6f79xzcay9j3gkddw5uu4',
    name: 'docs',
  },
  '/api/v1/state/import': { replicationMin: 1, allocations: 'alpha-1,alpha-2' },
}

/** A program gets no page. */
const HEADERS: Record<string, Record<string, string>> = { '/': { accept: 'text/html' } }

/** What is sent where that is no JSON; any bytes unless told. */
const BODIES: Record<string, string> = { '/witness/add-checkpoint': await LOG.request(0) }
const RESTS: Record<string, string> = {
  '/page/*': 'icon.svg',
  '/witness/logs/*': `${hash('sha256', LOG.origin)}/checkpoint`,
}

/** A request that the route answers with 200. */
function good(route: Route): { path: string } & Required<Pick<Asked, 'method' | 'headers'>> & Pick<Asked, 'body'> {
  const parameters = PARAMETERS[route.path] ?? {}
  const json = route.accepts.includes(JSON_TYPE)
  const path = route.path.replace('*', RESTS[route.path] ?? `${FAKE_PEER}/checkpoint`)
  const query = new URLSearchParams(json ? {} : (parameters as Record<string, string>)).toString()
  return {
    method: route.method,
    path: query === '' ? path : `${path}?${query}`,
    headers: route.accepts[0] === undefined ? (HEADERS[route.path] ?? {}) : { 'content-type': route.accepts[0] },
    ...(route.method === 'POST' ? { body: json ? JSON.stringify(parameters) : (BODIES[route.path] ?? 'bytes') } : {}),
  }
}

describe('API authorisation: every route of the table', () => {
  const operations = fakeOperations()
  let api: Api

  before(async () => {
    // `npm install` has built the page, and `full` checks a new build.
    if (!IS_SAMPLE || !existsSync('dist/page/index.html')) await buildPage()
    api = await startApi(operations)
    const signed = '/witness/add-checkpoint'
    await ask(api, signed, { method: 'POST', body: BODIES[signed]! })
  })
  after(() => api.stop())
  beforeEach(() => operations.calls.splice(0))

  async function refused(path: string, asked: Asked, status: number, code: string): Promise<void> {
    const answer = await ask(api, path, asked)
    expect(answer.status).to.equal(status)
    expect(JSON.parse(answer.body)).to.have.nested.property('error.code', code)
    expect(operations.calls).to.deep.equal([])
  }

  for (const route of ROUTES.filter((_, at) => !IS_SAMPLE || at % 10 === 0)) {
    let { path, ...asked } = good(route)
    const checks: Array<[string, () => Promise<void>]> = []
    const check = (...one: (typeof checks)[number]) => checks.push(one)

    it(`guards ${route.method} ${route.path}`, async () => {
      // A parameter may be the present time.
      ;({ path, ...asked } = good(route))
      const faults: string[] = []
      for (const [what, run] of checks) {
        operations.calls.splice(0)
        await run().catch((error: Error) => faults.push(`${what}: ${error.message}`))
      }
      expect(faults).to.deep.equal([])
    })

    // These need real stores, so the tests in test/integration/ check their answers.
    const answers = ![
      '/api/v1/backup',
      '/api/v1/diff',
      '/api/v1/leave/operator',
      '/api/v1/members/rename',
      '/api/v1/names/keep',
      '/api/v1/names/mv',
      '/api/v1/names/prove',
      '/api/v1/names/revert',
      '/api/v1/tickets',
      '/api/v1/tickets/rm',
      '/api/v1/tree',
      '/api/v1/tree/files',
      '/api/v1/validators/remove-site',
    ].includes(route.path)

    if (answers)
      check(`answers the right token`, async () => {
        const answer = await ask(api, path, asked)
        expect(answer.status, answer.body).to.equal(200)
        expect(answer.headers['content-type']).to.satisfy((type: string) =>
          route.produces.some((declared) => type.startsWith(declared)),
        )
        expect(answer.headers).not.to.have.property('access-control-allow-origin')
      })

    if (answers)
      check(`answers a page of its own`, async () => {
        const origin = api.url
        expect((await ask(api, path, { ...asked, headers: { ...asked.headers, origin } })).status).to.equal(200)
      })

    for (const [what, authorization] of TOKENS)
      check(`with ${what}`, async () => {
        const headers = { ...asked.headers, authorization }
        if (route.policy === 'none') expect((await ask(api, path, { ...asked, headers })).status).to.equal(200)
        else await refused(path, { ...asked, headers }, 401, 'E_UNAUTHORIZED')
      })

    for (const host of HOSTS)
      check(`refuses the Host ${host}`, () =>
        refused(path, { ...asked, headers: { ...asked.headers, host } }, 403, 'E_HOST_REFUSED'),
      )

    for (const origin of ORIGINS)
      check(`refuses the Origin ${origin}`, () =>
        refused(path, { ...asked, headers: { ...asked.headers, origin } }, 403, 'E_ORIGIN_REFUSED'),
      )

    for (const method of ['PUT', 'DELETE', 'PATCH', 'OPTIONS', route.method === 'GET' ? 'POST' : 'GET'])
      check(`refuses ${method}`, async () => {
        await refused(path, { method }, 405, 'E_METHOD')
        expect((await ask(api, path, { method })).headers.allow).to.equal(route.method)
      })

    if (route.method === 'POST' && route.policy !== 'none')
      for (const type of FORM_TYPES)
        check(`refuses the content type ${type}, which a page of another site can send`, () =>
          refused(path, { ...asked, headers: { 'content-type': type } }, 415, 'E_CONTENT_TYPE'),
        )

    check(`refuses a parameter that it does not have`, async () => {
      if (route.accepts.includes(JSON_TYPE)) {
        const body = JSON.stringify({ ...PARAMETERS[route.path], bogus: 1 })
        await refused(path, { ...asked, body }, 400, 'E_PARAMETER')
      } else await refused(`${path}${path.includes('?') ? '&' : '?'}bogus=1`, asked, 400, 'E_PARAMETER')
    })
  }

  it('has a policy on every route, and lets strangers ask for health, the page and what a witness signs', () => {
    const open = ['/healthz', '/witness/add-checkpoint', '/witness/logs/*', '/', '/page/*']
    expect(ROUTES.filter(({ policy }) => policy === 'none').map(({ path }) => path)).to.deep.equal(open)
    const posts = ROUTES.filter(({ method, policy }) => method === 'POST' && policy !== 'admin')
    expect(posts.map(({ path }) => path)).to.deep.equal(['/witness/add-checkpoint', '/api/v1/page/session'])
  })

  it('takes a name from api.allow_hosts, as Host and as Origin', async () => {
    const named = await startApi(fakeOperations(), { allow_hosts: ['node.example'] })
    try {
      const headers = { host: 'node.example:3333', origin: 'https://node.example' }
      expect((await ask(named, '/api/v1/id', { headers })).status).to.equal(200)
      expect((await ask(named, '/api/v1/id', { headers: { ...headers, host: 'x.node.example' } })).status).to.equal(403)
    } finally {
      await named.stop()
    }
  })

  it('refuses an upload before it is sent', async () => {
    const headers = { 'content-type': BYTES_TYPE, authorization: undefined, expect: '100-continue' }
    await refused('/api/v1/add', { method: 'POST', headers, body: 'bytes' }, 401, 'E_UNAUTHORIZED')
  })
})
