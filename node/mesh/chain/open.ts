import { join } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { openDatabase, type Database } from '../../base/storage/database.ts'
import { DeferredWrites } from '../../base/storage/deferred.ts'
import { ChainStore, damagedChain, type ChainInit } from './chain.ts'
import { writeOwner, type StoreOwner } from './epochs/store-head.ts'
import { damagedWal, MeshWal } from './wal.ts'

/** A follower prunes most epochs before it writes them. After a crash it fetches those of this time again. */
const DEFERRED = { delayMs: 900_000, bytes: 2_097_152 }

export interface MeshStoresInit extends StoreOwner {
  /** The directory `mesh`. It holds two databases, so that damage to one does not affect the other. */
  directory: string
  keep: ChainInit['keep']
  keepIfNew?: ChainInit['keepIfNew']
  trim: ChainInit['trim']
  isFollower?: ChainInit['isFollower']
  /** Whether this node may ever vote, and therefore needs a write-ahead log. */
  isValidator: boolean
  /** Returns the first height at which this node may vote if its log is new. See {@link MeshWal.open}. */
  firstVote: (chain: ChainStore) => Promise<number>
  /** Called once if the disk fails. The caller must stop the node and must not retry. */
  onFatal: (error: CodedError) => void
}

export interface MeshStores {
  readonly chain: ChainStore
  readonly wal: MeshWal | undefined
  /** Waits for accepted writes. Idempotent. */
  close(): Promise<void>
}

/**
 * @throws {CodedError} E_MESH_WAL_DAMAGED, E_MESH_STORE_DAMAGED, E_MESH_STORE_FOREIGN, E_DATA_VERSION, E_LOCKED,
 *   E_DISK_FULL, E_STORAGE_UNWRITABLE, E_STORAGE_IO
 */
export async function openMeshStores(init: MeshStoresInit): Promise<MeshStores> {
  const { directory, meshId, peerId, keep, keepIfNew, trim, isFollower } = init
  const opened: Database[] = []
  // While the stores are being opened, failures are thrown instead of being reported through `onFatal`.
  let isListening = false
  const open = async <T>(name: string, damaged: Damaged, use: (database: Database) => Promise<T>): Promise<T> => {
    const onFatal = (error: CodedError): void => void (isListening && init.onFatal(asDamaged(error, damaged)))
    try {
      const database = await openDatabase(join(directory, name), { onFatal })
      opened.push(database)
      return await use(database)
    } catch (error) {
      throw asDamaged(error as CodedError, damaged)
    }
  }
  const close = async (): Promise<void> => {
    for (const database of opened.splice(0).reverse()) await database.close()
  }
  try {
    const owner = { meshId, peerId }
    const chain = await open('chain', damagedChain, (direct) => {
      const database = isFollower ? new DeferredWrites(direct, DEFERRED) : direct
      return ChainStore.open({ ...owner, database, keep, keepIfNew, trim, isFollower })
    })
    const firstVote = () => init.firstVote(chain)
    const wal = init.isValidator
      ? await open('wal', damagedWal, (database) => MeshWal.open({ ...owner, database, firstVote }))
      : undefined
    isListening = true
    return {
      wal,
      chain,
      async close() {
        // This fails if the disk has failed or the stores are closed. There is nothing to finish in either case.
        await Promise.all([wal?.finish(), chain.finish()]).catch(() => undefined)
        await close()
      },
    }
  } catch (error) {
    await close()
    throw error
  }
}

/** Gives a closed store of epochs to a node's new key. Unlike a log of votes, epochs are the same for every node. */
export async function reassignEpochs(directory: string, owner: StoreOwner): Promise<void> {
  const database = await openDatabase(directory, { onFatal: () => undefined })
  await database
    .sublevel('mesh-chain')
    .batch([writeOwner(owner)])
    .finally(() => database.close())
}

type Damaged = (what: string, cause?: unknown) => CodedError

/** The database's own error advises to restore a backup, after which this node might vote twice. */
function asDamaged(error: CodedError, damaged: Damaged): CodedError {
  return error.code === 'E_STORAGE_CORRUPT' ? damaged(error.message, error) : error
}
