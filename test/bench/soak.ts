import { randomBytes } from 'node:crypto'
import { mkdtempDisposable, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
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
/** If this names a directory, the last node writes its heap there in the middle and at the end. That spoils its other figures. */
const SNAPSHOTS = process.env['BENCH_SOAK_SNAPSHOTS']
/** The load and the target for written bytes are stated for this time. */
const REFERENCE_MS = 82 * 60_000
const SAMPLES = 120
const COLLECT_EVERY = 5
const KEYS = 500
const FILES = 50
const STEADY_SIGNAL = {
  KAIROS_SIGNAL_SOURCE: 'synthetic',
  KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'tone',
  KAIROS_SIGNAL_RATE_HZ: '100',
  KAIROS_MASTER_TAU_MAX: '2',
}
/** The defaults of the periods that the configuration sets. A greater load divides them. */
const PERIODS_S = {
  KAIROS_CONTENT_SCRUB_PERIOD_S: 2_592_000,
  KAIROS_JOURNAL_OBSERVE_S: 600,
  KAIROS_PINS_AUDIT_PERIOD_S: 43_200,
  KAIROS_READINGS_HAND_IN_S: 3600,
  KAIROS_WATCH_STEP_S: 300,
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
/** What a full collection leaves. */
const LIVE = { liveHeapMb: 'live objects', liveCodeMb: 'live code', liveBuffersMb: 'live buffers' }
type Live = keyof typeof LIVE

interface Load {
  name: string
  /** The number of requests in `REFERENCE_MS`. */
  count: number
  send(node: string, turn: number): Promise<unknown>
}

type Sample = Record<'hours' | 'privateMb' | 'descriptors' | 'diskMb' | 'writtenMb' | Part, number> &
  Partial<Record<Live, number>>

/** Runs three full nodes with a steady signal under a mixed load, and reports what grows. */
export async function benchSoak(): Promise<Report> {
  if (![DURATION_MS, LOAD].every((value) => Number.isFinite(value) && value > 0))
    throw new Error('BENCH_SOAK_S and BENCH_SOAK_LOAD must be positive numbers')
  await using probes = await mkdtempDisposable(join(tmpdir(), 'kairos-probes-'))
  const probing = {
    NODE_OPTIONS: `--require ${JSON.stringify(PROBE)}`,
    BENCH_PROBES: probes.path,
    BENCH_SOAK_LOAD: String(LOAD),
  }
  const periods = Object.fromEntries(Object.entries(PERIODS_S).map(([key, s]) => [key, String(Math.ceil(s / LOAD))]))
  const cell = await RealCell.of(3, {
    apart: true,
    env: { ...ALLOCATOR_ENV, ...STEADY_SIGNAL, ...periods, ...probing },
  })
  try {
    const names = cell.names.toSorted()
    const directories = await joinFolder(cell, 'soak', names)
    const loads = loadsOf(cell, directories[0]!)
    const [samples, answered] = await Promise.all([
      Promise.all(names.map((name) => watch(cell, name, probes.path, name === names.at(-1) ? SNAPSHOTS : undefined))),
      Promise.all(loads.map((load) => drive(load, names))),
    ])
    const areEqual = () => new Set(directories.map((directory) => fingerprint(directory).join())).size === 1
    const isSynced = await eventually('equal folders', areEqual).catch(() => false)
    const synced = { name: 'the folders are equal at the end', value: isSynced ? 100 : 0, unit: '%', target: '100' }
    return {
      figures: [...figuresOf(names, samples), ...answered, synced],
      remarks: describeMethod(),
    }
  } finally {
    await cell.close()
  }
}

function describeMethod(): string[] {
  const faster = `The load was ${LOAD} times the normal one, and stands for ${Number(((LOAD * DURATION_MS) / HOUR_MS).toFixed(1))} hours. Timers of a minute or more and the configured periods were shortened to match. The clock, the signal and the epochs kept their pace. Slopes are for an hour of normal load, so they understate what grows with time alone. The slope for an hour of the run includes all of that.`
  return [
    `Three nodes with a steady signal and the allocator settings of a service ran for ${DURATION_MS / 1000} s. Each figure is that of the worst node. Medians and least-squares slopes cover the second half of the run. Private memory is \`RssAnon\`, and written bytes are \`write_bytes\`. Wasm and buffers count by their lengths. The rest holds LevelDB, other threads, the program’s text and the allocator’s free space. Live memory is what remains after a full collection, which the soak forces ${SAMPLES / COLLECT_EVERY + 1} times.`,
    ...(LOAD === 1 ? [] : [faster]),
  ]
}

function loadsOf(cell: RealCell, folder: string): Load[] {
  const text = () => randomBytes(750).toString('base64')
  const put: Load['send'] = (node, turn) => cell.post(node, 'kv/put', { key: `soak/${turn % KEYS}`, value: text() })
  const read: Load['send'] = (node, turn) => cell.get(node, `kv/list?key=soak/${turn % KEYS}`)
  const edit: Load['send'] = (_, turn) => writeFile(join(folder, `${turn % FILES}.txt`), text())
  const pin: Load['send'] = async (node, turn) => {
    const read = async (file: string) => (await readFile(cell.stage.path(node, file), 'utf8')).trim()
    const response = await fetch(`${await read('api')}/api/v1/add?pin=true&name=pin-${turn}`, {
      method: 'POST',
      headers: { authorization: `Bearer ${await read('api.token')}`, 'content-type': 'application/octet-stream' },
      body: randomBytes(100_000),
    })
    const answer = await response.text()
    if (!response.ok || answer.includes('"error"')) throw new Error(answer)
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

async function watch(cell: RealCell, name: string, probes: string, snapshots: string | undefined): Promise<Sample[]> {
  const began = performance.now()
  const pid = cell.pid(name)
  const ask = (question: object) => {
    const socket = connect(join(probes, String(pid)))
    socket.write(JSON.stringify(question))
    return json(socket)
  }
  const samples: Sample[] = []
  for (let turn = 0; turn <= SAMPLES; turn++) {
    await delay(Math.max(0, began + (turn * DURATION_MS) / SAMPLES - performance.now()))
    const io = await readFile(`/proc/${pid}/io`, 'latin1').catch(async () => {
      throw new Error(`the node ${name} has ended:\n${(await cell.gone(name)).stderr.slice(-2000)}`)
    })
    const parts = (await ask({ ask: 'parts' })) as Record<Exclude<Part, 'restMb'>, number>
    const privateMb = await residentMb(pid, 'RssAnon')
    const sample: Sample = {
      hours: (performance.now() - began) / HOUR_MS,
      privateMb,
      ...parts,
      restMb: Object.values(parts).reduce((rest, part) => rest - part, privateMb),
      descriptors: (await readdir(`/proc/${pid}/fd`)).length,
      diskMb: await diskMb(cell.stage.path(name)),
      writtenMb: Number(/^write_bytes: (\d+)$/m.exec(io)![1]) / 1e6,
    }
    if (turn % COLLECT_EVERY === 0) Object.assign(sample, await ask({ ask: 'live' }))
    if (snapshots !== undefined && (turn === SAMPLES / 2 || turn === SAMPLES))
      await ask({ ask: 'snapshot', path: resolve(snapshots, `${name}-${turn}.heapsnapshot`) })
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
  const last = (field: keyof Sample) => (series: Sample[]) => series.at(-1)![field]!
  const late = (field: keyof Sample, series: Sample[]) =>
    series.slice(SAMPLES / 2).filter((sample) => sample[field] !== undefined)
  const slope = (field: keyof Sample) => (series: Sample[]) =>
    slopeOf(late(field, series).map((sample) => [sample.hours * LOAD, sample[field]!]))
  const middle = (field: keyof Sample) => (series: Sample[]) => median(late(field, series), (sample) => sample[field]!)
  const written = (series: Sample[]) => series.at(-1)!.writtenMb - series[0]!.writtenMb
  const scaled = (series: Sample[]) => (written(series) * REFERENCE_MS) / DURATION_MS
  return [
    worst('private memory, median', 'MB', middle('privateMb'), '≤ 150'),
    worst('private memory at the end', 'MB', last('privateMb'), '≤ 150'),
    worst('private memory, peak', 'MB', (series) => Math.max(...series.map(({ privateMb }) => privateMb))),
    worst('private memory, slope', 'MB/h', slope('privateMb'), '≤ 1'),
    worst('private memory, slope for an hour of the run', 'MB/h', (series) => slope('privateMb')(series) * LOAD),
    ...(Object.entries({ ...PARTS, ...LIVE }) as [Part | Live, string][]).flatMap(([field, part]) => [
      worst(`${part}, median`, 'MB', middle(field)),
      worst(`${part}, slope`, 'MB/h', slope(field)),
    ]),
    worst('descriptors at the end', 'descriptors', last('descriptors')),
    worst('descriptors, slope', 'per hour', slope('descriptors')),
    worst('disk at the end', 'MB', last('diskMb')),
    worst('disk, slope', 'MB/h', slope('diskMb')),
    worst('written', 'MB', written),
    ...(LOAD === 1 ? [worst('written, scaled to 82 minutes', 'MB', scaled, '≤ 250')] : []),
  ]
}
