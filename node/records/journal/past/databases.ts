// A restore or a recovery leaves journals in other databases than the one in use. The node reads them when it starts.
import { readdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import type { Paths } from '../../../base/config/paths.ts'
import { openDatabase, type Database } from '../../../base/storage/database.ts'
import { originOf } from '../origin.ts'
import { JournalStore } from '../store.ts'
import type { StoredJournal } from './parts.ts'

/** A restore unpacks a journal that it cannot continue into a directory that begins so. */
export const FROM_BACKUP = 'memory.backup-'

export interface JournalOwner {
  meshId: string
  cell: string
  peerId: string
  name: string
}

export async function readMeta(database: Database, key: string): Promise<string | undefined> {
  const bytes = await database.sublevel('journals').get(key)
  return bytes && Buffer.from(bytes).toString()
}

export async function writeMeta(database: Database, key: string, text: string): Promise<void> {
  if ((await readMeta(database, key)) !== text) await database.sublevel('journals').put(key, Buffer.from(text))
}

/** Earlier releases did not record whose journals a database holds. */
export async function nameJournalOwner(directory: string, { meshId, cell, peerId, name }: JournalOwner): Promise<void> {
  const database = await openDatabase(directory, { onFatal: () => undefined })
  try {
    if ((await readMeta(database, 'owner')) === undefined)
      await writeMeta(database, 'owner', JSON.stringify({ meshId, cell, peerId, name }))
  } finally {
    await database.close()
  }
}

export async function findDatabases({ root, memory }: Paths): Promise<{ directory: string; isBackup: boolean }[]> {
  const find = async (start: string, isBackup: boolean) =>
    (await readdir(dirname(start)).catch(() => []))
      .filter((name) => name.replace(/[\da-f]+$/, '') === basename(start))
      .map((name) => ({ directory: join(dirname(start), name), isBackup }))
  return [...(await find(`${memory}.old-`, false)), ...(await find(join(root, FROM_BACKUP), true))]
}

/** Each journal is opened by a call of its own, so that a damaged one does not hide the others. */
export async function* listJournalsIn(
  database: Database,
  owner: JournalOwner | null,
): AsyncGenerator<() => Promise<StoredJournal>> {
  const opener =
    (rows: string, origin: string, name: string, checkpoint = '') =>
    async () => {
      return {
        origin,
        name,
        store: await JournalStore.open(database.sublevel(rows)),
        checkpoint: async () => checkpoint,
      }
    }
  for (let at = Number((await readMeta(database, 'generation')) ?? 0); owner !== null && at >= 0; at--)
    yield opener(
      `journal-${at}`,
      originOf(owner.meshId, owner.peerId, at),
      owner.name,
      await readMeta(database, `head-${at}`),
    )
  for await (const [key, value] of database.sublevel('witnessed').entries()) {
    const [origin, { name = '', checkpoint }] = [Buffer.from(key).toString(), JSON.parse(Buffer.from(value).toString())]
    yield opener(`mirror-${origin.replaceAll('/', '-')}`, origin, name, checkpoint)
  }
}
