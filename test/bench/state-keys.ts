import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { RealCell } from '../helpers/cell.ts'
import { EtcdClient } from '../helpers/etcd-client.ts'
import { eventually } from '../helpers/processes.ts'
import type { Figure, Report } from './figure.ts'

const KEYS = Number(process.env['KAIROS_BENCH_KEYS'] ?? 2_000_000)
const SMALL_BYTES = 1024
const LARGE_BYTES = 65_536
/** Large values fill the store up to this size before the follower joins. A little room is left for their keys. */
const FULL_BYTES = Number(process.env['KAIROS_BENCH_GIB'] ?? 0) * 2 ** 30 * 0.99
const TXN_BYTES = 128_000
const WRITERS = 4
const LONGEST_MS = 1_800_000

export async function benchStateKeys(): Promise<Report> {
  const remarks = [
    'The values are random, and the keys are written in ascending order. Memory is the anonymous part of the RSS at its highest.',
    'Four clients overwrite random keys while the follower catches up. `KAIROS_BENCH_GIB=8` fills the store to 8 GiB before that.',
  ]
  return { figures: await Array.fromAsync(keyFigures()), remarks }
}

async function* keyFigures(): AsyncGenerator<Figure> {
  const bytes = Math.max(KEYS * SMALL_BYTES, FULL_BYTES)
  const { bavail, bsize } = await statfs(tmpdir())
  if (bavail * bsize < 4 * bytes) throw new Error(`${tmpdir()} needs ${Math.ceil((4 * bytes) / 1e9)} GB of free space`)
  const cell = await RealCell.open({ apart: true })
  const memory = new Memory(cell)
  try {
    await cell.found('a')
    await cell.leader()
    const what = `${KEYS} keys of 1 KiB`
    const filling = await seconds(() => fill(cell, 'key', KEYS, SMALL_BYTES))
    yield { name: `${what}: written`, value: KEYS / filling, unit: 'keys/s' }
    yield memory.take('a', `${what}: memory while they are written`, 400)
    await cell.end('a')
    yield { name: `${what}: restart until a read`, value: await seconds(() => restart(cell)), unit: 's', target: '≤ 3' }
    await fill(cell, 'large', Math.floor((bytes - KEYS * (SMALL_BYTES + 12)) / LARGE_BYTES), LARGE_BYTES)
    yield* followerFigures(cell, memory, `${(bytes / 2 ** 30).toFixed(1)} GiB`)
  } finally {
    memory.stop()
    await cell.close()
  }
}

async function* followerFigures(cell: RealCell, memory: Memory, what: string): AsyncGenerator<Figure> {
  const client = await EtcdClient.of(cell.stage.path('a'))
  const { term } = await cell.status('a')
  let [isWriting, writes, slowestMs] = [true, 0, 0]
  const writer = async () => {
    for (; isWriting; writes++) {
      const put = { key: keyOf('key', (writes * 7919) % KEYS), value: randomBytes(SMALL_BYTES) }
      slowestMs = Math.max(slowestMs, 1000 * (await seconds(() => client.call('Put', put))))
    }
  }
  const writing = Promise.all(Array.from({ length: WRITERS }, writer))
  const catchUp = seconds(() => follow(cell)).finally(() => (isWriting = false))
  const [took] = await Promise.all([catchUp, writing]).finally(() => client.close())
  yield { name: `${what}: a fresh follower catches up`, value: took, unit: 's' }
  yield { name: `${what}: writes meanwhile`, value: writes / took, unit: '/s' }
  yield { name: `${what}: the slowest of them`, value: slowestMs, unit: 'ms' }
  yield { name: `${what}: elections`, value: (await cell.status('a')).term - term, unit: 'terms', target: '≤ 0' }
  await eventually('equal states', async () => (await cell.status('a')).stateRoot === (await cell.status('b')).stateRoot)
  yield memory.take('a', `${what}: memory of the leader`, 500)
  yield memory.take('b', `${what}: memory of the follower`, 500)
}

/** Ends when the follower has applied what the leader had a moment before. */
async function follow(cell: RealCell): Promise<void> {
  await cell.join('b', 'a')
  let before = Infinity
  const hasCaughtUp = async () => {
    const [leader, follower] = await Promise.all(['a', 'b'].map((name) => cell.status(name).catch(() => undefined)))
    if (follower !== undefined && follower.appliedIndex >= before) return true
    before = leader?.appliedIndex ?? before
    return false
  }
  await eventually('the follower has caught up', hasCaughtUp, LONGEST_MS)
}

async function restart(cell: RealCell): Promise<void> {
  await cell.run('a')
  const client = await EtcdClient.of(cell.stage.path('a'))
  const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0), countOnly: true }
  await eventually('all keys', async () => (await client.call('Range', all).catch(() => ({}))).count === KEYS)
  client.close()
}

async function fill(cell: RealCell, prefix: string, count: number, bytes: number): Promise<void> {
  const client = await EtcdClient.of(cell.stage.path('a'))
  let next = 0
  const put = () => ({ put: { key: keyOf(prefix, next++), value: randomBytes(bytes) } })
  const writer = async () => {
    while (next < count) {
      const length = Math.min(count - next, Math.ceil(TXN_BYTES / bytes))
      await client.call('Txn', { success: Array.from({ length }, put) })
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, writer)).finally(() => client.close())
}

function keyOf(prefix: string, n: number): Buffer {
  return Buffer.from(`${prefix}/${String(n).padStart(8, '0')}`)
}

/** Samples the private memory of the running nodes. */
class Memory {
  readonly #highest = new Map<string, number>()
  readonly #timer: NodeJS.Timeout

  constructor(cell: RealCell) {
    const sample = (name: string) => {
      try {
        const kilobytes = Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${cell.pid(name)}/status`, 'utf8'))![1])
        this.#highest.set(name, Math.max(this.#highest.get(name) ?? 0, (kilobytes * 1024) / 1e6))
      } catch {
        // The node is stopping.
      }
    }
    this.#timer = setInterval(() => cell.running.forEach(sample), 200)
  }

  /** Returns the highest value since the last call. */
  take(node: string, name: string, mostMb: number): Figure {
    const value = this.#highest.get(node) ?? 0
    this.#highest.delete(node)
    return { name, value, unit: 'MB', target: `≤ ${mostMb}` }
  }

  stop(): void {
    clearInterval(this.#timer)
  }
}

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return (performance.now() - began) / 1000
}
