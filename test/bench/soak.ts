import { randomBytes } from 'node:crypto'
import { mkdtempDisposable, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { ALLOCATOR_ENV } from '../../node/base/host/allocator.ts'
import { RealCell } from '../helpers/cell/cell.ts'
import { fingerprint, joinFolder } from '../helpers/content/folder-cell.ts'
import { eventually } from '../helpers/processes.ts'
import { median, slopeOf, type Figure, type Report } from './figure.ts'
import { residentMb } from './resident.ts'

const HOUR_MS = 3_600_000
const DURATION_MS = Number(process.env['BENCH_SOAK_S'] ?? 3600) * 1000
const LOAD = Number(process.env['BENCH_SOAK_LOAD'] ?? 1)
/** The load and the target for written bytes are stated for this time. */
const REFERENCE_MS = 82 * 60_000
const SAMPLES = 120
const KEYS = 500
const FILES = 50
const STEADY_SIGNAL = {
  KAIROS_SIGNAL_SOURCE: 'synthetic',
  KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'tone',
  KAIROS_SIGNAL_RATE_HZ: '100',
  KAIROS_MASTER_TAU_MAX: '2',
}
const PROBE = join(import.meta.dirname, 'soak-probe.cjs')
/** The parts of private memory. The probe measures all but the last. */
const PARTS = {
  youngMb: 'young heap',
  oldMb: 'old heap',
  codeMb: 'compiled code',
  wasmMb: 'wasm',
  buffersMb: 'buffers',
  restMb: 'the rest',
}
type Part = keyof typeof PARTS

interface Load {
  name: string
  /** The number of requests in `REFERENCE_MS`. */
  count: number
  send(node: string, turn: number): Promise<unknown>
}

type Sample = Record<'hours' | 'privateMb' | 'descriptors' | 'diskMb' | 'writtenMb' | Part, number>

/** Runs three full nodes with a steady signal under a mixed load, and reports what grows. */
export async function benchSoak(): Promise<Report> {
  if (![DURATION_MS, LOAD].every((value) => Number.isFinite(value) && value > 0))
    throw new Error('BENCH_SOAK_S and BENCH_SOAK_LOAD must be positive numbers')
  await using probes = await mkdtempDisposable(join(tmpdir(), 'kairos-probes-'))
  const probing = { NODE_OPTIONS: `--require ${JSON.stringify(PROBE)}`, BENCH_PROBES: probes.path }
  const cell = await RealCell.of(3, { apart: true, env: { ...ALLOCATOR_ENV, ...STEADY_SIGNAL, ...probing } })
  try {
    const names = cell.names.toSorted()
    const directories = await joinFolder(cell, 'soak', names)
    const loads = loadsOf(cell, directories[0]!)
    const [samples, answered] = await Promise.all([
      Promise.all(names.map((name) => watch(cell, name, probes.path))),
      Promise.all(loads.map((load) => drive(load, names))),
    ])
    const areEqual = () => new Set(directories.map((directory) => fingerprint(directory).join())).size === 1
    const isSynced = await eventually('equal folders', areEqual).catch(() => false)
    const synced = { name: 'the folders are equal at the end', value: isSynced ? 100 : 0, unit: '%', target: '100' }
    return {
      figures: [...figuresOf(names, samples), ...answered, synced],
      remarks: [
        `Three nodes with a steady signal and the allocator settings of a service ran for ${DURATION_MS / 1000} s. Each figure is that of the worst node. Medians and least-squares slopes cover the second half of the run. Private memory is \`RssAnon\`, and written bytes are \`write_bytes\`. Wasm and buffers count by their lengths. The rest holds LevelDB, other threads, the program’s text and the allocator’s free space.`,
      ],
    }
  } finally {
    await cell.close()
  }
}

function loadsOf(cell: RealCell, folder: string): Load[] {
  const text = () => randomBytes(750).toString('base64')
  const put: Load['send'] = (node, turn) => cell.post(node, 'kv/put', { key: `soak/${turn % KEYS}`, value: text() })
  const read: Load['send'] = (node, turn) => cell.get(node, `kv/list?key=soak/${turn % KEYS}`)
  const edit: Load['send'] = (_, turn) => writeFile(join(folder, `${turn % FILES}.txt`), text())
  const pin: Load['send'] = async (node, turn) => {
    const file = cell.stage.path(`pin-${turn}`)
    await writeFile(file, randomBytes(100_000))
    await cell.stage.did(node, ['add', file, '--pin'])
  }
  return [
    { name: 'puts of 1 kB', count: 6500, send: put },
    { name: 'reads', count: 1000, send: read },
    { name: 'folder edits', count: 330, send: edit },
    { name: 'pins of 100 kB', count: 54, send: pin },
  ]
}

/** Requests go out on schedule without waiting for earlier ones, so a stalled node cannot lower the load. */
async function drive(load: Load, names: string[]): Promise<Figure> {
  const began = performance.now()
  const everyMs = REFERENCE_MS / load.count / LOAD
  const pending = new Set<Promise<unknown>>()
  let sent = 0
  let answered = 0
  for (; sent * everyMs < DURATION_MS; sent++) {
    await delay(Math.max(0, began + sent * everyMs - performance.now()))
    const request: Promise<unknown> = load
      .send(names[sent % names.length]!, sent)
      .then(() => answered++)
      .catch((error: unknown) => console.error(`${load.name}: ${String(error)}`))
      .finally(() => pending.delete(request))
    pending.add(request)
  }
  await Promise.all(pending)
  return { name: `answered, of ${sent} ${load.name}`, value: (100 * answered) / sent, unit: '%', target: '≥ 99.9' }
}

async function watch(cell: RealCell, name: string, probes: string): Promise<Sample[]> {
  const began = performance.now()
  const pid = cell.pid(name)
  const samples: Sample[] = []
  for (let turn = 0; turn <= SAMPLES; turn++) {
    await delay(Math.max(0, began + (turn * DURATION_MS) / SAMPLES - performance.now()))
    const io = await readFile(`/proc/${pid}/io`, 'latin1').catch(async () => {
      throw new Error(`the node ${name} has ended:\n${(await cell.gone(name)).stderr.slice(-2000)}`)
    })
    const parts = (await json(connect(join(probes, String(pid))))) as Record<Exclude<Part, 'restMb'>, number>
    const privateMb = await residentMb(pid, 'RssAnon')
    const sample = {
      hours: (performance.now() - began) / HOUR_MS,
      privateMb,
      ...parts,
      restMb: Object.values(parts).reduce((rest, part) => rest - part, privateMb),
      descriptors: (await readdir(`/proc/${pid}/fd`)).length,
      diskMb: await diskMb(cell.stage.path(name)),
      writtenMb: Number(/^write_bytes: (\d+)$/m.exec(io)![1]) / 1e6,
    }
    samples.push(sample)
    console.error(name, ...Object.entries(sample).map(([key, value]) => `${key}=${Number(value.toFixed(2))}`))
  }
  return samples
}

/** The node deletes files meanwhile, and those count as empty. */
async function diskMb(path: string): Promise<number> {
  const stats = await stat(path).catch(() => undefined)
  let total = ((stats?.blocks ?? 0) * 512) / 1e6
  if (stats?.isDirectory())
    for (const name of await readdir(path).catch(() => [])) total += await diskMb(join(path, name))
  return total
}

function figuresOf(names: string[], samples: Sample[][]): Figure[] {
  const worst = (name: string, unit: string, of: (series: Sample[]) => number, target?: string): Figure => {
    const values = samples.map(of)
    const beside = Object.fromEntries(names.map((node, at) => [node, values[at]!]))
    return { name, unit, value: Math.max(...values), beside, ...(target === undefined ? {} : { target }) }
  }
  const last = (field: keyof Sample) => (series: Sample[]) => series.at(-1)![field]
  const slope = (field: keyof Sample) => (series: Sample[]) =>
    slopeOf(series.slice(SAMPLES / 2).map((sample) => [sample.hours, sample[field]]))
  const middle = (field: keyof Sample) => (series: Sample[]) =>
    median(series.slice(SAMPLES / 2), (sample) => sample[field])
  const written = (series: Sample[]) => series.at(-1)!.writtenMb - series[0]!.writtenMb
  return [
    worst('private memory, median', 'MB', middle('privateMb'), '≤ 150'),
    worst('private memory at the end', 'MB', last('privateMb'), '≤ 150'),
    worst('private memory, peak', 'MB', (series) => Math.max(...series.map(({ privateMb }) => privateMb))),
    worst('private memory, slope', 'MB/h', slope('privateMb'), '≤ 3'),
    ...(Object.entries(PARTS) as [Part, string][]).flatMap(([field, part]) => [
      worst(`${part}, median`, 'MB', middle(field)),
      worst(`${part}, slope`, 'MB/h', slope(field)),
    ]),
    worst('descriptors at the end', 'descriptors', last('descriptors')),
    worst('descriptors, slope', 'per hour', slope('descriptors')),
    worst('disk at the end', 'MB', last('diskMb')),
    worst('disk, slope', 'MB/h', slope('diskMb')),
    worst('written', 'MB', written),
    worst('written, scaled to 82 minutes', 'MB', (series) => (written(series) * REFERENCE_MS) / DURATION_MS, '≤ 250'),
  ]
}
