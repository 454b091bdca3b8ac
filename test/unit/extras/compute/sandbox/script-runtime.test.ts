import { format } from 'node:util'
import { expect } from 'chai'
import { parseJson } from '../../../../../node/extras/compute/agents/cli/cli-parts.ts'
import { Engine } from '../../../../../node/extras/compute/agents/engine.ts'
import { encodeScript, Sandbox } from '../../../../../node/extras/compute/sandbox/index.ts'
import { inFull } from '../../../../helpers/in-full.ts'

describe('the runtime of scripts', () => {
  const sandbox = new Sandbox()
  const engine = new Engine(Date.now)
  after(() => Promise.all([sandbox.stop(), engine.stop()]))

  async function job(body: string, files = {}) {
    const program = encodeScript({
      main: 'a.js',
      files: { ...files, 'a.js': `export default async (job) => {\n${body}\n}` },
    })
    const task = { programKey: body, args: [], env: {}, inputs: [], memoryBytes: 2 ** 24, outputBytes: 2 ** 22 }
    let stderr = ''
    const { message, stdout = [] } = await sandbox.run(task, {
      source: { program: async () => program },
      timeLimitMs: 120_000,
      signal: new AbortController().signal,
      onLog: (bytes) => (stderr += Buffer.from(bytes)),
    })
    return { message, stdout: Buffer.from(stdout).toString(), stderr }
  }

  async function step(body: string) {
    const logs: string[] = []
    const guest = {
      code: body,
      script: () => ({ main: 'a.js', files: { 'a.js': `export default { async go(_, me) {\n${body}\n} }` } }),
      opening: () => ({ name: 'a', index: null, args: {}, state: [] }),
      call: async ({ skill }) => (skill === 'good' ? 7 : Promise.reject(new Error('refused'))),
      log: (line: string) => logs.push(line),
    }
    const outcome = await engine.run(guest, { method: 'go', from: null }).catch(({ message }) => ({ message }))
    return { ...outcome, logs }
  }

  inFull.it('fails a job and a step whose rejection nothing handles, and names its line', async () => {
    for (const run of [job, step]) {
      const { message } = await run('[1].forEach(async () => { throw new RangeError("half") }); return 1')
      expect(message).to.equal('a.js:2: RangeError: half (in a promise that nothing awaited)')
      expect((await run('Promise.reject({ code: 5 }); await new Promise(() => {})')).message).to.include('{ code: 5 }')
      expect((await run('const p = Promise.reject(1); await 0; await p.catch(() => {})')).message).to.equal(undefined)
    }
  })

  it('lets a script catch the failure of an import', async () => {
    const files = { 'b.js': 'throw new Error("b")', 'c.js': 'await 0; throw new Error("c")', 'd.js': 'import "./b.js"' }
    for (const name of ['b', 'c', 'd', 'none'])
      expect(await job(`return import('./${name}.js').catch(() => 'caught')`, files), name).to.include({
        stdout: 'caught\n',
        message: undefined,
      })
  })

  it('finishes the calls that a step has not awaited', async () => {
    expect((await step('me.call("good").then((n) => (me.state.n = n))')).set).to.deep.equal([['n', 7]])
    expect((await step('me.call("bad")')).message).to.include('refused (in a promise that nothing awaited)')
  })

  const LOST = [
    'new Map([[1, 2]])',
    'new Set([1])',
    'Uint8Array.of(1)',
    '1n',
    'NaN',
    '-1 / 0',
    '/a/',
    'new Error("e")',
    '() => 1',
    'Symbol()',
    'Promise.resolve()',
    'new Date(NaN)',
    'new (class { #a })()',
  ]
  inFull.it('refuses a value that JSON would lose, and names its place', async () => {
    for (const value of LOST) {
      expect((await job(`return { a: [${value}] }`)).message, value).to.include('a[0] in the result is ')
      expect((await step(`return { a: ${value} }`)).message, value).to.include('a in the reply is ')
    }
    for (const value of [...LOST, 'new (class { a = 1; #b = 2; b() { return this.#b } })()', 'me.state.a'])
      expect((await step(`me.state.a = {}; me.state.a['b c'] = [${value}]`)).message, value).to.include(
        'me.state.a["b c"][0] is ',
      )
    for (const use of [
      'me.send("b", "m", X)',
      'me.after("t", 1, X)',
      'me.do("s", {}, X)',
      'await me.call("s", X)',
      'me.state = X',
    ])
      expect((await step(use.replace('X', 'new Map()'))).message, use).to.include('is an instance of Map')
    expect((await job('await job.write("f", new Set())')).message).to.include('the data for f is an instance of Set')
    expect((await job('await job.write("f", undefined)')).message).to.include('the data for f is undefined')
    expect((await step('me.after("t", NaN)')).message).to.include('me.after has an invalid delay')
  })

  it('stores and sends a value whose data JSON keeps', async () => {
    const instance = 'new (class { a = 1; #m() {} m() { this.#m() } })()'
    const value = `[new Date(0), new URL('http://a/'), ${instance}, undefined, { b: undefined }]`
    const { set, sends } = await step(`me.send('b', 'm', (me.state.a = ${value}))`)
    const plain = ['1970-01-01T00:00:00.000Z', 'http://a/', { a: 1 }, null, {}]
    expect(set).to.deep.equal([['a', plain]])
    expect(sends[0].arg).to.deep.equal(plain)
  })

  it('refuses a number in a typed message that would arrive as another', () => {
    for (const number of ['9007199254740993', '1e999']) expect(() => parseJson('it', `[${number}]`)).to.throw(number)
    expect(parseJson('it', '[9007199254740991, 1000000000000000000000, 0.1]')).to.deep.equal([2 ** 53 - 1, 1e21, 0.1])
  })

  it('writes a Date and the fields of an instance into a result', async () => {
    const { stdout } = await job('return [new Date(0), new (class { a = 1; b })(), Object.create(null)]')
    expect(stdout).to.equal('["1970-01-01T00:00:00.000Z",{"a":1},{}]\n')
  })

  const LIKE_NODE = [
    `const u = new URL('../b c?x=1#h', 'https://bücher.example:443/a/z'), p = u.searchParams
     p.append('y', 'ä &'); p.set('x', 2); const one = u.href; u.search = 'q=1&a=2&q=3'; p.sort(); p.delete('q', '1'); u.port = 81
     return [one, u, u.origin, [...p], p.size, p.get('no'), URL.canParse('a'), URL.parse('a'), p === u.searchParams]`,
    `return [{ a: 1 }, [['a', '\\ud800']], '?a=+%zz', new Map([[1, 2]]), undefined].map((init) => '' + new URLSearchParams(init))`,
    `try { new URL('nonsense') } catch (error) { return [error instanceof TypeError, error.code] }`,
    `const bytes = Uint8Array.of(1, 2, 3), a = { m: new Map([[1, new Date(5)]]), n: new Number(3), bytes, tail: bytes.subarray(1),
       e: new RangeError('r', { cause: 1n }), holes: [1, , 2], r: /a/g }
     a.a = a; const b = structuredClone(a, { transfer: [bytes.buffer] }); b.bytes[1] = 9
     return [b.a === b, b.m.get(1), b.n + 1, [...b.tail], bytes.length, b.e instanceof RangeError, '' + b.e.cause, 1 in b.holes, b.r.flags]`,
    `try { structuredClone({ f() {} }) } catch (error) { return [error.name] }`,
  ]
  it('gives URL, URLSearchParams and structuredClone the results of Node', async () => {
    for (const body of LIKE_NODE) {
      const expected = JSON.stringify(new Function(body)())
      expect(await job(body)).to.include({ message: undefined, stdout: `${expected}\n` })
      expect(JSON.stringify((await step(body)).reply)).to.equal(expected)
    }
  })

  inFull.it('logs values as Node does', async () => {
    for (const values of [
      `'%s of %d%% %o', 'a', 3, 'b', 'more'`,
      `'%s', new (class { toString() { return 'own' } })()`,
      `new Map([['tea', new Set([1n, NaN, -0])]]), { a: undefined, [Symbol('s')]: null, get b() { return 1 } }, [1, , 3]`,
      `new (class Point { x = 1 })(), class A {}, function f() {}, /a/g, new Date(0), Uint8Array.of(1), Object.create(null), Object(1)`,
      `((a) => (a.a = a))({}), Array.from({ length: 2000 }, (_, at) => at), new URLSearchParams('a=1'), 5n`,
    ]) {
      const expected = format(...new Function(`return [${values}]`)())
      expect((await job(`console.error(${values})`)).stderr).to.equal(`${expected}\n`)
      expect((await step(`me.log(${values})`)).logs.join('\n')).to.equal(expected)
    }
    const { stdout, stderr } = await job(`console.log(new TypeError('outer', { cause: new Error('disk') }))
      console.group(); console.table([{ tea: 3 }]); console.groupEnd(); console.assert(true); console.assert(false, 'no %d', 1)`)
    expect(stdout).to.match(/^TypeError: outer\n +at .*a\.js:2[^]*\[cause\]: Error: disk[^]* {2}│ 0 +│ 3 +│/)
    expect(stderr).to.equal('Assertion failed: no 1\n')
  })

  it('prints plain data on a job’s stdout as JSON', async () => {
    const { stdout } = await job('console.log("n", { a: [1] }, { a: NaN })')
    expect(stdout).to.equal('n {"a":[1]} { a: NaN }\n')
  })

  inFull.it('bounds the output for objects that refer to each other many times', async () => {
    const { stdout } = await job(
      'let a = [NaN]; for (let n = 0; n < 30; n++) a = [NaN, ...Array(50).fill(a)]; console.log(a)',
    )
    expect(stdout.length).to.be.within(1, 2 ** 22)
  })

  inFull.it('frees what the host has returned and the rejections that were handled', async () => {
    const body = `const long = 'https://a.example/' + 'x'.repeat(1e5)
      for (let n = 0; n < 200; n++) await Promise.reject(new URL(long).href).catch(() => {})`
    expect((await job(body)).message).to.equal(undefined)
  })
})
