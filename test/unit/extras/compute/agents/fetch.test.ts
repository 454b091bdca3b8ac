import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { covers, parseRights } from '../../../../../node/base/http/right-list.ts'
import { Engine } from '../../../../../node/extras/compute/agents/engine.ts'
import { fetchWhole, outboundOf } from '../../../../../node/extras/compute/agents/fetch.ts'
import { createSkills, Fetcher } from '../../../../../node/extras/compute/agents/index.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const PUBLIC = '203.0.113.7'
const { signal } = new AbortController()

describe('the right fetch', () => {
  let [resolved, dialled, received] = [[] as string[][], [] as string[], [] as object[]]
  const server = createServer(async (incoming, outgoing) => {
    const { method, url, headers } = incoming
    received.push({ method, url, host: headers.host, key: headers['x-key'], body: await text(incoming) })
    if (url.endsWith('packed'))
      return outgoing.writeHead(200, { connection: 'close', 'content-encoding': 'gzip' }).end(gzipSync('answer'))
    const location = new URL(url, 'http://a').searchParams.get('to')
    outgoing.writeHead(location === null ? 200 : 302, { connection: 'close', ...(location && { location }) })
    outgoing.end(url.endsWith('bytes') ? Buffer.of(255, 0) : 'answer')
  })
  // The dialler notes the address that it was given, and always connects to the server of this test.
  const fetcher = new Fetcher({
    resolve: async () =>
      (resolved.shift() ?? [PUBLIC]).map((address) => ({ address, family: address.includes(':') ? 6 : 4 })),
    dial({ host, lookup }, done) {
      const dial = (error, address) =>
        error ? done(error) : (dialled.push(address), done(null, connect(server.address().port, '127.0.0.1')))
      if (/^[\d.]+$/.test(host)) dial(null, host)
      else lookup(host, {}, dial)
    },
  })
  const callerOf = (...prefixes: string[]) => {
    const rights = parseRights(prefixes.map((prefix) => `fetch:${prefix}`))
    return { name: 'a', right: 'admin', may: (action, resource) => covers(rights, action, resource) }
  }
  const outcome = (caller, url, more = {}) =>
    fetcher.fetch(caller, { url, method: 'GET', headers: {}, redirect: 'follow', ...more }, signal).then(
      ({ body }) => text(body),
      ({ code }) => code,
    )

  before(() => once(server.listen(0, '127.0.0.1'), 'listening'))
  beforeEach(() => void ([resolved, dialled, received] = [[], [], []]))
  after(() => (fetcher.stop(), server.close().closeAllConnections()))

  it('gives an agent a compressed answer as its text', async () => {
    const request = outboundOf({ url: 'http://a.example/packed' })
    const { body, headers } = await fetchWhole(fetcher, callerOf('http://a.example/'), request, signal)
    expect(body).to.equal('answer')
    expect(headers).to.include({ connection: 'close' }).and.not.have.property('content-encoding')
  })

  it('needs one origin as its prefix', () => {
    for (const right of [
      'fetch',
      'fetch:',
      'fetch:http',
      'fetch:https://',
      'fetch:https://*.example/',
      'fetch:ftp://a.example/',
      'fetch:http://u@a.example/',
      'fetch:http://a.example/?q',
    ])
      expect(() => parseRights([right]), right).to.throw(/fetch needs/)
    expect(parseRights(['fetch:HTTPS://API.example:443/a/../%76%31'])[0].prefix).to.equal('https://api.example/v1/')
  })

  it('matches the exact origin and whole, normalised segments', async () => {
    const caller = callerOf('http://api.example/v1')
    for (const path of ['/v1', '/v1/a?b=/../c', '/x/../v1/', '/v1/a%2Fb', '/v1/..a', '/v1/..é'])
      expect(await outcome(caller, `http://api.example${path}`), path).to.equal('answer')
    dialled = []
    const paths = [
      '/v10',
      '/v1/../a',
      '/v1/%2e%2e/a',
      '/v1/..%2fa',
      '/v1/%252e%252e%252fa',
      '/v1/..;/a',
      '/v1/..%3fa',
      '/v1/..%00',
      '/v1/..%20/a',
      '/v1\\..\\a',
      ':81/v1/',
      '.other.example/v1/',
      '@other.example/v1/',
    ]
    for (const url of [...paths.map((path) => `http://api.example${path}`), 'https://api.example/v1/'])
      expect(await outcome(caller, url), url).to.be.oneOf(['E_FORBIDDEN', 'E_INVALID_INPUT'])
    expect(dialled).to.deep.equal([])
  })

  it('dials only the public address that it has checked, whatever the name resolves to later', async () => {
    const caller = callerOf('http://api.example/')
    const others = [
      '127.0.0.1',
      '0.0.0.0',
      '10.1.2.3',
      '100.64.0.1',
      '169.254.1.1',
      '224.0.0.1',
      '::',
      '::1',
      'fd00::1',
      '::ffff:10.0.0.1',
      '64:ff9b::a00:1',
      '2002:a00:1::',
    ]
    resolved = [[PUBLIC], ...others.map((address) => [PUBLIC, address])]
    expect(await outcome(caller, 'http://api.example/')).to.equal('answer')
    for (const address of others) expect(await outcome(caller, 'http://api.example/'), address).to.equal('E_FORBIDDEN')
    expect(await outcome(callerOf('http://10.1.2.3/'), 'http://10.1.2.3/')).to.equal('answer')
    expect(dialled).to.deep.equal([PUBLIC, '10.1.2.3'])
  })

  it('checks each redirect, and sends no key to another origin', async () => {
    const caller = callerOf('http://a.example/v1/', 'http://b.example/')
    for (const to of ['/v2/', 'http://10.1.2.3/', 'http://c.example/'])
      expect(await outcome(caller, `http://a.example/v1/?to=${to}`), to).to.equal('E_FORBIDDEN')
    resolved = [[PUBLIC], ['10.1.2.3']]
    expect(await outcome(caller, 'http://a.example/v1/?to=http://b.example/')).to.equal('E_FORBIDDEN')
    expect(new Set(dialled)).to.deep.equal(new Set([PUBLIC]))
    received = []
    const post = { method: 'POST', body: Buffer.from('b'), headers: { 'x-key': 'k', host: 'c.example' } }
    expect(await outcome(caller, 'http://a.example/v1/?to=http://b.example/', post)).to.equal('answer')
    expect(received.map(Object.values)).to.deep.equal([
      ['POST', '/v1/?to=http://b.example/', 'a.example', 'k', 'b'],
      ['GET', '/', 'b.example', undefined, ''],
    ])
  })

  it('lets no script choose the host or the framing of a request, in whatever case it writes the header', async () => {
    const headers = { Host: 'c.example', 'Transfer-Encoding': 'chunked', 'X-Key': 'k' }
    const post = { method: 'POST', body: Buffer.from('b'), headers }
    expect(await outcome(callerOf('http://a.example/'), 'http://a.example/', post)).to.equal('answer')
    expect(received.map(Object.values)).to.deep.equal([['POST', '/', 'a.example', 'k', 'b']])
  })

  inFull.it('lets a step of an agent send only GET, and anything else as an effect', async () => {
    const skills = createSkills({}, async () => new Map(), callerOf('http://a.example/'), fetcher)
    const source = `export default { async go() { return [
      [...(await (await fetch('http://a.example/bytes')).bytes())],
      await fetch('http://a.example/', { method: 'POST' }).catch(({ message }) => message)] } }`
    const engine = new Engine(Date.now)
    const opening = () => ({ name: 'a', index: null, args: {}, state: [] })
    const guest = {
      code: 'a',
      script: () => ({ main: 'a.js', files: { 'a.js': source } }),
      opening,
      call: skills.read,
      log() {},
    }
    const { reply } = await engine.run(guest, { method: 'go', from: null }).finally(() => engine.stop())
    expect(reply[0]).to.deep.equal([255, 0])
    expect(reply[1]).to.include('a POST request needs me.do')
    const effect = (url) => ({ skill: 'fetch', params: { url, method: 'post', body: 'b' } })
    expect(await skills.check(effect('http://b.example/')).catch(({ code }) => code)).to.equal('E_FORBIDDEN')
    expect(await skills.perform(effect('http://a.example/'), signal)).to.include({ status: 200, body: 'answer' })
    expect(received.map(({ method }) => method)).to.deep.equal(['GET', 'POST'])
  })
})
