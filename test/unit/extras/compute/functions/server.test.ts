import { once } from 'node:events'
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { deflateRawSync, deflateSync, gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { covers, parseRights } from '../../../../../node/base/http/right-list.ts'
import { Fetcher } from '../../../../../node/extras/compute/agents/index.ts'
import { programOf } from '../../../../../node/extras/compute/functions/messages.ts'
import { FunctionServer } from '../../../../../node/extras/compute/functions/server.ts'
import { packScript } from '../../../../../node/extras/compute/sandbox/index.ts'
import { APPS, REQUESTS, seenOf } from '../../../../helpers/compute/function-apps.ts'
import * as programs from '../../../../helpers/compute/worker-programs.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { until } from '../../../../helpers/until.ts'

const OWN = `let timers = 0
const endless = (fill, cancel) => new Response(new ReadableStream({ pull: fill, cancel }))
const ROUTES = {
  ok: () => new Response('ok'),
  throws: (_, env) => { throw new Error('leaked ' + env.KEY) },
  loops() { for (;;); },
  spins: async () => { for (;;) await 0 },
  grows() { for (const all = []; ; ) all.push(new Uint8Array(2 ** 22)) },
  hangs: () => new Promise(() => {}),
  text: () => 'no response',
  nothing() {},
  hashes: async () => { for (const data = new Uint8Array(2 ** 20); ; ) await crypto.subtle.digest('SHA-512', data) },
  floods() { for (;;) setTimeout(() => {}, 1e6) },
  header: () => new Response('', { headers: { a: 'x'.repeat(40000) } }),
  waits: () => new Promise((resolve) => setTimeout(resolve, 1e6)),
  chatters() { for (let n = 0; n < 1000; n++) console.log('line'); return new Response('') },
  breaks: () => endless(async (to) => { if (timers++ % 2) throw new Error('broken'); to.enqueue('a') }),
  ticks: ({ signal }) => endless(async (to) => { await new Promise((go) => setTimeout(go, 5)); to.enqueue('.') }, () => console.log('cancelled', signal.aborted)),
  echo: (request) => new Response(request.body),
  size: async (request) => Response.json((await request.arrayBuffer()).byteLength),
  large: () => new Response('x'.repeat(3_000_000)),
  cookies: () => new Response('', { headers: { 'set-cookie': 'a=1; Domain=localhost; Path=/', 'clear-site-data': '"*"', 'content-length': '9' } }),
  later(_, env, context) { context.waitUntil(env.call('good', { n: 1 }).then(console.log)); return new Response('') },
  out: (request) => fetch(request.headers.get('to'), { method: 'POST', body: 'sent' }).catch(({ code }) => new Response(code)),
  options: (request) => fetch(request.headers.get('to'), JSON.parse(request.headers.get('init'))).catch(({ message }) => new Response(message)),
}
export default { fetch: (request, ...rest) => ROUTES[new URL(request.url).pathname.slice(1)](request, ...rest) }`

inFull.describe('the server of functions', () => {
  const [loaded, logs, fetcher] = [new Map(), [] as string[], new Fetcher()]
  const closers: (() => unknown)[] = []
  let [root, base] = ['', '']

  async function listen(handler) {
    const server = createServer(handler)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    closers.push(() => server.close().closeAllConnections())
    return `http://127.0.0.1:${server.address().port}`
  }

  async function start(limits = {}) {
    const find = (name) => loaded.get(name) && Promise.resolve(loaded.get(name))
    const functions = new FunctionServer({ now: Date.now, find, log: (_, line) => logs.push(line), limits })
    closers.push(() => functions.stop())
    const url = await listen((incoming, outgoing) =>
      functions.serve(incoming.headers.name ?? 'own', 'http://f', incoming, outgoing),
    )
    return { functions, url }
  }

  async function load(name: string, source: string, allow: string[] = [], more = {}) {
    await writeFile(join(root, `${name}.mjs`), source)
    const script = await packScript(join(root, `${name}.mjs`))
    const program = programOf(name, { script, env: {}, secrets: { KEY: 'hunter2' }, ...more })
    const caller = { name, may: (action, resource) => covers(parseRights(allow), action, resource) }
    return loaded.set(name, { program, caller, fetcher, perform: async ({ params }) => params }).get(name)
  }

  const call = (path: string, init = {}) => fetch(`${base}/${path}`, { redirect: 'manual', ...init })
  let functions: FunctionServer

  before(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-functions-'))
    await symlink(resolve('node_modules'), join(root, 'node_modules'), 'junction')
    await load('own', OWN)
    ;({ functions, url: base } = await start({ stallMs: 200_000 }))
  })
  beforeEach(() => void logs.splice(0))
  after(() => Promise.all([...closers.map((close) => close()), fetcher.stop(), rm(root, { recursive: true })]))

  for (const [name, source] of Object.entries(APPS))
    it(`gives the answers that an application of ${name} gives in Node`, async () => {
      await load(name, source)
      const { default: app } = await import(join(root, `${name}.mjs`))
      for (const [path, given] of REQUESTS) {
        const init = { ...given, headers: { ...given?.headers, name, cookie: 'c=3' } }
        const expected = await seenOf(await app.fetch(new Request(`http://f/${path}`, init)))
        expect(await seenOf(await call(path, init)), `${path} ${logs}`).to.deep.equal(expected)
      }
    })

  const FAILURES = {
    throws: /Error: leaked \[secret\]\n\s+at throws \(own\.mjs:5:/,
    loops: /processor time/,
    spins: /processor time/,
    grows: /memory/,
    hangs: /nothing can settle/,
    text: /must return a Response/,
    nothing: /returned undefined/,
    hashes: /processor time/,
    floods: /more than 256/,
    header: /larger than 32 KiB/,
  }
  for (const [path, logged] of Object.entries(FAILURES))
    it(`fails only its own request, and tells only the log why: ${path}`, async () => {
      const stream = (await call('ticks')).body.getReader()
      const [failed, other] = await Promise.all([call(path), call('ok')])
      expect([failed.status, await failed.text(), await other.text()]).to.deep.equal([
        500,
        '500 Internal Server Error\n',
        'ok',
      ])
      expect(logs.join('\n')).to.match(logged)
      expect((await stream.read()).done).to.equal(false)
      await stream.cancel()
      await until(() => functions.open === 0)
      expect(logs).to.include('cancelled true')
    })

  it('cuts a response whose stream fails, and bounds the log of a request', async () => {
    expect(
      await call('breaks')
        .then((response) => response.text())
        .catch(() => 'cut'),
    ).to.equal('cut')
    await call('chatters')
    expect(logs.filter((line) => line === 'line').length).to.be.within(100, 400)
  })

  it('streams in both directions at once', async () => {
    const { readable, writable } = new TransformStream()
    const writer = writable.getWriter()
    void writer.write(Buffer.from('one'))
    const reader = (await call('echo', { method: 'POST', body: readable, duplex: 'half' })).body.getReader()
    expect(Buffer.from((await reader.read()).value).toString()).to.equal('one')
    await writer.close()
    expect((await reader.read()).done).to.equal(true)
  })

  it('carries large bodies, and answers HEAD without one', async () => {
    expect(await (await call('size', { method: 'POST', body: Buffer.alloc(3_000_000) })).json()).to.equal(3_000_000)
    expect((await (await call('large')).text()).length).to.equal(3_000_000)
    expect((await call('large', { method: 'HEAD' })).headers.get('content-length')).to.equal('3000000')
    expect((await call('ticks', { method: 'HEAD' })).status).to.equal(200)
    await until(() => functions.open === 0)
  })

  it('keeps the headers of a function to its own origin', async () => {
    const { headers } = await call('cookies')
    expect(['set-cookie', 'clear-site-data', 'content-length'].map((name) => headers.get(name))).to.deep.equal([
      'a=1; Path=/',
      null,
      '0',
    ])
  })

  it('finishes the work of waitUntil after the response', async () => {
    await call('later')
    await until(() => functions.open === 0)
    expect(logs).to.deep.equal(['{ n: 1 }'])
  })

  it('passes on the answer to a fetch within its rights, and refuses any other', async () => {
    const outside = await listen((incoming, outgoing) => incoming.pipe(outgoing))
    await load('caller', OWN, [`fetch:${outside}/v1`])
    const text = async (path) => (await call('out', { headers: { name: 'caller', to: outside + path } })).text()
    expect([await text('/v1/a'), await text('/v10')]).to.deep.equal(['sent', 'E_FORBIDDEN'])
  })

  it('asks for a fresh answer if a fetch says so, and refuses an option that it cannot honour', async () => {
    const to = await listen((incoming, outgoing) => outgoing.end(incoming.headers['cache-control']))
    await load('options', OWN, [`fetch:${to}/`])
    const sent = async (init) =>
      (await call('options', { headers: { name: 'options', to, init: JSON.stringify(init) } })).text()
    expect(await sent({ cache: 'no-store', keepalive: true })).to.equal('no-cache')
    expect(await sent({ integrity: 'sha256-a' })).to.include('does not support the option integrity')
  })

  it('answers 503 while it is full, and 504 for a function that never answers', async () => {
    const full = await start({ openPerFunction: 1, stallMs: 200_000 })
    await fetch(`${full.url}/ticks`).then(({ body }) => closers.push(() => body))
    const refused = await fetch(`${full.url}/ok`)
    expect([refused.status, refused.headers.get('retry-after')]).to.deep.equal([503, '1'])
    const hasty = await start({ stallMs: 50 })
    expect((await fetch(`${hasty.url}/waits`)).status).to.equal(504)
    await load('counted', 'export default { fetch() { console.log("began"); for (;;); } }')
    await Promise.all(Array.from({ length: 20 }, () => fetch(hasty.url, { headers: { name: 'counted' } })))
    await until(() => hasty.functions.open === 0)
    expect(logs.filter((line) => line === 'began').length, 'what has timed out in the queue never starts').to.be.below(
      20,
    )
  })

  it('answers while functions with more processor time keep all of their threads busy', async () => {
    const own = await start({ stallMs: 200_000 })
    const ask = (name) => fetch(own.url, { headers: { name } })
    const names = ['one', 'two', 'three', 'four']
    for (const name of names) await load(name, 'export default { fetch() { for (;;); } }', [], { cpuMs: 30_000 })
    await load('quick', programs.answering('1'))
    const slow = names.map(ask)
    await until(() => own.functions.open === names.length)
    expect((await Promise.race([ask('quick'), ...slow])).status).to.equal(200)
    await Promise.all([own.functions.stop(), ...slow])
  })

  it('reads forms as Node does', async () => {
    const reading = programs.readingForms([...programs.FORMS, ...programs.NODE_FORMS])
    await load('forms', programs.answering(reading))
    const { default: app } = await import(join(root, 'forms.mjs'))
    expect(await (await call('', { headers: { name: 'forms' } })).json()).to.eql(await (await app.fetch()).json())
  })

  it('decodes compressed answers within a limit, but not for an earlier deployment', async () => {
    const { PRICE, CODED } = programs
    const answers = [
      ['br', CODED.br, PRICE],
      ['GZIP', CODED.gzip, PRICE],
      ['deflate', deflateSync(PRICE), PRICE],
      ['deflate, gzip', gzipSync(deflateRawSync(PRICE)), PRICE],
      ['gzip', '', ''],
      ['other', PRICE, PRICE],
      ['gzip', CODED.gzip.subarray(0, -9), 'E_FETCH_FAILED'],
      ['gzip', gzipSync(Buffer.alloc(17 * 2 ** 20), { level: 1 }), 'E_FETCH_FAILED'],
    ]
    const to = await listen(({ url }, outgoing) => {
      const [coding, body] = answers[url.slice(1)]
      outgoing.writeHead(200, { 'content-encoding': coding }).end(body)
    })
    const source = programs.answering(`(await fetch(request.headers.get('to'))).text().catch(({ code }) => code)`)
    const read = async (name, at) => (await call('', { headers: { name, to: `${to}/${at}` } })).json()
    await load('new', source, [`fetch:${to}/`], { decodes: true })
    await load('old', source, [`fetch:${to}/`])
    for (const [at, [coding, , text]] of answers.entries()) expect(await read('new', at), coding).to.equal(text)
    expect(await read('old', 1)).to.include('\u001f')
  })

  it('refuses a script that could not answer, and names the line', async () => {
    const reason = async (name, source) =>
      functions.check(name, (await load(name, source)).program).catch(({ message }) => message)
    expect(await reason('bare', 'export default {}')).to.include('default export with the method fetch')
    expect(await reason('broken', '\nnull.a')).to.match(/TypeError.*broken\.mjs:2/)
  })
})
