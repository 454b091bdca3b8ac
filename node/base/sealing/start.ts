import type { Ed25519PrivateKey } from '@libp2p/interface'
import type { Database } from '../storage/database.ts'
import type { Sublevel } from '../storage/sublevel.ts'
import { advanceCounter, requireCurrent } from './counter.ts'
import type { Seal } from './seal-file.ts'
import { settleStores } from './stores.ts'

export interface Sealing {
  /** The encrypted stores of features, by name. */
  stores: ReadonlyMap<string, Sublevel>
  /** Call it when the start has succeeded. A start that fails over and over would wear out the TPM's memory. */
  started(): Promise<void>
  stop(): Promise<void>
}

/**
 * Prepares a node whose key is sealed, or was sealed until its backup was put in its place.
 *
 * @throws {CodedError} E_KEY_ROLLBACK
 */
export async function startSealing(
  file: string,
  seal: Seal | undefined,
  key: Ed25519PrivateKey,
  database: Database,
): Promise<Sealing> {
  const counted = seal?.with === 'tpm' ? seal : undefined
  if (counted !== undefined) await requireCurrent(counted, key)
  let advanced: ReturnType<typeof advanceCounter> | undefined
  return {
    stores: await settleStores(database, key, seal !== undefined),
    started: async () => void (await (advanced = counted && advanceCounter(file, counted, key))),
    async stop() {
      const current = await advanced?.catch(() => undefined)
      if (current !== undefined) await advanceCounter(file, current, key)
    },
  }
}
