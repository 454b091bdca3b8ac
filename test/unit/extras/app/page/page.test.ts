import { expect } from 'chai'
import { existsSync } from 'node:fs'
import { once } from 'node:events'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { buildPage } from '../../../../../bootstrap/build/page.js'
import { CORE_ROUTES } from '../../../../helpers/api/routes.ts'
import { previewContent } from '../../../../../node/extras/app/page/service.ts'
import { rangeOf, typeOf } from '../../../../../node/base/http/preview.ts'
import type { Api } from '../../../../../node/base/http/server.ts'
import { fakeOperations } from '../../../../helpers/api/fake-operations.ts'
import { ask, startApi, type Answer } from '../../../../helpers/api/start-api.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { IS_SAMPLE } from '../../../../helpers/seeds.ts'

const JSON_BODY = { 'content-type': 'application/json' }
const NO_TOKEN = { authorization: undefined }
const codeOf = ({ body }: Answer) => JSON.parse(body).error.code as string

describe('the page: who is signed in', () => {
  let api: Api

  before(async () => {
    // `npm install` has built the page, and `full` checks a new build.
    if (!IS_SAMPLE || !existsSync('dist/page/index.html')) await buildPage()
    const operations = fakeOperations({
      async *events(_cursor, signal) {
        yield { cursor: 1, time: 0, type: 'node', data: {} }
        await once(signal, 'abort')
      },
    })
    api = await startApi(operations)
  })
  after(() => api.stop())

  const post = (path: string, headers: Record<string, string | undefined>, body = '{}') =>
    ask(api, path, { method: 'POST', headers: { ...JSON_BODY, ...headers }, body })

  async function newCode(params = {}): Promise<string> {
    const { body } = await post('/api/v1/page/code', {}, JSON.stringify(params))
    const [, origin, code] = /^(.*)\/#code=([\w-]+)$/.exec(JSON.parse(body).url) ?? []
    expect(origin).to.equal(api.url)
    return code!
  }

  async function signIn(right = 'admin'): Promise<string> {
    const answer = await post('/api/v1/page/session', { authorization: `Bearer ${await newCode({ right })}` })
    expect(JSON.parse(answer.body)).to.deep.equal({ right })
    const [cookie, ...flags] = answer.headers['set-cookie']![0]!.split('; ')
    expect(flags).to.include.members(['HttpOnly', 'SameSite=Strict', 'Path=/'])
    return cookie!
  }

  it('signs one browser in with a code, which is good for that alone, and once', async () => {
    const authorization = `Bearer ${await newCode()}`
    expect(codeOf(await ask(api, '/api/v1/id', { headers: { authorization } }))).to.equal('E_UNAUTHORIZED')
    expect((await post('/api/v1/page/session', { authorization })).status).to.equal(200)
    expect(codeOf(await post('/api/v1/page/session', { authorization }))).to.equal('E_UNAUTHORIZED')
  })

  it('lets a cookie change things from its own page only', async () => {
    const cookie = await signIn()
    const asked = { ...NO_TOKEN, cookie }
    const statusOf = async (more) => (await ask(api, '/api/v1/id', { headers: { ...asked, ...more } })).status
    expect(await statusOf({ referer: `${api.url}/` })).to.equal(200)
    expect(await statusOf({ 'sec-fetch-site': 'same-origin' })).to.equal(200)
    for (const more of [{}, { referer: 'http://127.0.0.1:1/' }, { origin: 'http://127.0.0.1:1' }])
      expect(await statusOf(more), `a GET of another port: ${JSON.stringify(more)}`).to.equal(401)
    expect((await post('/api/v1/stop', { ...asked, origin: api.url })).status).to.equal(200)
    expect(codeOf(await post('/api/v1/stop', asked))).to.equal('E_UNAUTHORIZED')
    const elsewhere = { ...asked, origin: 'http://localhost:1' }
    expect(codeOf(await post('/api/v1/stop', elsewhere))).to.equal('E_ORIGIN_REFUSED')
    // By plain HTTP from another machine a browser says no more than this.
    const neighbour = { ...asked, origin: 'http://127.0.0.1:1' }
    expect(codeOf(await post('/api/v1/stop', neighbour))).to.equal('E_UNAUTHORIZED')
    const otherPort = { ...asked, 'sec-fetch-site': 'same-site' }
    expect(codeOf(await ask(api, '/api/v1/id', { headers: otherPort }))).to.equal('E_UNAUTHORIZED')
  })

  it('renews a sign-in with its cookie, and keeps its right', async () => {
    const { headers } = await post('/api/v1/page/session', {
      ...NO_TOKEN,
      cookie: await signIn('read'),
      origin: api.url,
    })
    expect(headers['set-cookie']![0]).to.match(/=read\..*Max-Age=2592000/)
  })

  inFull.it('lets a page that was opened to look change nothing', async () => {
    const headers = { ...NO_TOKEN, cookie: await signIn('read'), origin: api.url }
    expect(JSON.parse((await ask(api, '/api/v1/page/rights', { headers })).body)).to.deep.equal({ right: 'read' })
    for (const { method, path, policy } of CORE_ROUTES.filter(({ policy }) => policy === 'admin')) {
      const answer = await ask(api, path, { method, headers: { ...headers, ...JSON_BODY } })
      expect([answer.status, codeOf(answer)], `${path} ${policy}`).to.deep.equal([403, 'E_READ_ONLY'])
    }
  })

  it('knows no cookie that was changed, nor one from before all were signed out', async () => {
    const cookie = await signIn('read')
    const askWith = (cookie: string) => ask(api, '/api/v1/id', { headers: { ...NO_TOKEN, cookie, referer: api.url } })
    expect((await askWith(`other=1; ${cookie}`)).status).to.equal(200)
    expect((await askWith(cookie.replace('=read.', '=admin.'))).status).to.equal(401)
    expect((await askWith(cookie.slice(0, -1))).status).to.equal(401)
    await post('/api/v1/page/revoke', {})
    expect((await askWith(cookie)).status).to.equal(401)
  })

  it('hangs up on browsers that are signed out while they watch', async () => {
    const headers = { cookie: await signIn('read'), referer: api.url }
    const [answer] = await once(request(`${api.url}/api/v1/events`, { headers, agent: false }).end(), 'response')
    const closed = once(answer.resume(), 'close')
    expect(answer.statusCode).to.equal(200)
    expect((await post('/api/v1/page/revoke', {})).status).to.equal(200)
    await closed.catch(({ code }) => expect(code).to.equal('ECONNRESET'))
  })

  it('answers a browser at /, and a program as before', async () => {
    const page = await ask(api, '/', { headers: { ...NO_TOKEN, accept: 'text/html,*/*;q=0.8' } })
    expect(page.status).to.equal(200)
    const policy = page.headers['content-security-policy']!
    expect(policy).to.include("default-src 'none'").and.not.include('unsafe')
    expect(page.body).to.not.match(/<script(?![^>]* src=)|<style| on\w+=/)
    const program = await ask(api, '/', { headers: { accept: '*/*' } })
    expect([program.status, codeOf(program)]).to.deep.equal([404, 'E_NO_ROUTE'])
  })

  it('serves its own files and no others', async () => {
    const file = (name: string, headers = {}) => ask(api, `/page/${name}`, { headers: { ...NO_TOKEN, ...headers } })
    const style = await file('page.css')
    expect([style.status, style.headers['content-type']]).to.deep.equal([200, 'text/css; charset=utf-8'])
    expect((await file('page.css', { 'if-none-match': style.headers.etag })).status).to.equal(304)
    const manifest = JSON.parse((await file('manifest.webmanifest')).body) as { icons: { src: string }[] }
    for (const { src } of manifest.icons) expect((await file(src.replace('/page/', ''))).status, src).to.equal(200)
    expect((await file('service-worker.js')).headers['service-worker-allowed']).to.equal('../')
    for (const name of ['..%2f..%2fpackage.json', '%2e%2e/routes.js', 'nothing.js', 'page.css.gz', '%', ''])
      expect((await file(name)).status, name).to.equal(404)
  })

  it('lets nothing but the light node connect elsewhere, which is made of what a browser has', async () => {
    const connects = async (name: string) => {
      const { status, headers } = await ask(api, `/page/${name}`, { headers: NO_TOKEN })
      return [status, /connect-src [^;]*/.exec(String(headers['content-security-policy']))?.[0]]
    }
    expect(await connects('page.js')).to.deep.equal([200, "connect-src 'self'"])
    expect(await connects('light.js')).to.deep.equal([200, 'connect-src ws: wss:'])
  })
})

describe('previews', () => {
  const bytes = (latin1: string) => Buffer.from(latin1, 'latin1')

  it('tell what a browser can show by how it begins, and anything else is text or bytes', () => {
    const kinds: [string, Uint8Array][] = [
      ['image/png', bytes('\x89PNG\r\n')],
      ['video/mp4', bytes('\0\0\0\x20ftypisom')],
      ['audio/mp4', bytes('\0\0\0\x20ftypM4A ')],
      ['image/svg+xml', bytes('<?xml version="1.0"?>\n<svg xmlns="">')],
      ['image/svg+xml', bytes('<!-- one --> <!-- two --><svg>')],
      ['text/plain; charset=utf-8', bytes('<!-- one --> no comment --><svg>')],
      ['text/plain; charset=utf-8', bytes('<!doctype html><script>alert(1)</script>')],
      ['text/plain; charset=utf-8', Buffer.from('über').subarray(0, 1)],
      ['application/octet-stream', bytes('\0\x01')],
    ]
    for (const [type, head] of kinds) expect(typeOf(head), type).to.equal(type)
  })

  it('are of one file, also when its name moves on meanwhile', async () => {
    const content = {
      stat: async () => ({ cid: 'first', type: 'file' as const, size: 10, dagSize: 10, blocks: 1 }),
      async *cat(path: string) {
        yield bytes(path === 'first' ? 'first file' : 'next')
      },
    }
    const call = { params: { path: '@name' }, header: () => undefined }
    const { headers, body } = await previewContent(content, call as unknown as Parameters<typeof previewContent>[1])
    expect([headers['content-length'], await text(body as AsyncIterable<Uint8Array>)]).to.deep.equal([
      '10',
      'first file',
    ])
  })

  it('give the part that is asked for, as RFC 9110 §14 counts', () => {
    expect(rangeOf('bytes=0-9', 100)).to.deep.equal({ offset: 0, length: 10 })
    expect(rangeOf('bytes=90-', 100)).to.deep.equal({ offset: 90, length: 10 })
    expect(rangeOf('bytes=-5', 100)).to.deep.equal({ offset: 95, length: 5 })
    expect(rangeOf('bytes=50-1000', 100)).to.deep.equal({ offset: 50, length: 50 })
    expect(rangeOf('bytes=100-', 100)).to.equal('outside')
    for (const whole of [undefined, 'bytes=-', 'bytes=1-2,4-5', 'lines=1-2'])
      expect(rangeOf(whole, 9)).to.equal(undefined)
  })
})
