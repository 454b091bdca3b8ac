import { randomBytes } from 'node:crypto'
import { RealCell } from '../../helpers/cell/cell.ts'
import { quantile, type Figure } from '../figure.ts'
import { plantPins } from './pins-planted.ts'
import { memoryOf } from '../cell/state-nodes.ts'

const PINS = Number(process.env['BENCH_PINS'] ?? 1_000_000)
const WHAT = PINS === 1_000_000 ? 'a million pins' : `${PINS} pins`
const ASKED = 200
const LONGEST_MS = 3_600_000

/** A node whose cell has agreed on a million pins, all of which it holds. */
export async function millionFigures(): Promise<Figure[]> {
  const cell = await RealCell.open({ apart: true })
  try {
    await cell.found('a')
    await cell.leader()
    await cell.end('a')
    const cids = await plantPins(cell, PINS)
    await cell.run('a')
    await cell.leader()
    const began = performance.now()
    const planted = await untilListed(cell)
    // A sweep waits until all pins are compared with the store.
    await cell.call('a', 'repo/gc', { body: {}, timeoutMs: LONGEST_MS })
    const compared = (performance.now() - began) / 1000
    const { highest } = await memoryOf(cell, 'a')
    // The planted pins have no blocks, and a store with few blocks is compared with all pins before the node is ready.
    await cell.stage.did('a', ['add', '-', '--pin', '--wait', '--chunker', 'size-256'], { input: randomBytes(2 ** 20) })
    await cell.end('a')
    const afterStop = await restartFigures(cell, 'a clean stop')
    await cell.kill('a')
    const afterKill = await restartFigures(cell, 'kill -9')
    const list = await times(cell, () => 'pins?limit=100')
    const named = await times(cell, () => 'pins?order=name&limit=100')
    const status = await times(cell, (n) => `pins/status?path=${cids[(n * 7919) % PINS]}`)
    const of = (name: string, values: number[], target: string): Figure[] => [
      { name: `${WHAT}: ${name}, p99`, value: quantile(values, 0.99), unit: 'ms', target },
      { name: `${WHAT}: ${name}, median`, value: quantile(values, 0.5), unit: 'ms' },
    ]
    return [
      ...afterStop,
      ...afterKill,
      ...of('pin ls, first page of 100', list, '≤ 50'),
      ...of('pin ls by name, first page of 100', named, '≤ 50'),
      ...of('status of one pin', status, '≤ 20'),
      { name: `${WHAT}: RSS after these`, value: (await memoryOf(cell, 'a')).now, unit: 'MB', target: '≤ 300' },
      { name: `${WHAT}: first page by name, index made anew`, value: planted, unit: 's' },
      { name: `${WHAT}: index made anew and all pins compared with the store`, value: compared, unit: 's' },
      { name: `${WHAT}: highest RSS during that`, value: highest, unit: 'MB' },
    ]
  } finally {
    await cell.close()
  }
}

async function restartFigures(cell: RealCell, after: string): Promise<Figure[]> {
  const began = performance.now()
  await cell.run('a')
  await cell.leader()
  await untilListed(cell)
  const seconds = (performance.now() - began) / 1000
  await cell.call('a', 'repo/gc', { body: {}, timeoutMs: LONGEST_MS })
  const { now } = await memoryOf(cell, 'a')
  return [
    { name: `${WHAT}: restart after ${after}, until the first page by name`, value: seconds, unit: 's', target: '≤ 3' },
    { name: `${WHAT}: RSS after ${after}`, value: now, unit: 'MB', target: '≤ 300' },
  ]
}

/** @returns seconds until the first page by name, which waits for the index */
async function untilListed(cell: RealCell): Promise<number> {
  const began = performance.now()
  await cell.call('a', 'pins?order=name&limit=1', { timeoutMs: LONGEST_MS })
  return (performance.now() - began) / 1000
}

async function times(cell: RealCell, route: (n: number) => string): Promise<number[]> {
  const taken: number[] = []
  for (let n = 0; n < ASKED; n++) {
    const began = performance.now()
    await cell.get('a', route(n))
    taken.push(performance.now() - began)
  }
  return taken
}
