import { mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setImmediate as turn } from 'node:timers/promises'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { entryCodec, type Entry } from '../../../node/records/journal/entries.ts'
import { Journal } from '../../../node/records/journal/journal.ts'
import { findAround, recall } from '../../../node/records/journal/memory.ts'
import { history } from '../../../node/records/journal/reader.ts'
import { openRemote } from '../../../node/records/journal/remote.ts'
import { JournalStore, ready } from '../../../node/records/journal/store.ts'
import { mulberry32 } from '../../../node/sensing/inputs/ingest/random.ts'
import { openDatabase } from '../../../node/base/storage/database.ts'
import { networkOf } from '../../helpers/network/callee.ts'
import { showJournal } from '../../helpers/sensing/journal-host.ts'
import { connect, startLibp2p } from '../../helpers/network/libp2p-pair.ts'
import { entriesFrom } from '../../unit/records/journal/entries.ts'
import { quantile, type Figure, type Report } from '../figure.ts'
import { measureIdle } from './journal-idle.ts'
import { measureWitness } from './journal-witness.ts'

/** Of a node that notes its coherence every ten seconds. BENCH_YEARS=10 for thirty million entries: some ten minutes. */
const YEARS = Number(process.env.BENCH_YEARS ?? 1)
const KEPT = YEARS * 3_153_600
const STEP_MS = 10_000
const SAID = 100_000
/** In one turn of the event loop, and before the disk has had them. */
const SAID_AT_ONCE = 50
const MAX_WAITING = 1_000
/** Between two looks at the event loop, of which each counts as held for this long when nothing holds it. */
const LOOK_MS = 1
const MIB = 2 ** 20

/** The journal: how fast it takes entries and answers about a year, and what that year takes on the disk. */
export async function benchJournal(): Promise<Report> {
  const directory = await mkdtemp(join(tmpdir(), 'kairos-bench-'))
  const onFatal = (error: unknown): never => {
    throw error
  }
  // First: what the others leave to be collected would count.
  const idle = await measureIdle(directory)
  const database = await openDatabase(directory, { onFatal })
  try {
    const said = await measureSaying(await JournalStore.open(database.sublevel('said')))
    const store = await JournalStore.open(database.sublevel('year'))
    const ownBytes = await fill(store)
    const asked = [await measureRemote(store), ...(await measureAsking(store))]
    await database.close()
    const size = await sizeOf(directory)
    const watched = await measureWitness(join(directory, 'witness'))
    const disk = { name: 'disk for each byte of entries', value: size / ownBytes, unit: '×', target: '≤ 1.3' }
    const remark = `Of ${YEARS} year${YEARS === 1 ? '' : 's'}: ${KEPT.toLocaleString('en')} entries, ${Math.round(ownBytes / MIB)} MiB.`
    return { figures: [...said, ...asked, disk, ...idle, watched], remarks: [remark] }
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

async function measureSaying(store: JournalStore): Promise<Figure[]> {
  const journal = new Journal({ ...(await ownOf()), store })
  const entries = entriesFrom(1, SAID)
  const delay = monitorEventLoopDelay({ resolution: LOOK_MS })
  delay.enable()
  const started = performance.now()
  for (let at = 0; at < SAID; at += SAID_AT_ONCE) {
    for (const { v: _v, t: _t, ...entry } of entries.slice(at, at + SAID_AT_ONCE)) journal.say(entry)
    if (journal.waiting > MAX_WAITING) await journal.settled()
    else await turn()
  }
  await journal.settled()
  const seconds = (performance.now() - started) / 1000
  delay.disable()
  const held = delay.percentile(99) / 1e6 - LOOK_MS
  return [
    { name: 'entries that are noted and synced', value: SAID / seconds, unit: 'a second', target: '≥ 20000' },
    { name: 'event loop held meanwhile, p99', value: held, unit: 'ms', target: '≤ 5' },
  ]
}

/** @returns bytes of the entries themselves */
async function fill(store: JournalStore): Promise<number> {
  const some = entriesFrom(2, 4_096)
  let bytes = 0
  for (let at = 0; at < KEPT; at += some.length) {
    const batch = some.slice(0, KEPT - at).map((entry, offset): Entry => ({ ...entry, t: (at + offset) * STEP_MS }))
    await store.append(batch.map(ready))
    if (at === 0) bytes = batch.reduce((sum, entry) => sum + entryCodec.encode(entry).byteLength, 0)
  }
  return (bytes / some.length) * KEPT
}

const memoryAt = async (journal, time: number) => recall(await findAround(journal, time), time)

async function measureAsking(store: JournalStore): Promise<Figure[]> {
  const random = mulberry32(3)
  const times = []
  for (let i = 0; i < 1_000; i++) {
    const started = performance.now()
    await memoryAt(store, Math.floor((0.01 + 0.99 * random()) * KEPT) * STEP_MS)
    times.push(performance.now() - started)
  }
  const drawn = []
  for (let i = 0; i < 10; i++) {
    const started = performance.now()
    let rows = 0
    for await (const _ of history(store, { from: 0, to: KEPT * STEP_MS, points: 500 })) rows += 1
    if (rows < 400) throw new Error(`${rows} points of 500`)
    drawn.push(performance.now() - started)
  }
  return [
    { name: 'what was at a time, p99', value: quantile(times, 0.99), unit: 'ms', target: '≤ 20' },
    { name: 'all of it in 500 points, median', value: quantile(drawn, 0.5), unit: 'ms', target: '≤ 100' },
  ]
}

/** Asked by a node that has no copy, over a connection. */
async function measureRemote(store: JournalStore): Promise<Figure> {
  const [here, there] = [await startLibp2p(), await startLibp2p()]
  const journal = new Journal({ ...(await ownOf()), store })
  await showJournal(
    there,
    () => journal,
    () => undefined,
  )
  await connect(here, there)
  const random = mulberry32(5)
  const times = []
  for (let i = 0; i < 300; i++) {
    const started = performance.now()
    const remote = await openRemote({ network: networkOf(here) }, there.peerId, AbortSignal.timeout(30_000))
    await memoryAt(remote, Math.floor((0.01 + 0.99 * random()) * KEPT) * STEP_MS)
    times.push(performance.now() - started)
  }
  await Promise.all([here.stop(), there.stop()])
  return {
    name: 'what was at a time, where no copy is, p99',
    value: quantile(times, 0.99),
    unit: 'ms',
    target: '≤ 150',
  }
}

/** All that a journal needs but its store. */
async function ownOf(): Promise<Omit<ConstructorParameters<typeof Journal>[0], 'store'>> {
  const privateKey = await generateKeyPair('Ed25519')
  const onFatal = (error: unknown): never => {
    throw error
  }
  return { privateKey, origin: 'bench', now: Date.now, keptFrom: () => 0, onFatal }
}

async function sizeOf(directory: string): Promise<number> {
  const files = await readdir(directory)
  const sizes = await Promise.all(files.map(async (file) => (await stat(join(directory, file))).size))
  return sizes.reduce((sum, size) => sum + size, 0)
}
