import { randomBytes } from 'node:crypto'
import { statSync } from 'node:fs'
import { appendFile, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { marginOf, setAside, spaceAt, type DiskSpace } from './disk-room.ts'

const RESERVE_FILE = 'reserve'
const MAX_BYTES = 67_108_864
/**
 * LevelDB may rewrite the whole of a small database at once, so a small disk with the cell's state needs a large share. On
 * another disk, half of the reserve must let the index of the blocks reopen, or no block could be deleted.
 */
const SHARES = { state: 1 / 2, other: 1 / 6 }
/** A disk with more free space gets no reserve, so most nodes never write one. */
const PLENTY_BYTES = 4_294_967_296
const CHUNK_BYTES = 1_048_576

/**
 * A running node gives up only half of its reserve, and keeps the rest for its next start. A start leaves a little for another
 * try, because LevelDB deletes the files of a failed compaction only after it has opened.
 */
function wantedBytes(space: DiskSpace, held: number, whole: number, isStarting: boolean): number {
  const spare = space.free - marginOf('databases', space)
  if (spare < 0) return isStarting ? Math.floor(held / 8) : Math.min(held, Math.floor(whole / 2))
  return !isStarting && spare >= whole - held ? whole : held
}

/**
 * Keeps a file of useless bytes on each disk of the node, and shrinks it when that disk is full. A database must write in
 * order to open and to delete, so without this room the node could not start and free the disk.
 *
 * @param directories - the first one holds the cell's state
 * @returns the number of bytes that were given up. It never rejects, because the node also works without a reserve.
 */
export async function adjustReserves(directories: readonly string[], { isStarting = false } = {}): Promise<number> {
  const disks = new Set<number>()
  let releasedBytes = 0
  for (const directory of new Set(directories)) {
    try {
      const { dev } = statSync(directory)
      if (disks.has(dev)) continue
      disks.add(dev)
      releasedBytes += await adjust(
        directory,
        dev,
        directory === directories[0] ? SHARES.state : SHARES.other,
        isStarting,
      )
    } catch {
      // The directory does not exist yet, or the disk has filled meanwhile. The next call tries again.
    }
  }
  return releasedBytes
}

async function adjust(directory: string, device: number, share: number, isStarting: boolean): Promise<number> {
  const file = join(directory, RESERVE_FILE)
  const held = statSync(file, { throwIfNoEntry: false })?.size ?? 0
  const space = spaceAt(directory)
  const whole = space.free > PLENTY_BYTES ? held : Math.floor(Math.min(MAX_BYTES, space.total * share))
  const wanted = wantedBytes(space, held, whole, isStarting)
  setAside(device, space, whole - wanted)
  if (wanted < held) await truncate(file, wanted)
  // Random bytes also take their room on a file system that compresses.
  for (let size = held; size < wanted; size += CHUNK_BYTES)
    await appendFile(file, randomBytes(Math.min(CHUNK_BYTES, wanted - size)), { mode: 0o600 })
  return Math.max(0, held - wanted)
}
