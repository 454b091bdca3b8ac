import { writeFile } from 'node:fs/promises'
import { WASI } from 'node:wasi'
import { Sandbox } from '../../../node/extras/compute/sandbox/index.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'
import { command } from '../../helpers/compute/wasm-text.ts'
import { benchAgents } from './agents.ts'
import { load, VALUE } from '../cell/cell-load.ts'
import { quantile, type Figure, type Report } from '../figure.ts'

const SMALL_JOBS = 100
const LOAD_MS = 4000
const ROUNDS = 100_000_000
const NODES = ['a', 'b', 'c']

/** Mixes integers, memory and floating point in a tight loop, where the added checks cost most. */
const computing = (): Uint8Array =>
  command(`(local $n i32) (local $x i32) (local $sum f64)
    (loop $again
      (local.set $x (i32.add (i32.mul (local.get $x) (i32.const 1664525)) (i32.const 1013904223)))
      (i32.store (i32.and (local.get $x) (i32.const 0xfffc)) (local.get $n))
      (local.set $sum (f64.add (local.get $sum) (f64.sqrt (f64.convert_i32_u (local.get $x)))))
      (br_if $again (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const ${ROUNDS}))))
    (f64.store (i32.const 100) (local.get $sum))`)

async function medianMs(count: number, work: (round: number) => Promise<unknown>): Promise<number> {
  const times: number[] = []
  // The first rounds warm up workers and compilers.
  for (let round = -3; round < count; round++) {
    const started = performance.now()
    await work(round)
    if (round >= 0) times.push(performance.now() - started)
  }
  return quantile(times, 0.5)
}

async function againstNodeWasi(): Promise<Figure[]> {
  const bytes = computing()
  const module = new WebAssembly.Module(bytes)
  const plain = await medianMs(5, async () => {
    const wasi = new WASI({ version: 'preview1' })
    wasi.start(new WebAssembly.Instance(module, wasi.getImportObject()))
  })
  const sandbox = new Sandbox()
  const options = { source: { program: async () => bytes }, timeLimitMs: 60_000, signal: new AbortController().signal }
  const task = { programKey: '', args: [], env: {}, inputs: [], memoryBytes: 2 ** 24, outputBytes: 1024 }
  const timed = (fuel?: number) =>
    medianMs(5, async () => {
      const outcome = await sandbox.run({ ...task, fuel, seed: new Uint8Array(16) }, options)
      if ('cause' in outcome) throw new Error(outcome.message)
    })
  try {
    return [
      {
        name: 'a WASI module that computes, against node:wasi',
        value: (await timed()) / plain,
        unit: '×',
        target: '≤ 1.25',
      },
      { name: 'the same module with --fuel', value: (await timed(1e12)) / plain, unit: '×' },
    ]
  } finally {
    await sandbox.stop()
  }
}

async function inCell(mesh: Operators): Promise<Figure[]> {
  async function call(route: string, body?: object) {
    const answer = await mesh.call('a', route, body)
    if (!answer.ok) throw new Error(`${route}: ${answer.code}`)
    return answer.data
  }
  await writeFile(mesh.stage.path('a.js'), 'export default ({ args }) => { while (args[0] === "spin"); return args }')
  const { program } = await mesh.stage.json('a', ['job', 'run', mesh.stage.path('a.js')])
  const small = await medianMs(SMALL_JOBS, async (round) => {
    const { state } = await call('jobs/run', { program, args: [`${round}`], waitSeconds: 30 })
    if (state !== 'done') throw new Error(`a small job is ${state}`)
  })
  const write = (key: string) => call('members/label', { peer: 'a', key, value: VALUE })
  const calm = await load(write, 4, LOAD_MS)
  for (let at = 0; ; at++) {
    const { id } = await call('jobs/run', { program, args: ['spin', `${at}`], timeLimitSeconds: 600 })
    const isFull = await eventually('the job runs or waits', async () => {
      const { phase, nodes } = await call(`jobs/status?id=${id}`)
      return (phase === 'running' || nodes?.every(({ obstacle }) => obstacle !== null) === true) && { nodes }
    })
    if (isFull.nodes !== undefined) break
  }
  const busy = await load(write, 4, LOAD_MS)
  return [
    { name: 'a small job from submission to result, three nodes, median', value: small, unit: 'ms', target: '≤ 100' },
    {
      name: 'cell write p99 while jobs fill every slot, against calm',
      value: busy.p99 / calm.p99,
      unit: '×',
      target: '≤ 3',
    },
  ]
}

async function jobFigures(): Promise<Figure[]> {
  const figures = await againstNodeWasi()
  const mesh = await Operators.open()
  try {
    await mesh.init('a')
    for (const name of NODES) {
      if (name !== 'a') await mesh.join(name, 'a', 'full')
      await mesh.runApart(name, { KAIROS_SIGNAL_SOURCE: 'none' })
    }
    await eventually('three nodes vote', async () => {
      const { stdout } = await mesh.stage.kairos('a', ['members', 'ls'])
      return stdout.match(/voter +voter/g)?.length === NODES.length
    })
    return [...figures, ...(await inCell(mesh))]
  } finally {
    await mesh.close()
  }
}

export async function benchJobs(): Promise<Report> {
  const figures = await jobFigures()
  const agents = await benchAgents()
  return { ...agents, figures: [...figures, ...agents.figures] }
}
