import type { CID } from 'multiformats/cid'
import type { MultihashDigest } from 'multiformats/hashes/interface'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { roomFor } from '../../../base/storage/disk-room.ts'
import type { OldFiles } from './old-files.ts'
import type { Packs } from './packs.ts'
import { cidOf } from './row.ts'
import { allEnded } from './run-writer.ts'

/** So many files share a sync. */
const AT_ONCE = 8

export interface MigrationInit {
  path: string
  files: OldFiles
  packs: Packs
  /** Runs a task while nobody else changes these blocks. */
  lock(cids: CID[], task: () => Promise<void>): Promise<void>
  /** Gives a row to a file that has none, and removes one whose block lies in a pack. It needs the block's turn. */
  adopt(multihash: MultihashDigest): Promise<unknown>
  /** Checks the hash, and reports a block that is lost. @returns undefined if the block cannot be read */
  read(cid: CID): Promise<Uint8Array | undefined>
}

/**
 * Moves the blocks that lie in files of their own into packs, and rests for half of the time. A file goes only after its
 * block is durable in a pack, so a crash leaves at worst both. The next start goes on with whatever is left. The
 * oldest files go first, so that the blocks of one pin share their packs, which a collection can then remove whole.
 */
export async function migrateFiles(init: MigrationInit, signal: AbortSignal): Promise<void> {
  const some: MultihashDigest[] = []
  for await (const multihash of init.files.listByAge()) {
    if (signal.aborted) return
    // The files free as much as the packs take, so the move may use the room that content must leave.
    if (some.length === 0 && roomFor('databases', init.path) < 0)
      throw new CodedError('E_DISK_FULL', 'the disk is full')
    if (some.push(multihash) < AT_ONCE) continue
    const begunMs = performance.now()
    await allEnded(some.splice(0).map((one) => move(one, init)))
    await rest(performance.now() - begunMs, signal)
  }
  await allEnded(some.map((one) => move(one, init)))
  await init.files.removeEmptyDirectories()
}

async function move(multihash: MultihashDigest, { files, packs, lock, adopt, read }: MigrationInit): Promise<void> {
  const [key, cid] = [multihash.bytes, cidOf(multihash.bytes, undefined)]
  await lock([cid], async () => void (await adopt(multihash)))
  const found = await packs.row(key)
  const bytes = found?.packed === false ? await read(cidOf(key, found)) : undefined
  if (bytes === undefined) return
  await lock([cid], async () => {
    const before = await packs.row(key)
    if (before?.packed !== false) return
    await packs.commit([{ key, before, bytes, row: { ...before, bytes: bytes.length, packed: true } }])
    await files.remove(multihash)
  })
}
