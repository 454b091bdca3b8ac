import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { buildPage } from '../../../bootstrap/build/page.js'
import { findChromium, startChromium } from '../../browser/chromium.ts'
import { LONGEST_START_MS, pidOf, Stage } from '../../helpers/processes.ts'
import { SIZES } from '../../simulation/mesh/crowd/sizes.ts'
import type { Figure, Report } from '../figure.ts'
import { FedMesh, SITE } from './scale-mesh.ts'

/** V8 compiles, the quick rounds of the mesh clock pass, and the site closes its spare connections. */
const WARM_EPOCHS = 30
/** The count spans four rounds of the mesh clock, and one of the checks that alerts run. */
const COUNTED_EPOCHS = 32
/** Linux counts CPU time in hundredths of a second. */
const TICK_MS = 10
const VERBS = ['status', 'doctor', 'peers', 'coherence']

const REMARK =
  'For the fed nodes, one cell’s three full nodes and one of its sites are whole nodes in processes of their own. A crowd in ' +
  'another process plays the cell’s other sites and the validators of 63 other cells, each with its own key and loopback ' +
  'connection. It signs every report of that cell, and every summary and vote. It sends each summary once for each peer in the ' +
  'validator’s gossip mesh. The reports of other cells never leave them, and are not signed. The other full nodes of those cells are absent, and the ' +
  'crowd sends no attestations and no named signals. CPU time and traffic are those of one epoch, which is a second if the machine ' +
  'keeps up. In a slower epoch they include more of the work that timers start, and are too high. Traffic is the payload of TCP in both directions.'

interface Usage {
  cpuMs: number
  peakMb: number
  /** The bytes that each TCP connection has sent and received. */
  sockets: Map<string, number>
}

/** Measures a whole validator and a whole site in a mesh of so many nodes. */
export async function fedNodes(sites: number): Promise<Report> {
  const stage = await Stage.open()
  const mesh = new FedMesh(stage)
  try {
    return await stage.keeping(async () => {
      await mesh.start({ sites, cells: SIZES.full.cells })
      const figures = [...(await costsOf(mesh, stage, sites)), ...(await commandsOf(mesh, stage, sites))]
      const remarks = [REMARK]
      // A failure of the browser must not lose the figures that took minutes to measure.
      await pageOf(mesh, stage, sites).then(
        (more) => figures.push(...more),
        (error: unknown) => remarks.push(`The page was not measured: ${String(error).split('\n', 1)[0]}`),
      )
      return { figures, remarks }
    })
  } finally {
    await mesh.close()
    await stage.close()
  }
}

async function costsOf(mesh: FedMesh, stage: Stage, sites: number): Promise<Figure[]> {
  const sample = async (epochs: number) => {
    const height = mesh.height + epochs
    await mesh.until(`epoch ${height}`, () => mesh.height >= height)
    const at = { height: mesh.height, ms: performance.now() }
    const [validator, site] = await Promise.all([mesh.validator, SITE].map((name) => usageOf(stage.path(name))))
    return { ...at, validator: validator!, site: site! }
  }
  const [first, last] = [await sample(WARM_EPOCHS), await sample(COUNTED_EPOCHS)]
  const heights = Array.from({ length: last.height - first.height }, (_, at) => first.height + 1 + at)
  const costs = (role: 'validator' | 'site', targets: Record<string, string>): Figure[] => {
    const [from, to] = [first[role], last[role]]
    const bytes = [...to.sockets].reduce((sum, [name, count]) => sum + count - (from.sockets.get(name) ?? 0), 0)
    const rows = [
      ['CPU', (to.cpuMs - from.cpuMs) / heights.length / 10, '% of a core'],
      ['peak RSS', to.peakMb, 'MB'],
      ['traffic', bytes / heights.length / 1000, 'kB/s'],
      ['connections', to.sockets.size, 'connections'],
    ] as const
    return rows.map(([what, value, unit]) => ({
      name: `fed: a ${role} among ${sites} nodes, ${what}`,
      value,
      unit,
      ...(what in targets && { target: targets[what]! }),
    }))
  }
  const share = (holds: (height: number) => boolean): number => (100 * heights.filter(holds).length) / heights.length
  return [
    ...costs('validator', { CPU: '≤ 50', 'peak RSS': '≤ 400' }),
    ...costs('site', { traffic: '≤ 10', connections: '≤ 5' }),
    { name: 'fed: time for an epoch', value: (last.ms - first.ms) / heights.length, unit: 'ms' },
    { name: 'fed: epochs that count every report', value: share((one) => mesh.reports.get(one) === sites), unit: '%' },
    { name: 'fed: epochs that the validator precommits', value: share((one) => mesh.crowd.voted.has(one)), unit: '%' },
  ]
}

/** The commands run in this process, so their time leaves out the start of the program. */
async function commandsOf({ validator }: FedMesh, stage: Stage, sites: number): Promise<Figure[]> {
  const run = async (verb: string): Promise<string> => {
    const { stdout, stderr } = await stage.kairos(validator, [verb])
    if (stdout === '') throw new Error(`kairos ${verb} on the validator: ${stderr}`)
    return stdout
  }
  const asked = VERBS.map((verb) => [`kairos ${verb}`, () => run(verb)] as const)
  const figures: Figure[] = []
  for (const [what, ask] of [...asked, ['GET /metrics', () => metricsOf(stage.path(validator))] as const]) {
    const began = performance.now()
    const text = await ask()
    const beside = { lines: text.split('\n').length - 1, kB: text.length / 1000 }
    const name = `fed: \`${what}\` on a validator among ${sites} nodes`
    figures.push({ name, value: performance.now() - began, unit: 'ms', beside })
  }
  return figures
}

/** The page is left out on a machine without Chromium. */
async function pageOf({ validator }: FedMesh, stage: Stage, sites: number): Promise<Figure[]> {
  const chromium = findChromium()
  if (chromium === undefined) return []
  await buildPage()
  const browser = await startChromium(chromium)
  try {
    const [page, url] = [await browser.newPage(), (await stage.did(validator, ['ui', '--no-open'])).trim()]
    page.setDefaultTimeout(LONGEST_START_MS)
    const began = performance.now()
    await page.goto(url)
    await Promise.all([page.locator('table.nodes tr').nth(2).waitFor(), page.getByText('Verified here').waitFor()])
    const name = `fed: the page of a validator among ${sites} nodes, until it lists nodes and has verified an epoch`
    const value = performance.now() - began
    return [{ name, value, unit: 'ms', beside: { elements: await page.locator('*').count() } }]
  } finally {
    await browser.close()
  }
}

async function metricsOf(path: string): Promise<string> {
  const [url, token] = await Promise.all(['api', 'api.token'].map((name) => readFile(`${path}/${name}`, 'utf8')))
  const response = await fetch(`${url!.trim()}/metrics`, { headers: { authorization: `Bearer ${token!.trim()}` } })
  if (!response.ok) throw new Error(`the validator answers ${response.status} for its metrics`)
  return response.text()
}

export async function usageOf(path: string): Promise<Usage> {
  const pid = await pidOf(path)
  const [user, system] = (await readFile(`/proc/${pid}/stat`, 'latin1')).split(') ')[1]!.split(' ').slice(11, 13)
  const peakKb = /^VmHWM:\s*(\d+)/m.exec(await readFile(`/proc/${pid}/status`, 'latin1'))![1]
  const { stdout } = await promisify(execFile)('ss', ['-tinpHO', 'state', 'established'], { maxBuffer: 2 ** 26 })
  const lines = stdout.split('\n').filter((line) => line.includes(`pid=${pid},`))
  const bytesIn = (line: string): number =>
    [...line.matchAll(/bytes_(?:sent|received):(\d+)/g)].reduce((sum, [, count]) => sum + Number(count), 0)
  return {
    cpuMs: (Number(user) + Number(system)) * TICK_MS,
    peakMb: (Number(peakKb) * 1024) / 1e6,
    sockets: new Map(lines.map((line) => [line.split(/\s+/).slice(2, 4).join(), bytesIn(line)])),
  }
}
