import { execFile } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { cpus, getPriority, totalmem } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { parseArgs, promisify } from 'node:util'
import { bundle } from '../../bootstrap/build/bundle.js'
import { row, shown, updatedPage, type Measured } from './results-page.ts'
import { isMet, PEERS, type Bench, type Figure, type Peer, type Report } from './figure.ts'

/** Each is loaded and measured in a process of its own, so that none warms or burdens another. */
const GROUPS: Record<string, () => Promise<Bench>> = {
  asked: async () => (await import('./asked.ts')).benchAsked,
  coherence: async () => (await import('./kernels/coherence.ts')).benchCoherence,
  node: async () => (await import('./node.ts')).benchNode,
  idle: async () => (await import('./idle.ts')).benchIdle,
  mesh: async () => (await import('./chain/mesh.ts')).benchMesh,
  epochs: async () => (await import('./chain/epochs.ts')).benchEpochs,
  writes: async () => (await import('./writes.ts')).benchWrites,
  catchup: async () => (await import('./chain/catch-up.ts')).benchCatchUp,
  scale: async () => (await import('./chain/scale.ts')).benchScale,
  clock: async () => (await import('./clock.ts')).benchClock,
  journal: async () => (await import('./journal/journal.ts')).benchJournal,
  admission: async () => (await import('./admission.ts')).benchAdmission,
  cell: async () => (await import('./cell/cell.ts')).benchCell,
  quiet: async () => (await import('./cell/quiet.ts')).benchQuiet,
  state: async () => (await import('./cell/state.ts')).benchState,
  disk: async () => (await import('./cell/state-keys.ts')).benchStateKeys,
  room: async () => (await import('./cell/kv-room.ts')).benchRoom,
  recover: async () => (await import('./cell/cell-recover.ts')).benchRecover,
  jobs: async () => (await import('./compute/jobs.ts')).benchJobs,
  functions: async () => (await import('./compute/functions.ts')).benchFunctions,
  names: async () => (await import('./content/names.ts')).benchNames,
  namewrites: async () => (await import('./content/name-writes.ts')).benchNameWrites,
  publishing: async () => (await import('./content/publishing.ts')).benchPublishing,
  manynames: async () => (await import('./content/name-writes.ts')).benchManyNames,
  access: async () => (await import('./access.ts')).benchAccess,
  kv: async () => (await import('./cell/kv.ts')).benchKv,
  registers: async () => (await import('./cell/registers.ts')).benchRegisters,
  query: async () => (await import('./query.ts')).benchQuery,
  gossip: async () => (await import('./network.ts')).benchGossip,
  content: async () => (await import('./content/content.ts')).benchContent,
  blocks: async () => (await import('./content/content.ts')).benchBlocks,
  tree: async () => (await import('./content/tree.ts')).benchTree,
  bigtree: async () => (await import('./content/tree.ts')).benchBigTree,
  versions: async () => (await import('./content/versions.ts')).benchVersions,
  bigversions: async () => (await import('./content/versions.ts')).benchBigVersions,
  smallpins: async () => (await import('./content/pins.ts')).benchSmallPins,
  files: async () => (await import('./content/many-files.ts')).benchManyFiles,
  pins: async () => (await import('./content/pins.ts')).benchPins,
  wear: async () => (await import('./content/wear.ts')).benchWear,
  scrub: async () => (await import('./content/scrub.ts')).benchScrub,
  folders: async () => (await import('./content/folders.ts')).benchFolders,
  bigfolder: async () => (await import('./content/folders.ts')).benchBigFolder,
  laptops: async () => (await import('./content/laptops.ts')).benchLaptops,
  gateway: async () => (await import('./content/gateway.ts')).benchGateway,
  backup: async () => (await import('./backup.ts')).benchBackup,
  internet: async () => (await import('./internet/internet.ts')).benchInternet,
  signals: async () => (await import('./signals.ts')).benchSignals,
  sync: async () => (await import('./sync/sync.ts')).benchSync,
  upkeep: async () => (await import('./upkeep.ts')).benchUpkeep,
  update: async () => (await import('./update.ts')).benchUpdate,
  devices: async () => (await import('./devices.ts')).benchDevices,
  models: async () => (await import('./compute/models.ts')).benchModels,
  watch: async () => (await import('./watch.ts')).benchWatch,
  learn: async () => (await import('./compute/learn.ts')).benchLearn,
  search: async () => (await import('./compute/search.ts')).benchSearch,
  page: async () => (await import('./page.ts')).benchPage,
  phone: async () => (await import('./internet/phone.ts')).benchPhone,
  soak: async () => (await import('./soak.ts')).benchSoak,
}
/** This group runs only if it is named. It takes as long as its user chooses, and prints its samples meanwhile. */
const SOAK = 'soak'
/** Groups that run whenever another one is named. */
const COMPANIONS: Record<string, string> = { state: 'disk' }
const RESULTS = new URL('./RESULTS.md', import.meta.url)
/** The time limit of one group. */
const LONGEST_MS = 3_600_000

const USAGE = `usage: npm run bench -- [${Object.keys(GROUPS).join('|')}]… [--json] [--write] ${PEERS.map((peer) => `[--${peer}]`).join(' ')}`
const { values, positionals } = argumentsGiven()
const peers = new Set(PEERS.filter((peer) => values[peer] === true))
const names =
  positionals.length === 0 ? Object.keys(GROUPS).filter((name) => name !== SOAK) : withCompanions(positionals)
const unknown = names.find((name) => !Object.hasOwn(GROUPS, name))
if (unknown !== undefined) {
  process.stderr.write(`there is no benchmark ${unknown}; there are ${Object.keys(GROUPS).join(', ')}\n`)
  process.exitCode = 128
} else if (values.alone === true) {
  const bench = await GROUPS[names[0]!]!()
  const found = await bench(peers)
  const report: Report = Array.isArray(found) ? { figures: found, remarks: [] } : found
  process.stdout.write(`${JSON.stringify(report)}\n`, () => process.exit(0))
} else {
  // After a change of the sources nodes would start from them: slower, and with more memory.
  await bundle()
  const measured = await measureAll(names)
  const page = resultsPage(measured)
  process.stdout.write(values.json === true ? `${JSON.stringify({ machine: machine(), measured }, null, 2)}\n` : page)
  if (Object.values(measured).some((report) => 'error' in report)) process.exitCode = 1
}

function argumentsGiven() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        json: { type: 'boolean' },
        write: { type: 'boolean' },
        alone: { type: 'boolean' },
        ...(Object.fromEntries(PEERS.map((peer) => [peer, { type: 'boolean' }])) as Record<Peer, { type: 'boolean' }>),
      },
    })
  } catch {
    process.stderr.write(`${USAGE}\n`)
    process.exit(process.argv.includes('--help') ? 0 : 128)
  }
}

function withCompanions(groups: string[]): string[] {
  if (values.alone === true) return groups
  return [...new Set(groups.flatMap((name) => [name, COMPANIONS[name] ?? name]))]
}

async function measureAll(groups: string[]): Promise<Measured> {
  const measured: Measured = {}
  for (const name of groups) {
    const began = performance.now()
    process.stderr.write(`${name} … `)
    const wasBusy = await isBusy()
    const report = await measure(name).catch((error: unknown) => ({ error: String(error) }))
    const disturbances = [
      ...(wasBusy && (await isBusy()) ? ['Other work kept the machine busy.'] : []),
      ...(getPriority() < 0 ? ['The benchmark had a raised priority.'] : []),
    ]
    measured[name] = 'error' in report ? report : { ...report, disturbances }
    const seconds = Math.round((performance.now() - began) / 1000)
    process.stderr.write('error' in report ? `failed after ${seconds} s: ${report.error}\n` : `${seconds} s\n`)
    // A whole run takes more than an hour, so an interruption must not lose the groups that are done.
    if (values.write === true) await writeResults(measured)
  }
  return measured
}

/** Whether other programs use half a core for the next second. Call this between groups, while nothing of ours runs. */
async function isBusy(): Promise<boolean> {
  const workedMs = (): number => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0)
  const before = workedMs()
  await delay(1000)
  return workedMs() - before > 500
}

async function writeResults(measured: Measured): Promise<void> {
  const old = await readFile(RESULTS, 'utf8').catch(() => '')
  await writeFile(RESULTS, updatedPage(old, measured, machine().join(' ')))
}

async function measure(name: string): Promise<Report> {
  const options = ['--alone', ...[...peers].map((peer) => `--${peer}`)]
  const args = [import.meta.filename, ...options, name]
  const limits = name === SOAK ? { maxBuffer: Infinity } : { timeout: LONGEST_MS }
  const running = promisify(execFile)(process.execPath, args, limits)
  if (name === SOAK) running.child.stderr?.pipe(process.stderr)
  return JSON.parse((await running).stdout) as Report
}

function resultsPage(measured: Measured): string {
  const sections = Object.entries(measured).flatMap(([name, report]) => [`## ${name}`, '', ...section(report)])
  return ['# Benchmarks', '', ...machine(), '', ...sections].join('\n')
}

function section(report: Report | { error: string }): string[] {
  if ('error' in report) return [`not measured: ${report.error}`, '']
  const tables = Object.values(Object.groupBy(report.figures, ({ beside = {} }) => Object.keys(beside).join()))
  return [...tables.flatMap((figures) => [...table(figures!), '']), ...report.remarks.flatMap((remark) => [remark, ''])]
}

function table(figures: Figure[]): string[] {
  const [{ beside } = {} as Figure] = figures
  const columns = beside === undefined ? ['ratio'] : Object.keys(beside)
  const rows = figures.map((figure) => {
    const { name, value, unit, beside } = figure
    const rest = beside === undefined ? [ratio(figure, figures)] : Object.values(beside).map((one) => shown(one))
    return row([name, `${shown(value)} ${unit}`, asked(figure), ...rest])
  })
  const head = ['figure', 'measured', 'asked for', ...columns]
  return [row(head), row(head.map(() => '---')), ...rows]
}

function asked(figure: Figure): string {
  const { target } = figure
  if (target === undefined) return ''
  return isMet(figure) === true ? target : `${target} **missed**`
}

function ratio({ value, baseline }: Figure, figures: Figure[]): string {
  const other = figures.find(({ name }) => name === baseline)
  return other === undefined ? '' : `${(value / other.value).toFixed(2)} × ${other.name}`
}

function machine(): string[] {
  const processors = cpus()
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`
  return [
    `${new Date().toISOString().slice(0, 10)}, ${processors.length} × ${processors[0]?.model.trim()}, ${memory}, Node ${process.version}, ${process.platform}.`,
  ]
}
