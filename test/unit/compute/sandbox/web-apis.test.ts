import { mkdtemp, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect } from 'chai'
import { Engine } from '../../../../node/compute/agents/engine.ts'
import { encodeScript, packScript, Sandbox } from '../../../../node/compute/sandbox/index.ts'
import { writeTree } from '../../../helpers/content/gateway.ts'

const LIKE_NODE = {
  headers: `const h = new Headers([['B', '1'], ['a', ' 2 '], ['b', '3'], ['set-cookie', 'x'], ['set-cookie', 'y']])
    return [[...h], h.get('B'), h.getSetCookie(), await Promise.try(() => h.set('a', 'x\\ny')).catch((e) => e.name)]`,
  bodies: `const r = new Request('http://a/b/../c', { method: 'post', body: new URLSearchParams({ a: 'ü' }) })
    const [copy, json] = [r.clone(), Response.json({ a: 1 }, { status: 201 })]
    return [r.url, r.method, [...(await r.formData())], await r.text().catch((e) => e.name), await copy.text(),
      json.status, [...json.headers], await new Response(json.body).json(), json.bodyUsed]`,
  forms: `const form = new FormData()
    form.append('a"', 'x')
    form.append('f', new Blob(['\\r\\n--', Uint8Array.of(255)], { type: 'a/b' }), 'ü.bin')
    const back = await new Response(form).formData()
    return [back.get('a"'), back.get('f').name, back.get('f').type, [...(await back.get('f').bytes())]]`,
  streams: `const [a, b] = ReadableStream.from(['a\\ud83d', '\\ude00', 'c']).pipeThrough(new TextEncoderStream()).tee()
    const twice = new TransformStream({ transform(c, to) { to.enqueue(c); to.enqueue(c) }, flush: (to) => to.enqueue('!') })
    return [await new Response(a).text(), (await Array.fromAsync(b.pipeThrough(new TextDecoderStream()).pipeThrough(twice))).join()]`,
  cancellation: `const { promise, resolve } = Promise.withResolvers()
    const endless = new ReadableStream({ pull: (to) => to.enqueue(1), cancel: resolve })
    const reader = endless.pipeThrough(new TransformStream()).getReader()
    await reader.read()
    await reader.cancel('enough')
    const failing = new ReadableStream({ pull() { throw new RangeError('x') } })
    return [await promise, await failing.pipeTo(new WritableStream()).catch((e) => e.name)]`,
  signals: `const [one, seen] = [new AbortController(), []]
    const any = AbortSignal.any([one.signal])
    any.addEventListener('abort', ({ type }) => seen.push(type))
    one.abort(); one.abort()
    return [seen, any.aborted, any.reason.name]`,
  crypto: `const bytes = new TextEncoder().encode('a')
    const key = await crypto.subtle.importKey('raw', bytes, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign'])
    return [await crypto.subtle.digest('SHA-256', bytes), await crypto.subtle.sign('HMAC', key, bytes)].map((b) => [...new Uint8Array(b)])`,
}

describe('the web APIs and packages of scripts', () => {
  const [sandbox, engine] = [new Sandbox(), new Engine(Date.now)]
  let [root, count] = ['', 0]
  before(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-web-'))
    await writeTree(root, { 'node_modules/old/index.js': 'exports.fail = () => { throw new RangeError("no") }' })
    await symlink(resolve('node_modules/hono'), join(root, 'node_modules/hono'))
  })
  after(() => Promise.all([sandbox.stop(), engine.stop(), rm(root, { recursive: true })]))

  const pack = async (source: string, files = {}) =>
    packScript(join(await writeTree(root, { ...files, 'src/a.ts': source }), 'src/a.ts'))

  async function run(script) {
    const task = { programKey: `${++count}`, args: [], env: {}, inputs: [], memoryBytes: 2 ** 25, outputBytes: 2 ** 20 }
    const source = { program: async () => encodeScript(script) }
    const { message, stdout } = await sandbox.run(task, {
      source,
      timeLimitMs: 120_000,
      signal: new AbortController().signal,
    })
    return message ?? JSON.parse(Buffer.from(stdout).toString())
  }
  const job = async (body: string) => run(await pack(`export default async () => {\n${body}\n}`))

  async function step(body: string) {
    const script = await pack(`export default { async go() {\n${body}\n} }`)
    const opening = () => ({ name: 'a', index: null, args: {}, state: [] })
    return (await engine.run({ code: body, script: () => script, opening, log() {} }, { method: 'go', from: null }))
      .reply
  }

  for (const [name, body] of Object.entries(LIKE_NODE))
    it(`gives jobs and agents the same ${name} as Node`, async () => {
      const expected = await new Function(`return (async () => { ${body} })()`)()
      expect(await job(body)).to.deep.equal(expected)
      expect(await step(body)).to.deep.equal(expected)
    })

  it('repeats the random values of a job, but not those of an agent', async () => {
    const body = 'return [crypto.randomUUID(), crypto.randomUUID()]'
    const first = await job(body)
    expect(new Set(first).size).to.equal(2)
    expect(await job(body)).to.deep.equal(first)
    expect(await step(body)).to.not.deep.equal(await step(body))
  })

  it('keeps the globals of a job that was packed earlier or only tests for an API, and gives no job a network', async () => {
    const files = { 'a.js': 'export default () => ["Response" in globalThis, globalThis.crypto ?? null]' }
    expect(await run({ main: 'a.js', files })).to.deep.equal([false, null])
    expect(await job('return [typeof Response]')).to.deep.equal(['undefined'])
    expect(await job('await fetch("https://example.org/")')).to.include('a job has no network')
  })

  it('bundles a package once for all files that import it', async () => {
    const source = `import { Hono, Context } from 'hono'
      import { Other } from '../lib/b.ts'
      export default async () => [Hono === Other, await (await new Hono().get('/', (c: Context) => c.text('hi')).request('/')).text()]`
    expect(await run(await pack(source, { 'lib/b.ts': 'export { Hono as Other } from "hono"' }))).to.deep.equal([
      true,
      'hi',
    ])
  })

  it('says how to translate a file with JSX', async () => {
    for (const specifier of ['./view', './view.tsx']) {
      const { hint } = await pack(`import '${specifier}'`, { 'src/view.tsx': 'export default <p />' }).catch(
        (error) => error,
      )
      expect(hint).to.include('--jsx=automatic')
    }
  })

  it('names the line of the script when a package throws or is missing', async () => {
    expect(await run(await pack('import { fail } from "old"\n\nexport default () => [fail()]'))).to.equal(
      'a.ts:3: RangeError: no',
    )
    const missing = await pack('\nimport "@no/such/file"').catch((error) => error)
    expect(missing.message).to.match(/a\.ts:2: cannot import "@no\/such\/file"/)
    expect(missing.hint).to.include('npm install @no/such`')
  })
})
