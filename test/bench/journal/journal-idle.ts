import { join } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { Journal } from '../../../node/records/journal/journal.ts'
import { JournalStore } from '../../../node/records/journal/store.ts'
import { openDatabase } from '../../../node/base/storage/database.ts'
import { entriesFrom } from '../../unit/records/journal/entries.ts'
import type { Figure } from '../figure.ts'

const STEP_MS = 60_000
const ENTRIES = 86_400_000 / STEP_MS

/** A day of a node without a signal, which notes that once a minute; each entry is synced by itself. */
export async function measureIdle(directory: string): Promise<Figure[]> {
  const onFatal = (error: unknown): never => {
    throw error
  }
  const database = await openDatabase(join(directory, 'idle'), { onFatal })
  const privateKey = await generateKeyPair('Ed25519')
  const entries = entriesFrom(4, ENTRIES)
  const [memory, written] = [heldMemory(), writtenBytes()]
  let now = 0
  const store = await JournalStore.open(database.sublevel('idle'))
  const journal = new Journal({ store, privateKey, origin: 'bench', now: () => now, keptFrom: () => 0, onFatal })
  for (const { v: _v, t: _t, ...entry } of entries) {
    now += STEP_MS
    journal.say(entry)
    await journal.settled()
    await journal.checkpoint()
  }
  const figures = [
    { name: 'memory of its journal after a day', value: (heldMemory() - memory) / 1e6, unit: 'MB', target: '≤ 8' },
    { name: 'written to the disk in that day', value: (writtenBytes() - written) / 1e6, unit: 'MB', target: '≤ 20' },
  ]
  await database.close()
  return figures
}

/** What JavaScript holds after a collection. */
function heldMemory(): number {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc') as () => void
  collect()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

/** By this process: the system counts blocks of 512 bytes. */
function writtenBytes(): number {
  return process.resourceUsage().fsWrite * 512
}
