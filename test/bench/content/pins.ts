import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { RealCell } from '../../helpers/cell/cell.ts'
import { BIN } from '../../helpers/kairos.ts'
import { Stage } from '../../helpers/processes.ts'
import { LAST_RELEASE } from '../../helpers/releases.ts'
import { baselineIn } from '../baseline.ts'
import { awaitCalm } from '../cpu-time.ts'
import { gcFigures } from './content-gc.ts'
import { heldAgainst, inTurns, median, type Bench, type Figure, type Report } from '../figure.ts'
import { clusterVersion } from './kubo-cluster.ts'
import { measureInside } from './kubo-peers.ts'
import { kuboVersion } from './kubo.ts'
import { millionFigures } from './pins-million.ts'
import { byClients, pinRates, type PinRates } from './pins-rate.ts'

const PINS = 2_000
const PIN_BYTES = 1024
const CLIENTS = 64
const NAMES = ['a', 'b', 'c'] as const
/** What IPFS Cluster is asked for, too: rounds of few pins, by few clients. */
const FEW = 100
const FEW_ROUNDS = 3
const FEW_CLIENTS = 16
const RELEASE = { commit: LAST_RELEASE, name: 'the last release' }

/** Pins of three nodes, real processes and disks, beside those of IPFS Cluster; a million of them in one; gc beside reads. */
export const benchPins: Bench = async (peers) => {
  const ours = await cellFigures()
  const theirs = peers.has('kubo') ? await besideCluster() : { figures: [], remarks: [] }
  const figures = [...ours, ...theirs.figures, ...(await millionFigures()), ...(await gcFigures())]
  const remark = 'A copy counts when it is on the disk. The DHT is told of it after the burst.'
  return { figures, remarks: [remark, ...theirs.remarks] }
}

/** Compares rounds of 100 pins with those of a cell of the last release. */
export const benchSmallPins: Bench = async () => {
  const stage = await Stage.open()
  const cells: RealCell[] = []
  const rounds = Number(process.env['BENCH_ROUNDS'] ?? 9)
  async function startCell(bin: string): Promise<() => Promise<PinRates>> {
    const cell = await RealCell.open({ apart: true, bin })
    cells.push(cell)
    await cell.found('a')
    for (const name of NAMES.slice(1)) await cell.join(name, 'a')
    await cell.voters(NAMES.length)
    return () => pinFew(cell).finally(() => awaitCalm(NAMES.map((name) => cell.pid(name))))
  }
  try {
    const cwd = process.env['BENCH_CHECKOUT'] ?? (await baselineIn(stage.path('sources'), RELEASE.commit))
    if (cwd === undefined) throw new Error(`the history lacks ${RELEASE.name}`)
    execFileSync(process.execPath, ['-e', "import('./bootstrap/build/bundle.js').then(({ bundle }) => bundle())"], {
      cwd,
    })
    const sides = { now: await startCell(BIN), before: await startCell(join(cwd, 'node/bin.js')) }
    await inTurns(Math.ceil(rounds / 2), sides)
    const { now, before } = await inTurns(rounds, sides)
    const theirs = fewFigures(RELEASE.name, before!)
    return {
      figures: [...fewFigures('pins', now!).map((ours, at) => heldAgainst(ours, theirs[at], '≥', 0.85)), ...theirs],
      remarks: [`The rates are medians of ${rounds} rounds in turn, after ${Math.ceil(rounds / 2)} for warming up.`],
    }
  } finally {
    for (const cell of cells) await cell.close()
    await stage.close()
  }
}

async function pinFew(cell: RealCell): Promise<PinRates> {
  const cids = await addBlocks(cell, randomUUID(), FEW)
  return watched(cell, FEW, () => addAll(cell, FEW_CLIENTS, cids))
}

function besideCluster(): Promise<Report> {
  const name = 'IPFS Cluster'
  const versions = { ipfs: kuboVersion(), 'ipfs-cluster-service': clusterVersion() }
  const args = ['pins', FEW_ROUNDS, FEW, PIN_BYTES, FEW_CLIENTS]
  return measureInside<PinRates[]>({ name, beside: 'pins', versions }, args, (rounds) => ({
    figures: fewFigures(name, rounds),
    remarks: [
      `${name} ${versions['ipfs-cluster-service']} agrees by Raft, with Kubo ${versions.ipfs} beside each of its three peers; these sync no block.`,
    ],
  }))
}

function fewFigures(who: string, rounds: readonly PinRates[]): Figure[] {
  const name = `${who}: ${FEW} of 1 KiB by ${FEW_CLIENTS} clients`
  return [
    { name: `${name}, committed`, value: median(rounds, ({ committed }) => committed), unit: 'pins/s' },
    { name: `${name}, three copies seen pinned`, value: median(rounds, ({ held }) => held), unit: 'pins/s' },
  ]
}

async function cellFigures(): Promise<Figure[]> {
  const cell = await RealCell.of(NAMES.length, { apart: true })
  try {
    const [imported, added] = [await addBlocks(cell, 'import', PINS), await addBlocks(cell, 'add', PINS)]
    const ingest = await watched(cell, PINS, () => importAll(cell, imported))
    const asked = await watched(cell, PINS, () => addAll(cell, CLIENTS, added))
    const few: PinRates[] = []
    for (let round = 0; round < FEW_ROUNDS; round++) few.push(await pinFew(cell))
    return [
      { name: 'pins: imported, committed by three nodes', value: ingest.committed, unit: 'pins/s', target: '≥ 1000' },
      {
        name: 'pins: imported, of 1 KiB, three copies seen pinned',
        value: ingest.held,
        unit: 'pins/s',
        target: '≥ 2000',
      },
      { name: `pins: added by ${CLIENTS} clients, committed by three nodes`, value: asked.committed, unit: 'pins/s' },
      { name: `pins: added by ${CLIENTS} clients, three copies seen pinned`, value: asked.held, unit: 'pins/s' },
      ...fewFigures('pins', few),
    ]
  } finally {
    await cell.close()
  }
}

async function watched(cell: RealCell, pins: number, work: () => Promise<void>): Promise<PinRates> {
  const before = await Promise.all(NAMES.map((name) => pinned(cell, name)))
  const held = async (): Promise<number> => {
    const now = await Promise.all(NAMES.map((name) => pinned(cell, name)))
    return Math.min(...now.map((count, at) => count - before[at]!))
  }
  return pinRates(pins, work, held)
}

async function pinned(cell: RealCell, name: string): Promise<number> {
  return (await cell.get<{ pins: { pinned: number } }>(name, 'repo')).pins.pinned
}

/** @returns CIDs of blocks that one node has */
async function addBlocks(cell: RealCell, seed: string, count: number): Promise<string[]> {
  const cids: string[] = []
  const texts = Array.from({ length: count }, (_, n) => `${seed} ${n} `)
  await byClients(16, texts, async (text) => {
    const body = Buffer.alloc(PIN_BYTES, text)
    const answer = await request(cell, 'add?pin=false', { body, type: 'application/octet-stream' })
    cids.push((JSON.parse(answer.split('\n')[0]!) as { cid: string }).cid)
  })
  return cids
}

async function importAll(cell: RealCell, cids: readonly string[]): Promise<void> {
  const body = Buffer.from(cids.map((cid) => `${JSON.stringify({ cid })}\n`).join(''))
  const text = await request(cell, 'state/import', { body, type: 'application/x-ndjson' })
  const end = JSON.parse(text.trim().split('\n').at(-1)!) as { imported?: number; refused?: number }
  if (end.imported !== PINS) throw new Error(`imported: ${text.slice(-300)}`)
}

function addAll(cell: RealCell, clients: number, cids: readonly string[]): Promise<void> {
  return byClients(clients, cids, (path) => cell.post('a', 'pins/add', { path }))
}

async function request(cell: RealCell, route: string, { body, type }: { body: Buffer; type: string }): Promise<string> {
  const [url, token] = await Promise.all(
    ['api', 'api.token'].map((file) => readFile(cell.stage.path('a', file), 'utf8')),
  )
  const response = await fetch(`${url!.trim()}/api/v1/${route}`, {
    method: 'POST',
    body,
    headers: { authorization: `Bearer ${token!.trim()}`, 'content-type': type },
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`${route}: ${text.slice(0, 300)}`)
  return text
}
