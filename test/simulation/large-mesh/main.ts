// The process behind `runWholeMesh`. It takes the shape as JSON, prints the outcome, and tells its progress on stderr.
import { writeFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { SEED } from '../../helpers/seeds.ts'
import type { Meter, Usage } from '../system/meter.ts'
import { bootForStage } from '../system/stage/boot.ts'
import { PINNED_TEXT, type Shape, type WholeOutcome } from './run.ts'

const system = await bootForStage({ seed: SEED, sharesModules: true })
const { document, eventually, Stage } = await import('../../helpers/processes.ts')

/** A site closes the connections that it does not need after 25 seconds. */
const SETTLE_MS = 40_000
/** Two rounds of the mesh clock. */
const COUNTED_S = 16
/** A site first visits its witnesses within a minute, most of which has passed by then. */
const VISITS_MS = 20_000
const PROFILE = ['--profile', 'test', '-q']
const SIGNAL = {
  KAIROS_SIGNAL_SOURCE: 'synthetic',
  KAIROS_SIGNAL_RATE_HZ: '40',
  KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'tone',
  KAIROS_MASTER_TAU_MAX: '5',
}

const shape = JSON.parse(process.argv[2]!) as Shape
const stage = await Stage.open()
const meters = new Map<string, Meter>()
const range = (length: number): number[] => Array.from({ length }, (_, at) => at)
const cells = range(shape.cells).map((at) => `cell${at}`)
const founders = cells.map((cell) => `${cell}-full0`)
const tell = (step: string): void => console.error(`${Math.round(process.uptime())} s: ${step}`)

async function start(name: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
  await stage.run(name, { ...SIGNAL, ...env })
  meters.set(name, system.machine(name).meter)
}

async function found(): Promise<void> {
  const entries: string[] = []
  for (const [at, name] of founders.entries()) {
    const entry = await stage.did(name, ['init', '--founder', '--name', name, '--cell', cells[at]!, ...PROFILE])
    entries.push(stage.path(`${name}.entry`))
    await writeFile(entries[at]!, entry)
  }
  const flags = ['--name', 'mesh', '--epoch', '1s', '--idle-epoch', '1s']
  await writeFile(stage.path('genesis'), await stage.did(founders[0]!, ['genesis', 'create', ...flags, ...entries]))
  const addresses: string[] = []
  for (const name of founders) {
    await stage.did(name, ['init', '--genesis', stage.path('genesis'), ...PROFILE])
    await start(name, addresses.length > 0 ? { KAIROS_NETWORK_BOOTSTRAP: addresses.join() } : {})
    addresses.push((await stage.json<{ addresses: string[] }>(name, ['id'])).addresses[0]!)
  }
}

/** @returns the names of the new nodes, which do not run yet */
async function join(role: 'full' | 'light', numbers: number[]): Promise<string[]> {
  if (numbers.length === 0) return []
  const joined = cells.map(async (cell, at) => {
    const ticket = await stage.did(founders[at]!, [
      'invite',
      '--role',
      role,
      '--allow',
      'all',
      '--uses',
      `${numbers.length}`,
      '-q',
    ])
    const names = numbers.map((number) => `${cell}-${role}${number}`)
    for (const name of names) await stage.did(name, ['join', ticket.trim(), '--name', name, ...PROFILE])
    return names
  })
  return (await Promise.all(joined)).flat()
}

interface Epoch {
  height: number
  cid: string
  reports: number
}

async function epochsOf(name: string): Promise<Epoch[]> {
  const rows = (await stage.did(name, ['epoch', 'ls', '--json'])).split('\n').filter(Boolean)
  return rows.map((row) => JSON.parse(row) as Epoch)
}

async function newestEpoch(): Promise<Epoch> {
  return (await epochsOf(founders[0]!)).reduce((a, b) => (b.height > a.height ? b : a))
}

async function count(): Promise<WholeOutcome['counts']> {
  for (const meter of meters.values()) meter.reset()
  await delay(1000 * COUNTED_S)
  const busiest: WholeOutcome['counts'] = {}
  for (const [name, { counts }] of meters) {
    const role = founders.includes(name) ? 'validator' : name.includes('-full') ? 'member' : 'site'
    const most = (busiest[role] ??= { messages: 0, bytes: 0, checks: 0, syncs: 0, connections: 0 })
    for (const key of Object.keys(counts) as (keyof Usage)[])
      most[key] = Math.max(most[key], counts[key] / (key === 'connections' ? 1 : COUNTED_S))
  }
  return busiest
}

async function pinAndRead(): Promise<string[]> {
  await writeFile(stage.path('file'), PINNED_TEXT)
  const cid = (await stage.did('cell0-full0', ['add', stage.path('file'), '--share', 'mesh', '-q'])).trim()
  return Promise.all(cells.map((cell) => stage.did(`${cell}-light1`, ['cat', cid])))
}

async function ask(name: string, ...args: string[]): Promise<{ name: string; data?: any }[]> {
  const rows = (await stage.did(name, ['query', ...args, '--json'])).split('\n').filter(Boolean)
  return rows.map((row) => JSON.parse(row))
}

async function selectFive(): Promise<WholeOutcome['selected']> {
  const meter = meters.get(founders[0]!)!
  const measure = async (...flags: string[]) => {
    meter.reset()
    // The virtual clock leaves this one alone.
    const began = process.hrtime.bigint()
    const rows = (await ask(founders[0]!, 'status', '--all', ...flags)).length
    return { rows, ms: Number(process.hrtime.bigint() - began) / 1e6, bytes: meter.counts.bytes }
  }
  const unfiltered = await measure()
  const five = [...meters.keys()].slice(-5)
  return { ...(await measure('--where', `name=${five.join('|')}`)), unfilteredBytes: unfiltered.bytes }
}

async function startWitness(): Promise<void> {
  const ticket = await stage.did(founders[0]!, ['invite', '--role', 'witness', '-q'])
  await stage.did('witness', ['join', ticket.trim(), '--name', 'witness', ...PROFILE])
  await stage.run('witness')
}

async function countWitnessed(): Promise<number> {
  await delay(VISITS_MS)
  const rows = await ask(founders[0]!, 'journal', '--all')
  return rows.filter(({ name, data }) => name.includes('-light') && data?.witnesses.length === 1).length
}

async function run(): Promise<WholeOutcome> {
  await found()
  await eventually('the chain runs', async () => (await epochsOf(founders[0]!)).some(({ height }) => height > 0))
  const members = await join('full', range(shape.fullNodes).slice(1))
  const sites = await join('light', range(shape.lightNodes))
  if (shape.hasWitness === true) await startWitness()
  tell('all nodes have joined')
  for (const name of [...members, ...sites]) await start(name)
  tell('all nodes run')
  await delay(SETTLE_MS)
  tell('the mesh has settled')
  const before = await newestEpoch()
  const counts = await count()
  const { height, reports } = await newestEpoch()
  tell(`counted ${JSON.stringify({ counts, height, reports })}`)
  const headOf = (name: string): Promise<string> =>
    eventually(
      `${name} has epoch ${height}`,
      async () => (await epochsOf(name)).find((one) => one.height === height)?.cid,
    )
  const heads = await Promise.all([...meters.keys()].map(headOf))
  const compared = await document<{ signals: { sites: unknown[] }[] }>(stage.path(founders[0]!), 'signals')
  const comparedSites = compared?.signals[0]?.sites.length ?? 0
  return {
    nodes: meters.size,
    counts,
    comparedSites,
    epochs: height - before.height,
    heads,
    reports,
    read: await pinAndRead(),
    answered: (await ask(founders[0]!, 'status', '--all')).filter(({ data }) => data !== undefined).length,
    selected: await selectFive(),
    ...(shape.hasWitness === true && { witnessedSites: await countWitnessed() }),
  }
}

console.log(JSON.stringify(await run()))
system.close()
