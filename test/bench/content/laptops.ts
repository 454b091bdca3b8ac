import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { docsOf, setUpLaptops } from '../../helpers/content/laptops.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { quantile, type Bench } from '../figure.ts'

const EDITS = 7
const SIZES_MIB = [128, Number(process.env['BENCH_MIB'] ?? 1024)] as const
const LONGEST_MS = 600_000

const memoryMb = (pid: number): number =>
  Number(/RssAnon:\s*(\d+)/.exec(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1000

async function timeEdit(stage: Stage, turn: number): Promise<number> {
  const [from, to] = turn % 2 === 0 ? ['ash', 'bay'] : ['bay', 'ash']
  const began = performance.now()
  fs.writeFileSync(docsOf(stage, from, 'report'), `edit ${turn}`)
  const read = () => fs.promises.readFile(docsOf(stage, to, 'report'), 'utf8').catch(() => '')
  await eventually('the edit', async () => (await read()) === `edit ${turn}`)
  return (performance.now() - began) / 1000
}

async function handOver(stage: Stage, mib: number, pids: number[]): Promise<{ rate: number; peakMb: number }> {
  const [name, piece] = [`film-${mib}`, randomBytes(2 ** 20)]
  for (let at = 0; at < mib; at++) fs.appendFileSync(stage.path(name), piece)
  const began = performance.now()
  let peakMb = 0
  fs.renameSync(stage.path(name), docsOf(stage, 'ash', name))
  const hasArrived = (): boolean => {
    peakMb = Math.max(peakMb, ...pids.map(memoryMb))
    return fs.existsSync(docsOf(stage, 'bay', name))
  }
  await eventually('the file', hasArrived, LONGEST_MS)
  return { rate: mib / ((performance.now() - began) / 1000), peakMb }
}

export const benchLaptops: Bench = async () => {
  const stage = await Stage.open()
  const running = new Map<string, Awaited<ReturnType<Stage['runApart']>>>()
  try {
    await setUpLaptops(stage, async (node) => running.set(node, await stage.runApart(node)))
    await stage.did('desk', ['stop'])
    const seconds: number[] = []
    for (let turn = 0; turn <= EDITS; turn++) seconds.push(await timeEdit(stage, turn))
    const pids = ['ash', 'bay'].map((node) => running.get(node)!.child.pid!)
    const [small, large] = [await handOver(stage, SIZES_MIB[0], pids), await handOver(stage, SIZES_MIB[1], pids)]
    return [
      { name: 'the first edit after the desktop has stopped arrives', value: seconds[0]!, unit: 's', target: '≤ 5' },
      { name: 'a later edit arrives', value: quantile(seconds.slice(1), 0.5), unit: 's', target: '≤ 5' },
      { name: `a file of ${SIZES_MIB[1]} MiB is handed over`, value: large.rate, unit: 'MiB/s' },
      { name: `memory while ${SIZES_MIB[0]} MiB are handed over`, value: small.peakMb, unit: 'MB' },
      { name: `memory while ${SIZES_MIB[1]} MiB are handed over`, value: large.peakMb, unit: 'MB' },
    ]
  } finally {
    await stage.close()
  }
}
