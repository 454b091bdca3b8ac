import { gunzipSync } from 'node:zlib'
import { expect } from 'chai'
import { createEngine, Sandbox, SCRIPT_ENGINE } from '../../../../../node/extras/compute/sandbox/index.ts'
import manifest from '../../../../../package.json' with { type: 'json' }
import { COMPUTATIONS } from '../../../../helpers/compute/computations.ts'
import { runScript } from '../../../../helpers/compute/scripts.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const { subtle } = crypto
const RSA = { modulusLength: 1024, publicExponent: Uint8Array.of(1, 0, 1), hash: 'SHA-256' }
const SIGNING = [
  { name: 'RSASSA-PKCS1-v1_5', ...RSA },
  { name: 'RSA-PSS', saltLength: 32, ...RSA },
  { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-384' },
  { name: 'Ed25519' },
]
const DATA = Uint8Array.of(7)
const literal = (value: object) => JSON.stringify(value).replace(/\{"0":1[^}]*\}/, 'Uint8Array.of(1, 0, 1)')

describe('the engine of scripts', () => {
  it('has the label of its version', () => {
    expect(SCRIPT_ENGINE).to.equal(`QuickJS ${manifest.dependencies['quickjs-wasi']}`)
  })
})

inFull.describe('what a script asks of Node', () => {
  const sandbox = new Sandbox()
  after(() => sandbox.stop())

  const SHARED = 'const subtle = crypto.subtle, DATA = Uint8Array.of(7), list = (data) => [...new Uint8Array(data)]'
  const files = (body: string) => ({ 'a.js': `${SHARED}\nexport default async () => { ${body} }`, '<web>': '' })
  const job = (body: string, limits = {}) =>
    runScript(sandbox, { main: 'a.js', files: { ...files(body), '<runtime>': '2' } }, limits)
  const earlierJob = (body: string, limits = {}) => runScript(sandbox, { main: 'a.js', files: files(body) }, limits)
  const RANDOM = { seed: undefined }

  for (const how of SIGNING) {
    it(`imports keys of ${how.name} in the usual formats`, async () => {
      const { publicKey, privateKey } = await subtle.generateKey(how, true, ['sign', 'verify'])
      const bytes = (data) => `Uint8Array.of(${new Uint8Array(data)})`
      const [signature, ...verdicts] = await job(`const how = ${literal(how)}
        const check = async (format, key) => subtle.verify(how, await subtle.importKey(format, key, how, false, ['verify']),
          ${bytes(await subtle.sign(how, privateKey, DATA))}, DATA)
        const own = await subtle.importKey('pkcs8', ${bytes(await subtle.exportKey('pkcs8', privateKey))}, how, false, ['sign'])
        return [list(await subtle.sign(how, own, DATA)),
          await check('jwk', ${JSON.stringify(await subtle.exportKey('jwk', publicKey))}),
          await check('spki', ${bytes(await subtle.exportKey('spki', publicKey))}),
          await subtle.exportKey('jwk', own).catch(() => 'sealed')]`)
      expect(verdicts).to.deep.equal([true, true, 'sealed'])
      expect(await subtle.verify(how, publicKey, Uint8Array.from(signature), DATA)).to.equal(true)
    })

    it(`gives a job the same signatures of ${how.name} in every run`, async () => {
      const { privateKey } = await subtle.generateKey(how, true, ['sign', 'verify'])
      const body = `const how = ${literal(how)}, jwk = ${JSON.stringify(await subtle.exportKey('jwk', privateKey))}
        return list(await subtle.sign(how, await subtle.importKey('jwk', jwk, how, false, ['sign']), DATA))`
      expect(await job(body))
        .to.be.an('array')
        .that.deep.equals(await job(body))
    })
  }

  const SECRETS = [
    'list(crypto.getRandomValues(new Uint8Array(16)))',
    'crypto.randomUUID()',
    "list(await subtle.exportKey('raw', await subtle.generateKey({ name: 'AES-GCM', length: 128 }, true, ['encrypt'])))",
  ]

  it('gives secret randomness only to a random job, in both runtimes', async () => {
    for (const run of [job, earlierJob])
      for (const secret of SECRETS) {
        const body = `return [${secret}]`
        expect(await run(body), secret).to.include('only with --random')
        expect(await run(body, RANDOM))
          .to.be.an('array')
          .that.does.not.deep.equal(await run(body, RANDOM))
      }
  })

  it('encrypts with RSA-OAEP only in a random job', async () => {
    const how = { name: 'RSA-OAEP', ...RSA }
    const { publicKey } = await subtle.generateKey(how, true, ['encrypt', 'decrypt', 'wrapKey'])
    const body = `const jwk = ${JSON.stringify(await subtle.exportKey('jwk', publicKey))}
      const key = await subtle.importKey('jwk', jwk, ${literal(how)}, false, ['encrypt', 'wrapKey'])
      const secret = await subtle.importKey('raw', new Uint8Array(16), 'AES-GCM', true, ['encrypt'])
      const boxes = [subtle.encrypt('rsa-oaep', key, DATA), subtle.wrapKey('raw', secret, key, { name: 'RSA-OAEP' })]
      return Promise.all(boxes.map((box) => box.then(({ byteLength }) => byteLength, ({ name }) => name)))`
    expect(await job(body)).to.deep.equal(['NotAllowedError', 'NotAllowedError'])
    expect(await job(body, RANDOM)).to.deep.equal([128, 128])
  })

  it('seeds Math.random anew for a random job, and leaves its clocks as they are', async () => {
    const body = 'return [Math.random(), new Date().getFullYear(), performance.now() >= 0 && performance.now() < 1000]'
    const [one, other] = [await job(body, RANDOM), await job(body, RANDOM)]
    expect(one[0]).to.not.equal(other[0])
    expect(one.slice(1)).to.deep.equal([2000, true])
  })

  it('lets a repeatable job of runtime 1 hash, sign, encrypt and derive', async () => {
    for (const body of [
      COMPUTATIONS.crypto,
      `const bytes = new Uint8Array(16)
      const key = await subtle.importKey('raw', bytes, { name: 'AES-GCM' }, false, ['encrypt'])
      const word = await subtle.importKey('raw', bytes, { name: 'PBKDF2' }, false, ['deriveBits'])
      return [list(await subtle.encrypt({ name: 'AES-GCM', iv: bytes.slice(4) }, key, DATA)),
        list(await subtle.deriveBits({ name: 'PBKDF2', hash: 'SHA-256', salt: bytes, iterations: 2 }, word, 64))]`,
    ])
      expect(await earlierJob(body))
        .to.be.an('array')
        .that.deep.equals(await job(body))
  })

  it('refuses work that could not be interrupted in time, and charges no fuel for waiting', async () => {
    const body = `const key = await subtle.importKey('raw', DATA, 'PBKDF2', false, ['deriveBits'])
      const derive = (iterations, bits) => subtle.deriveBits({ name: 'PBKDF2', hash: 'SHA-256', salt: DATA, iterations }, key, bits)
      for (let count = 0; count < 200; count++) await subtle.digest('SHA-1', DATA)
      const huge = subtle.generateKey(${literal({ name: 'RSA-PSS', ...RSA, modulusLength: 16_384 })}, true, ['sign'])
      return Promise.all([derive(2 ** 31, 256), derive('1000000', 65536), derive(1, -8), huge].map((work) => work.catch((e) => e.name)))`
    expect(await job(body, { fuel: 1_000_000 })).to.deep.equal(Array(4).fill('OperationError'))
  })

  it('counts open codecs and inflated data towards the memory of the script', async () => {
    expect(await job('for (const all = []; ; ) all.push(new CompressionStream("gzip"))')).to.include('32 MiB of memory')
    const bomb = `let count = 0
      const zeros = new ReadableStream({ pull: (to) => (count++ < 64 ? to.enqueue(new Uint8Array(2 ** 20)) : to.close()) })
      await new Response(zeros.pipeThrough(new CompressionStream('gzip')).pipeThrough(new DecompressionStream('gzip'))).bytes()`
    expect(await job(bomb)).to.include('32 MiB of memory')
  })

  it('compresses for zlib, and refuses data that is cut off or has an appendix', async () => {
    const [packed, ...others] =
      await job(`const through = (data, pair) => new Response(new Blob(data).stream().pipeThrough(pair)).bytes()
      const packed = await through(['tea'.repeat(99)], new CompressionStream('gzip'))
      const open = (...data) => through(data, new DecompressionStream('gzip')).then(({ length }) => length, ({ name }) => name)
      return [list(packed), await open(packed), await open(packed.slice(0, -1)), await open(packed, '\\0'), await open('tea')]`)
    expect(gunzipSync(Uint8Array.from(packed)).toString()).to.equal('tea'.repeat(99))
    expect(others).to.deep.equal([297, 'TypeError', 'TypeError', 'TypeError'])
  })

  it('formats for a locale and a time zone, and otherwise for en-US, UTC and the clock of the job', async () => {
    const body = `const moment = new Date('2026-03-04T23:30:00Z')
      return [moment.toLocaleDateString('en-GB'), moment.toLocaleTimeString('de-DE', { timeZone: 'Europe/Berlin' }),
        (0.25).toLocaleString('en-US', { style: 'percent' }), ['Zinc', 'apple'].sort((a, b) => a.localeCompare(b, 'en')),
        new Intl.DateTimeFormat('xx').format(), new Intl.DateTimeFormat().resolvedOptions().timeZone,
        await Promise.try(() => moment.toLocaleString('en', { timeZone: 'Mars' })).catch(({ name }) => name)]`
    const expected = ['04/03/2026', '00:30:00', '25%', ['apple', 'Zinc'], '1/1/2000', 'UTC', 'RangeError']
    expect(await job(body)).to.deep.equal(expected)
  })

  it('formats a long table with little fuel, and keeps its formats apart', async () => {
    const body = `const row = (n) => [n.toLocaleString('de'), n.toLocaleString('de', { style: 'percent' }), (-0).toLocaleString(),
        new Date(n).toLocaleDateString('de'), new Date(n).toLocaleTimeString('de')]
      const refusal = (run) => Promise.try(run).catch(({ name }) => name)
      return [Array.from({ length: 500 }, (_, at) => row(at + 501)).at(-1), new Date(NaN).toLocaleString('de'),
        await refusal(() => new Intl.DateTimeFormat().format(NaN)), await refusal(() => new Date().toLocaleDateString('de', { timeStyle: 'long' }))]`
    const row = ['1.000', '100.000\u00a0%', '-0', '1.1.1970', '00:00:01']
    expect(await job(body, { fuel: 150_000 })).to.deep.equal([row, 'Invalid Date', 'RangeError', 'TypeError'])
  })

  it('refuses a list of locales that could not be checked in time', async () => {
    const body = `const locales = Array.from({ length: 1001 }, (_, at) => 'en-x-' + at)
      const uses = [Intl.getCanonicalLocales, Intl.Collator.supportedLocalesOf, (list) => 'a'.toLocaleUpperCase(list)]
      return Promise.all(uses.map((use) => Promise.try(use, locales).catch(({ message }) => message)))`
    expect(await job(body)).to.deep.equal(Array(3).fill('a list may have at most 1000 locales'))
  })

  it('does no further work for a function or an agent whose time is up', async () => {
    let isOver = false
    const script = { main: 'a.js', files: { 'a.js': '', '<runtime>': '2' } }
    const options = { script, memoryBytes: 2 ** 25, shouldStop: () => isOver }
    for (const call of ['"a".localeCompare("b")', '(1).toLocaleString()', 'new Intl.Segmenter().segment("a")']) {
      isOver = false
      using vm = await createEngine(options)
      isOver = true
      expect(vm.evalCode(`try { ${call} } catch (error) { String(error) }`).toString()).to.include('interrupted')
    }
  })

  it('prints a date and reads a text with a byte order mark as Node does', async () => {
    const body = `const text = String(new Date(0))
      return [text, Date.parse(text), String(new Date(NaN)), await new Response('\\ufeff[1]').json()]`
    const text = 'Thu Jan 01 1970 00:00:00 GMT+0000 (Coordinated Universal Time)'
    expect(await job(body)).to.deep.equal([text, 0, 'Invalid Date', [1]])
  })

  it('honours or refuses the options of a request', async () => {
    const body = `const refusal = (init) => fetch('http://a/', init).catch(({ message }) => message.split(/[;:]/)[0])
      return [new Request('http://a/', { cache: 'reload' }).clone().cache, await refusal({ cache: 'never' })]`
    expect(await job(body)).to.deep.equal(['reload', 'Invalid value of the option cache'])
  })

  it('lets a script of runtime 1 keep its results and its mistakes', async () => {
    const body = `const text = (strategy, type) => new Response(new ReadableStream({ type, start: (to) => (to.enqueue('a'), to.close()) }, strategy)).text()
      const request = Object.assign(new Request('http://u:p@a/', { cache: 'never', headers: new Headers(null) }), { mode: 'own' })
      new WritableStream({ write() { throw new Error('unheeded') } }).getWriter().write(1)
      return [new Date(0).toLocaleDateString('no locale', { timeZone: 'Mars' }), typeof Intl, request.mode,
        await text(undefined, 'bytes'), await text(new ByteLengthQueuingStrategy({ highWaterMark: 1 })), await Array.fromAsync(ReadableStream.from('ab'))]`
    expect(await earlierJob(body)).to.deep.equal(['01/01/1970', 'undefined', 'own', 'a', 'a', ['a', 'b']])
  })
})
