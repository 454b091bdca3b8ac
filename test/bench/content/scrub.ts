import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { PinNodes } from '../../helpers/content/pin-nodes.ts'
import { pidOf, Stage } from '../../helpers/processes.ts'
import { inTurns, quantile, type Report } from '../figure.ts'

const MIB = 1_048_576
const STORE_MIB = Number(process.env['BENCH_MIB'] ?? 512)
const LOAD_MS = 1000 * Number(process.env['BENCH_LOAD_S'] ?? 6)
const ROUNDS = 3
const WARM_UP_MS = 2000

export async function benchScrub(): Promise<Report> {
  const stage = await Stage.open()
  const nodes = new PinNodes(stage)

  /** With a period of one second, the scrub never rests, and runs at its highest rate. */
  async function withNode<T>(periodS: 0 | 1, work: () => Promise<T>): Promise<T> {
    const node = await stage.runApart('one', [], { env: { KAIROS_CONTENT_SCRUB_PERIOD_S: String(periodS) } })
    return work().finally(() => node.stop())
  }
  async function readCounter(file: string, name: string): Promise<number> {
    const text = await readFile(`/proc/${await pidOf(stage.path('one'))}/${file}`, 'latin1')
    return Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(text)![1])
  }
  async function grow(mebibytes: number): Promise<void> {
    for (let added = 0; added < mebibytes; added += 16) {
      await nodes.add('one', randomBytes(15 * MIB), { pin: true, wait: true })
      await nodes.add('one', randomBytes(MIB), { pin: true, wait: true, chunker: 'size-8192' })
    }
  }
  /** @returns the peak of private memory until a pass ends, in MiB */
  async function awaitPass(): Promise<number> {
    const readEnd = async () => (await nodes.repo('one')).scrub!.finished
    const before = await readEnd()
    let peak = 0
    do {
      await delay(250)
      peak = Math.max(peak, (await readCounter('status', 'RssAnon')) / 1024)
    } while ((await readEnd()) === before)
    return peak
  }
  async function watchPass(): Promise<{ peak: number; share: number }> {
    await awaitPass()
    const before = await readCounter('io', 'write_bytes')
    const peak = await awaitPass()
    return { peak, share: ((await readCounter('io', 'write_bytes')) - before) / (await nodes.repo('one')).usedBytes }
  }
  async function timeWrites(): Promise<number[]> {
    const [times, fromMs] = [[] as number[], performance.now() + WARM_UP_MS]
    for (let begunMs = 0; (begunMs = performance.now()) < fromMs + LOAD_MS;) {
      await nodes.add('one', randomBytes(4096))
      if (begunMs > fromMs) times.push(performance.now() - begunMs)
    }
    return times
  }

  try {
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test', '-q'])
    await withNode(0, () => grow(STORE_MIB / 4))
    const small = await withNode(1, watchPass)
    await withNode(0, () => grow((3 * STORE_MIB) / 4))
    const large = await withNode(1, watchPass)
    const times = await inTurns(ROUNDS, { off: () => withNode(0, timeWrites), on: () => withNode(1, timeWrites) })
    const [off, on] = [times['off']!, times['on']!].map((rounds) => quantile(rounds.flat(), 0.99)) as [number, number]
    const figures = [
      { name: 'scrub: written, of the bytes read', value: 100 * large.share, unit: '%', target: '≤ 1' },
      {
        name: 'scrub: memory with four times the store',
        value: large.peak / small.peak,
        unit: 'times',
        target: '≤ 1.1',
      },
      { name: 'scrub: p99 of writes, against no scrub', value: on / off, unit: 'times', target: '≤ 1.2' },
      { name: 'scrub: private memory of the node', value: large.peak, unit: 'MiB', isDetail: true },
      { name: 'scrub: p99 of writes without it', value: off, unit: 'ms', isDetail: true },
    ]
    const remark =
      `One node scrubs ${STORE_MIB} MiB without a break, a sixteenth of it in blocks of 8 KiB. The files are in the page cache, ` +
      'so a disk’s seeks are not measured. All writes of the process count. One client adds files of 4 KiB, one after another.'
    return { figures, remarks: [remark] }
  } finally {
    await stage.close()
  }
}
