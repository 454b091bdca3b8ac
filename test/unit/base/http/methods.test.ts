import { expect } from 'chai'
import { PassThrough } from 'node:stream'
import { createIo } from '../../../../node/base/cli/io.ts'
import { createProgram } from '../../../../node/base/cli/program.ts'
import { routeVerb } from '../../../../node/base/cli/route-verb.ts'
import { describeApi } from '../../../../node/base/http/openapi.ts'
import { Router } from '../../../../node/base/http/router.ts'
import { ask, TOKEN } from '../../../helpers/api/start-api.ts'
import { routes, startToolkit } from './toolkit.ts'

const JSON_BODY = { 'content-type': 'application/json' }

describe('path parameters and methods', () => {
  let node
  before(async () => {
    node = await startToolkit()
  })
  after(() => node.stop())

  const send = async (method, path, body?) => {
    const answer = await ask(node, path, { method, headers: body && JSON_BODY, body: JSON.stringify(body) })
    const { by: _, error, ...document } = JSON.parse(answer.body)
    return error === undefined ? document : `${answer.status} ${error.code}`
  }

  it('decodes and converts parameters from the path, the query and the body', async () => {
    expect(await send('GET', '/things/a%2F%C3%BC?limit=2')).to.eql({ route: 'get', key: 'a/ü', limit: 2 })
    expect(await send('PUT', '/things/a', { text: 'b' })).to.eql({ route: 'put', key: 'a', text: 'b' })
    expect(await send('PATCH', '/things/a/parts/7', { text: '' })).to.include({ route: 'patch', part: 7 })
    expect(await send('DELETE', '/things/a?force=true')).to.eql({ route: 'remove', key: 'a', force: true })
    expect(await send('POST', '/rpc?arg=a,b&arg=c')).to.eql({ route: 'rpc', arg: ['a,b', 'c'] })
  })

  it('prefers the most specific route that has the method', async () => {
    expect(await send('GET', '/things/all')).to.eql({ route: 'all' })
    expect(await send('DELETE', '/things/all')).to.eql({ route: 'remove', key: 'all' })
    expect(await send('GET', '/things/a/b')).to.eql({ route: 'below', rest: 'a/b' })
  })

  it('refuses bad values, a parameter given twice, and other methods', async () => {
    expect(await send('GET', `/things/${'a'.repeat(17)}`)).to.equal('400 E_PARAMETER')
    expect(await send('PATCH', '/things/a/parts/x', { text: '' })).to.equal('400 E_PARAMETER')
    expect(await send('GET', '/things/a?key=b')).to.equal('400 E_PARAMETER')
    expect(await send('PUT', '/things/a', { key: 'b', text: '' })).to.equal('400 E_PARAMETER')
    expect(await send('PUT', '/things/a', [])).to.equal('400 E_PARAMETER')
    expect(await send('PUT', '/things/a')).to.equal('415 E_CONTENT_TYPE')
    expect(await send('GET', '/things/%FF')).to.equal('404 E_NO_ROUTE')
    const { status, headers } = await ask(node, '/things/a', { method: 'POST' })
    expect([status, headers.allow]).to.eql([405, 'GET, PUT, DELETE'])
  })

  it('refuses a table with conflicting routes or an undeclared parameter', () => {
    expect(() => new Router([routes.get, { ...routes.get, path: '/things/{limit}' }])).to.throw('two routes')
    expect(() => new Router([{ ...routes.get, path: '/things/{id}' }])).to.throw('parameter id')
  })

  it('describes them in the OpenAPI document', () => {
    const { paths } = describeApi(Object.values(routes), '1')
    const { get, put, delete: remove } = paths['/things/{key}']
    const places = ({ parameters }) => parameters.map((one) => `${one.name} ${one.in} ${one.required}`)
    expect(places(get)).to.eql(['key path true', 'limit query false'])
    expect(places(put)).to.eql(['key path true'])
    const body = put.requestBody.content['application/json'].schema
    expect([Object.keys(body.properties), body.required]).to.eql([['text'], ['text']])
    expect(remove).to.include({ operationId: 'deleteThingsByKey' }).and.not.have.property('requestBody')
    expect(paths['/echo'].get.responses).to.have.keys('101', 'default')
  })

  it('makes verbs whose arguments are the required parameters', async () => {
    const run = async (name, ...args) => {
      const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough(), env: {} }
      const io = createIo(streams, () => ({ api: node.url, token: TOKEN }), new AbortController().signal)
      const program = createProgram(streams.stdout)
      routeVerb(program, io, routes[name], {
        name,
        description: name,
        examples: [],
        text: (one) => JSON.stringify(one),
      })
      await program.parseAsync([name, ...args], { from: 'user' })
      return JSON.parse(streams.stdout.read())
    }
    expect(await run('put', 'a/b?c', 'd')).to.include({ route: 'put', key: 'a/b?c', text: 'd' })
    expect(await run('remove', '100%', '--force')).to.include({ route: 'remove', key: '100%', force: true })
    expect(await run('rpc', 'a,b')).to.deep.include({ arg: ['a', 'b'] })
    expect(await run('remove', '..').catch(({ code }) => code)).to.equal('E_PARAMETER')
  })
})

describe('CORS', () => {
  const origin = 'https://app.example'
  const preflight = (from) => ({
    method: 'OPTIONS',
    headers: {
      origin: from,
      authorization: undefined,
      'access-control-request-method': 'PUT',
      'access-control-request-headers': 'authorization,content-type',
    },
  })
  let node
  before(async () => {
    node = await startToolkit({ cors_origins: [origin] })
  })
  after(() => node.stop())

  it('answers a preflight request without a token, and never allows credentials', async () => {
    const { status, headers } = await ask(node, '/things/a', preflight(origin))
    expect(status).to.equal(204)
    expect(headers).to.include({
      'access-control-allow-origin': origin,
      'access-control-allow-methods': 'GET, PUT, DELETE',
      'access-control-allow-headers': 'authorization,content-type',
      vary: 'Origin',
    })
    expect(headers).not.to.have.property('access-control-allow-credentials')
  })

  it('lets the page read answers and errors, and still needs the token and a known host', async () => {
    const cases = [
      [200, {}],
      [401, { authorization: undefined }],
      [403, { host: 'other.example' }],
    ]
    for (const [expected, more] of cases) {
      const { status, headers } = await ask(node, '/things/a', { headers: { origin, ...more } })
      expect([status, headers['access-control-allow-origin']]).to.eql([expected, origin])
    }
  })

  it('refuses other origins', async () => {
    for (const other of ['http://app.example', `${origin}:8443`, `${origin}.evil.example`, 'null']) {
      const { status, headers } = await ask(node, '/things/a', preflight(other))
      expect([status, headers['access-control-allow-origin']], other).to.eql([403, undefined])
    }
  })

  it('refuses a configured origin that no browser would send', async () => {
    for (const wrong of ['app.example', `${origin}/`])
      expect(await startToolkit({ cors_origins: [wrong] }).catch(String)).to.include('give an origin')
  })
})
