import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { encodeScript, Sandbox } from '../../../../node/extras/compute/sandbox/index.ts'
import { Stage } from '../../../helpers/processes.ts'
import { assemble, command } from '../../../helpers/compute/wasm-text.ts'

const script = (text: string) => encodeScript({ main: 'a.js', files: { 'a.js': text } })

describe('the sandbox', () => {
  const sandbox = new Sandbox()
  let made = 0
  after(() => sandbox.stop())

  function run(program: Uint8Array, { timeLimitMs = 120_000, onStart = () => {}, ...more } = {}) {
    const inputs = [
      { name: 'file', type: 'file', size: 1, ref: '1' },
      { name: 'link', type: 'symlink', size: 0, ref: '2', target: '../../etc/passwd' },
    ]
    const task = {
      programKey: `${made++}`,
      args: [],
      env: {},
      inputs,
      memoryBytes: 2 ** 24,
      outputBytes: 2 ** 20,
      seed: new Uint8Array(16),
      ...more,
    }
    const source = { program: async () => program, read: async () => Buffer.from('x') }
    return sandbox.run(task, { source, timeLimitMs, onStart, signal: new AbortController().signal })
  }
  const printed = async (program: Uint8Array) => Buffer.from((await run(program)).stdout)

  const STOPPED: [string, string, () => Uint8Array, object?][] = [
    ['a loop in a script', 'fuel', () => script('for (;;) try { for (;;); } catch {}'), { fuel: 1e6 }],
    ['a search that never polls', 'time', () => script('/(a*)*b/.test("a".repeat(99))'), { timeLimitMs: 50 }],
    [
      'a script that hoards strings',
      'memory',
      () => script('const a = []; for (;;) a.push("x".repeat(1e5) + a.length)'),
    ],
    ['a script that hoards objects', 'memory', () => script('let a; for (;;) a = { a }')],
    ['recursion in a script', 'stack', () => script('const f = () => f() + 1; f()')],
    ['a deeply nested JSON text', 'stack', () => script('JSON.parse("[".repeat(1e6))')],
    ['a flood on stdout', 'output', () => script('for (;;) try { console.log("x".repeat(1e4)) } catch {}')],
    ['a flood on stderr', 'output', () => script('for (;;) console.error("x".repeat(1e4))')],
    ['a flood of files', 'output', () => script('export default (job) => { for (let n = 0; ; n++) job.write(n, "") }')],
    ['a promise that never settles', 'exception', () => script('export default () => new Promise(() => {})')],
    ['a loop in a module', 'fuel', () => command('(loop $l (br $l))'), { fuel: 1e6 }],
    ['endless tail calls', 'fuel', () => command('(return_call $main)'), { fuel: 1e6 }],
    ['a loop without fuel', 'time', () => command('(loop $l (br $l))'), { timeLimitMs: 50 }],
    ['recursion in a module', 'stack', () => command('(call $main)')],
    [
      'a module that hoards memory',
      'memory',
      () => command('(loop $l (br_if $l (i32.ne (memory.grow (i32.const 16)) (i32.const -1)))) (unreachable)'),
    ],
    ['a flood from a module', 'output', () => command('(loop $l (call $print (i32.const 60000)) (br $l))')],
    ['a trap', 'trap', () => command('(drop (i32.load (i32.const -8)))')],
    ['bytes that are no program', 'invalid', () => Buffer.from('\0asm broken')],
  ]
  for (const [what, cause, program, limits] of STOPPED)
    it(`ends ${what} with the cause ${cause}`, async () => {
      const outcome = await run(program(), limits)
      expect(outcome.cause, outcome.message).to.equal(cause)
    })

  it('cuts the message of an exception', async () => {
    expect((await run(script('throw new Error("x".repeat(1e6))'))).message).to.have.length(2000)
  })

  it('refuses foreign imports, shared memory and instructions that depend on the processor', async () => {
    const start = '(func (export "_start"))'
    const zero = '(v128.const i32x4 0 0 0 0)'
    for (const [program, says] of [
      [assemble(`(module (import "env" "f" (func)) (memory (export "memory") 1) ${start})`), /imports env\.f/],
      [assemble(`(module (memory (export "memory") 1 1 shared) ${start})`), /shared memory/],
      [assemble(`(module (memory (export "memory") 1) (memory 1) ${start})`), /several memories/],
      [assemble('(module (memory (export "memory") 1))'), /not a WASI command/],
      [command(`(drop (f32x4.relaxed_min ${zero} ${zero}))`), /relaxed SIMD/],
    ])
      expect((await run(program)).message).to.match(says)
  })

  it('runs atomic instructions on unshared memory, and traps a wait', async () => {
    const body = `(i32.atomic.store offset=100 (i32.const 0) (i32.const 5)) (atomic.fence)
      (drop (i64.atomic.rmw32.cmpxchg_u (i32.const 100) (i64.const 5) (i64.const 7)))
      (call $exit (i32.add (i32.atomic.load (i32.const 100)) (memory.atomic.notify (i32.const 100) (i32.const 1))))`
    expect((await run(command(body), { fuel: 1e6 })).exitCode).to.equal(7)
    const wait = '(drop (memory.atomic.wait32 (i32.const 100) (i32.const 0) (i64.const -1)))'
    expect((await run(command(wait))).cause).to.equal('trap')
  })

  it('gives every computed NaN the same bits', async () => {
    const zero = (type: string) => `(${type}.load (i32.const 400))`
    const bytes = await printed(
      command(`
        (f64.store (i32.const 100) (f64.div ${zero('f64')} ${zero('f64')}))
        (f32.store (i32.const 108) (f32.sqrt (f32.sub ${zero('f32')} (f32.const 1))))
        (v128.store (i32.const 112) (f32x4.div ${zero('v128')} (v128.const f32x4 0 1 0 1)))
        (call $print (i32.const 20))`),
    )
    expect(bytes.toString('hex')).to.equal('000000000000f87f' + '0000c07f'.repeat(2) + '00000000')
  })

  it('gives a script the same clock and random numbers in every run, and nothing of the host', async () => {
    const program = script(
      'export default () => [Math.random(), new Date().getFullYear(), typeof fetch, typeof process]',
    )
    const first = JSON.parse(`${await printed(program)}`)
    expect(first.slice(1)).to.deep.equal([2000, 'undefined', 'undefined'])
    expect(JSON.parse(`${await printed(program)}`)).to.deep.equal(first)
  })

  it('lets a module read /in, but neither write there nor leave it', async () => {
    const errno = async (path: string, rights = 2) => {
      const open = `(call $open (i32.const 3) (i32.const 1) (i32.const 200) (i32.const ${path.length}) (i32.const 0)
        (i64.const ${rights}) (i64.const 0) (i32.const 0) (i32.const 8))`
      return (await run(command(`(call $exit ${open})`, `(data (i32.const 200) "${path}")`))).exitCode
    }
    expect([await errno('in/file'), await errno('in/file', 64), await errno('etc/passwd')]).to.deep.equal([0, 69, 44])
    for (const path of ['..', '/etc/passwd', 'in/../../etc/passwd', 'in/link']) expect(await errno(path)).to.equal(63)
  })

  it('reports a crash of the runner, and starts another', async () => {
    const outcome = await run(script('for (;;);'), { onStart: () => process.kill(sandbox.pid, 'SIGKILL') })
    expect(outcome).to.deep.equal({ cause: 'runner', message: 'the runner process ended with SIGKILL' })
    expect(`${await printed(script('export default () => 1'))}`).to.equal('1\n')
  })
})

describe('kairos job run --local', () => {
  let stage: Stage
  before(async () => (stage = await Stage.open()))
  after(() => stage.close())

  async function local(text: string, ...flags: string[]) {
    await writeFile(stage.path('a.ts'), text)
    return stage.kairos('none', ['job', 'run', '--local', stage.path('a.ts'), ...flags])
  }

  it('follows imports, passes arguments and saves /out', async () => {
    await writeFile(stage.path('b.ts'), 'export const twice = (text: string) => text + text')
    const text = `import { twice } from './b.js'
      export default async (job) => { await job.write('d/e', twice(job.args[0] + job.env.A)); return job.stdin() }`
    const flags = ['x', '-e', 'A=y', '--stdin', stage.path('b.ts'), '-o', stage.path('saved')]
    const { stdout, stderr } = await local(text, ...flags)
    expect(stdout, stderr).to.match(/^export const twice/)
    expect(await readFile(stage.path('saved', 'd', 'e'), 'utf8')).to.equal('xyxy')
  })

  it('names the file and line of a mistake', async () => {
    for (const mistake of ['let 1', 'import "node:fs"', 'import "./gone.ts"', 'null.a']) {
      const { code, stderr } = await local(`\n\n${mistake}`)
      expect(stderr).to.match(/a\.ts:3: /)
      expect(code).to.equal(mistake === 'null.a' ? 1 : 3)
    }
  })

  it('does not follow a path or a link out of an input', async () => {
    await mkdir(stage.path('input'))
    await writeFile(stage.path('secret'), 'secret')
    await symlink(stage.path('secret'), stage.path('input', 'absolute'))
    await symlink('../secret', stage.path('input', 'relative'))
    const paths = ['d/absolute', 'd/relative', 'd/../../secret', stage.path('secret')]
    const text = 'export default (job) => Promise.all(job.args.map((path) => job.text(path).catch(() => "refused")))'
    const { stdout } = await local(text, '-i', `d=${stage.path('input')}`, ...paths)
    expect(JSON.parse(stdout)).to.deep.equal(paths.map(() => 'refused'))
  })

  it('summarises the shipped recording with the shipped example', async () => {
    const input = 'recording=bootstrap/recording/seattle-weather-hourly-normals.csv'
    const said = await stage.did('none', ['job', 'run', '--local', 'bootstrap/examples/jobs/summarise.ts', '-i', input])
    expect(said).to.match(/^temperature: .* repeats every 24 samples$/m)
  })
})
