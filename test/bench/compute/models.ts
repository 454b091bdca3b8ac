import { spawn } from 'node:child_process'
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { headerOf, noise, safetensors } from '../../helpers/compute/model-files.ts'
import { COMMIT, listen } from '../../helpers/compute/model-servers.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, LONG_WORK, Stage } from '../../helpers/processes.ts'
import {
  FROM_HUB,
  llamaServer,
  onnxPackages,
  PUBLISHED,
  SENTENCES,
  similarities,
  smolGguf,
  startPair,
} from '../../models/real-models.ts'
import { inTurns, median, type Figure, type Report } from '../figure.ts'

const LARGE_TENSORS = 250
const TENSOR_BYTES = 4_000_000
const LAYERS = 12
const TOKENS = 48
const ROUNDS = 3

/** The registry needs nothing. The other figures need the models and engines of `npm test -- models`. */
export async function benchModels(): Promise<Report> {
  const report: Report = { figures: [], remarks: [] }
  await onStage(async (stage) => {
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    const { child } = await stage.runApart('one')
    report.figures.push(await sharing(stage), await pulling(stage, child.pid))
  })
  await onStage(async (stage) => {
    const pair = await startPair(stage)
    for (const measure of [similarity, routing])
      await measure(stage, pair).then(
        (figures) => report.figures.push(...figures),
        (error) => report.remarks.push(`The ${measure.name} was not measured: ${messageOf(error).split('\n')[0]}.`),
      )
  })
  return report
}

async function onStage(work: (stage: Stage) => Promise<void>): Promise<void> {
  const stage = await Stage.open()
  await work(stage).finally(() => stage.close())
}

async function sharing(stage: Stage): Promise<Figure> {
  const add = async (bytes: Buffer): Promise<number> => {
    await writeFile(stage.path('layers.safetensors'), bytes)
    await stage.did('one', ['model', 'add', stage.path('layers.safetensors'), '--keep', '1'])
    return (await stage.json('one', ['repo', 'stat'])).usedBytes
  }
  const seeds = Array.from({ length: LAYERS }, (_, layer) => `layer ${layer}`)
  const before = await add(safetensors(seeds, 3_000_000))
  const tuned = safetensors(seeds.with(5, 'tuned'), 3_000_000, { note: 'the header grows' })
  const value = 100 * (1 - ((await add(tuned)) - before) / tuned.length)
  return {
    name: `models: bytes shared by a version with one of ${LAYERS} layers changed`,
    value,
    unit: '%',
    target: '≥ 90',
  }
}

async function pulling(stage: Stage, pid: number): Promise<Figure> {
  const header = headerOf(Array(LARGE_TENSORS).fill(TENSOR_BYTES))
  const size = header.length + LARGE_TENSORS * TENSOR_BYTES
  function* file() {
    yield header
    for (let tensor = 0; tensor < LARGE_TENSORS; tensor++) yield noise(`${tensor}`, TENSOR_BYTES)
  }
  const hub = await listen(({ url }, response) => {
    if (!url.startsWith('/api/')) return void Readable.from(file(), { objectMode: false }).pipe(response)
    response.end(JSON.stringify({ sha: COMMIT, siblings: [{ rfilename: 'model.safetensors', size }] }))
  })
  const peakMb = async () => Number(/VmHWM:\s+(\d+)/.exec(await readFile(`/proc/${pid}/status`, 'utf8'))[1]) / 1000
  // The kernel then forgets the peak so far.
  await writeFile(`/proc/${pid}/clear_refs`, '5')
  const before = await peakMb()
  const options = { ...LONG_WORK, env: { HF_ENDPOINT: hub.url } }
  const cid = (await stage.did('one', ['model', 'pull', 'org/large', '-q'], options).finally(hub.close)).trim()
  // The pin reads every block once more, which belongs to the pull.
  await stage.did('one', ['pin', 'add', cid, '--wait'], LONG_WORK)
  const name = `models: extra memory while ${size / 1e9 >= 1 ? '1 GB' : `${Math.round(size / 1e6)} MB`} is pulled`
  return { name, value: (await peakMb()) - before, unit: 'MB', target: '≤ 150' }
}

async function similarity(stage: Stage): Promise<Figure[]> {
  await stage.did('back', ['model', 'pull', 'Xenova/all-MiniLM-L6-v2', '--name', 'minilm'], FROM_HUB)
  await mkdir(stage.path('back', 'engines'))
  await symlink(await onnxPackages(), stage.path('back', 'engines', 'node_modules'))
  const { vectors } = await stage.json('front', ['model', 'embed', 'minilm', ...SENTENCES], LONG_WORK)
  const value = 1000 * Math.max(...similarities(vectors).map((found, at) => Math.abs(found - PUBLISHED[at])))
  return [
    { name: 'models: largest error of MiniLM’s published similarities', value, unit: 'thousandths', target: '≤ 1' },
  ]
}

async function routing(stage: Stage, { url, token }): Promise<Figure[]> {
  const [program, port] = [llamaServer(), await freePort()]
  const file = await smolGguf(stage, 'back')
  await stage.did('back', ['model', 'add', file, '--name', 'smol'], LONG_WORK)
  const flags = ['--model', file, '--offline', '--parallel', '2', '--ctx-size', '8192', '--port', `${port}`]
  const direct = `http://127.0.0.1:${port}`
  await stage
    .watch(spawn(program, flags))
    .until('llama-server is ready', async () => (await fetch(`${direct}/health`).catch(() => undefined))?.ok)
  await eventually('both have the model', async () =>
    (await stage.json('front', ['model', 'ls'])).models.every(({ size }) => size > 0),
  )
  const sides = { direct: () => tokensPerSecond(`${direct}/v1`, ''), routed: () => tokensPerSecond(url, token) }
  await inTurns(1, sides)
  const rounds = await inTurns(ROUNDS, sides)
  const [base, value] = [median(rounds['direct'], Number), median(rounds['routed'], Number)]
  const baseline = 'models: SmolLM2-135M from llama-server directly'
  return [
    { name: baseline, value: base, unit: 'tokens/s' },
    {
      name: 'models: SmolLM2-135M through another node',
      value,
      unit: 'tokens/s',
      baseline,
      target: `≥ ${(0.95 * base).toFixed(1)}`,
    },
  ]
}

/** Counts from the request to the end of the stream. */
async function tokensPerSecond(url: string, token: string): Promise<number> {
  const messages = [{ role: 'user', content: 'Tell a story.' }]
  const body = JSON.stringify({
    model: 'smol',
    messages,
    stream: true,
    max_tokens: TOKENS,
    ignore_eos: true,
    temperature: 0,
  })
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` }
  const began = performance.now()
  const text = await (await fetch(`${url}/chat/completions`, { method: 'POST', headers, body })).text()
  if (!text.includes('"finish_reason":"length"')) throw new Error(`the answer is incomplete: ${text.slice(-200)}`)
  return (1000 * TOKENS) / (performance.now() - began)
}
