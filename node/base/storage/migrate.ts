import { isOnTrial } from '../host/trial.ts'
import type { Database } from './database.ts'
import type { Sublevel } from './sublevel.ts'

/** The databases that have migrations. `node` is the main one. */
export type StoreName = 'node' | 'cell state'

export interface Migration {
  number: number
  store: StoreName
  /** `migrate` must end with durable writes, and must be safe to run again, also after a kill at any write. */
  load(): Promise<{ migrate(database: Database, directory: string): Promise<void> }>
}

/** Holds the number of the last migration that a database has had. */
const KEY = 'migration'

let migrations: readonly Migration[] | undefined

/** `node/features.ts` calls this, so that a verb which opens a store without a node migrates it too. */
export function registerMigrations(all: readonly Migration[]): void {
  migrations = all
}

interface Opened {
  database: Database
  directory: string
  meta: Sublevel
  isNew: boolean
}

/** Runs the migrations that are due, in their order. It loads no others. */
export async function runMigrations(store: StoreName, { database, directory, meta, isNew }: Opened): Promise<void> {
  if (migrations === undefined) throw new RangeError('no migrations are registered: import node/features.ts first')
  const done = Number(Buffer.from(meta.getSync(KEY) ?? []).toString())
  for (const { number, load } of migrations.filter((one) => one.store === store && one.number > done)) {
    if (!isNew) await (await load()).migrate(database, directory)
    // After a rollback the replaced release may write old rows again, so a trial leaves the migration due.
    // A record that a power cut loses does the same, so it needs no flush.
    if (!isOnTrial()) await meta.put(KEY, Buffer.from(String(number)), { sync: false })
  }
}
