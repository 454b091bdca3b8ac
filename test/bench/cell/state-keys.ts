import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { MAX_VALUE_BYTES as CHUNK_BYTES, type Tree, type TreeEntry } from '../../../consensus/cell-state/index.ts'
import { Draft } from '../../../consensus/cell-state/draft.ts'
import { escapeKey } from '../../../consensus/kv/keys.ts'
import { KeyView, sortable } from '../../../consensus/kv/view.ts'
import { metaToWrite, saveMeta } from '../../../consensus/kv/writer.ts'
import { CELL_OPTIONS } from '../../../consensus/raft/index.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { EtcdClient } from '../../helpers/keys/etcd-client.ts'
import { eventually } from '../../helpers/processes.ts'
import type { Figure, Report } from '../figure.ts'
import { plant } from './state-nodes.ts'

const KEYS = Number(process.env['KAIROS_BENCH_KEYS'] ?? 2_000_000)
const SMALL_BYTES = 1024
const LARGE_BYTES = 65_536
/** Large values fill the store up to this size. A little room is left for their keys. */
const FULL_BYTES = Number(process.env['KAIROS_BENCH_GIB'] ?? 0) * 2 ** 30 * 0.99
const USED = 4000
const WRITERS = 4
const LONGEST_MS = 1_800_000

export async function benchStateKeys(): Promise<Report> {
  const remarks = [
    'The keys are planted in the stopped node, and their values are random. Memory is the anonymous part of the RSS at its highest.',
    'Four clients overwrite random keys while the follower catches up. `KAIROS_BENCH_GIB=8` fills the store to 8 GiB.',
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
    await cell.end('a')
    await plantKeys(cell, Math.max(0, Math.floor((bytes - KEYS * (SMALL_BYTES + 12)) / LARGE_BYTES)))
    const what = `${KEYS} keys, ${(bytes / 2 ** 30).toFixed(1)} GiB`
    // The first start takes the first snapshot, so the second one is measured.
    await restart(cell)
    await cell.post('a', 'cell/snapshot')
    await cell.end('a')
    yield { name: `${what}: restart until a read`, value: await seconds(() => restart(cell)), unit: 's', target: '≤ 3' }
    yield { name: `${what}: CPU time of that restart`, value: cpuSeconds(cell.pid('a')), unit: 's' }
    await use(cell)
    yield memory.take('a', `${what}: memory during random reads and writes`, 400)
    yield* followerFigures(cell, memory, what)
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
  await eventually(
    'equal states',
    async () => (await cell.status('a')).stateRoot === (await cell.status('b')).stateRoot,
  )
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
  await eventually('all keys', async () => (await client.call('Range', all).catch(() => ({}))).count >= KEYS)
  client.close()
}

/** Reads and writes random keys. Large values then displace the start of the log, so that a follower needs a snapshot. */
async function use(cell: RealCell): Promise<void> {
  const client = await EtcdClient.of(cell.stage.path('a'))
  let next = 0
  const work = async () => {
    while (next < USED) {
      const key = keyOf('key', (next++ * 104_729) % KEYS)
      if ((await client.call('Range', { key })).kvs[0].value.length !== SMALL_BYTES) throw new Error(`${key} is wrong`)
      await client.call('Put', { key, value: randomBytes(SMALL_BYTES) })
    }
  }
  await Promise.all(Array.from({ length: 32 }, work))
  for (let bytes = 0; bytes < CELL_OPTIONS.snapshotBytes / 2; bytes += 1e6)
    await client.call('Put', { key: Buffer.from('padding'), value: randomBytes(1e6) })
  client.close()
  await cell.post('a', 'cell/snapshot')
}

/** Writes the rows that puts would have left after a compaction, which is many times faster than the puts. */
function plantKeys(cell: RealCell, large: number): Promise<void> {
  const count = KEYS + large
  const keyAt = (n: number) => keyOf(n < KEYS ? 'key' : 'large', n).toString()
  const sizeAt = (n: number) => (n < KEYS ? SMALL_BYTES : LARGE_BYTES)
  const positionAt = (n: number) => sortable(n + 2) + sortable(0, 3)
  const withMeta = (tree: Tree) => {
    const draft = Object.assign(new Draft(tree, 0, 0), { room: 1 })
    const bytes = KEYS * (SMALL_BYTES + keyAt(0).length) + large * (LARGE_BYTES + keyAt(KEYS).length)
    const revisions = { revision: count + 1, compacted: count + 1, kept: count + 2 }
    saveMeta(draft, { ...metaToWrite(draft, 'bench'), ...revisions, keys: count, bytes })
    return draft.tree
  }
  function* rows(tree: Tree): Generator<TreeEntry> {
    const [keys, values] = (['k', 'v'] as const).map((name) => new KeyView(tree).table(name))
    for (let n = 0; n < count; n++)
      yield [keys + escapeKey(keyAt(n)), encode([n + 2, n + 2, 1, '', 0, [positionAt(n), sizeAt(n)]])]
    for (let n = 0; n < count; n++)
      for (let at = 0; at < sizeAt(n); at += CHUNK_BYTES)
        yield [values + positionAt(n) + sortable(at, 5), randomChunk(Math.min(CHUNK_BYTES, sizeAt(n) - at))]
  }
  return plant(cell, rows, withMeta)
}

let pool = Buffer.alloc(0)

function randomChunk(bytes: number): Uint8Array {
  if (pool.length < bytes) pool = randomBytes(1 << 20)
  const chunk = pool.subarray(0, bytes)
  pool = pool.subarray(bytes)
  return chunk
}

function cpuSeconds(pid: number): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11)
  return (Number(user) + Number(system)) / 100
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
