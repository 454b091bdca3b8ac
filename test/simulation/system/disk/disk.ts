/**
 * The faults of one machine's disk, and the changes that it has not stored durably yet.
 *
 * Changes of names are stored in order, as in a file system with a journal. The content of each file is stored
 * independently of its name and of other files.
 */
import { count, state } from '../kernel.ts'
import type { ErrorCode } from '../patch.ts'
import type { Inode } from './inode.ts'

/** Linux writes a change back after this time, even if nobody syncs it. */
const WRITE_BACK_MS = 30_000

export interface DiskFaults {
  /** Whatever needs more room fails with ENOSPC. Removing, renaming and overwriting still work. */
  isFull: boolean
  isReadOnly: boolean
  /** Limits `isFull` and `isReadOnly` to the paths that match. */
  faultyPaths?: RegExp | undefined
  /** Reads of the files and directories that match fail with EIO. */
  unreadable?: RegExp | undefined
}

interface Change {
  atMs: number
  undo(): void
}

interface NameChange extends Change {
  /** A sync of one of these makes this change durable, and all earlier ones. */
  syncedBy: Inode[]
}

interface ContentChange extends Change {
  position: number
  length: number
}

function dropWrittenBack(changes: Change[]): void {
  while (changes.length > 0 && changes[0]!.atMs < state.nowMs - WRITE_BACK_MS) changes.shift()
}

/** @returns the changes that a power cut loses, latest first */
function drawLost<Kind extends Change>(changes: Kind[]): Kind[] {
  dropWrittenBack(changes)
  const lost = changes.splice(0)
  const kept = state.dice.chance(0.4) ? 0 : state.dice.whole(0, lost.length)
  count('changes lost by power cuts', lost.length - kept)
  return lost.slice(kept).reverse()
}

export class Disk implements DiskFaults {
  isFull = false
  isReadOnly = false
  faultyPaths: RegExp | undefined
  unreadable: RegExp | undefined
  readonly machine: { clockErrorMs: number }
  readonly #names: NameChange[] = []
  readonly #contents = new Map<Inode, ContentChange[]>()

  constructor(machine: { clockErrorMs: number }) {
    this.machine = machine
  }

  /** A pattern such as `/blocks\//` also matches that directory itself. */
  isFaultyAt(path: string): boolean {
    const { faultyPaths } = this
    return faultyPaths === undefined || path.search(faultyPaths) >= 0 || `${path}/`.search(faultyPaths) >= 0
  }

  findWriteFault(path: string, needsRoom: boolean): ErrorCode | undefined {
    if (this.isReadOnly && this.isFaultyAt(path)) return 'EROFS'
    return this.isFull && needsRoom && this.isFaultyAt(path) ? 'ENOSPC' : undefined
  }

  noteNameChange(syncedBy: Inode[], undo: () => void): void {
    dropWrittenBack(this.#names)
    this.#names.push({ atMs: state.nowMs, syncedBy, undo })
  }

  /** Call this before the range is overwritten or cut off. */
  noteContentChange(file: Inode, position: number, length: number): void {
    const { size, modifiedMs, changedMs } = file
    const old = Buffer.from(file.bytes.subarray(position, position + length))
    const undo = (): void => {
      file.write(old, position)
      file.resize(size)
      Object.assign(file, { modifiedMs, changedMs })
    }
    const changes = this.#contents.get(file) ?? []
    dropWrittenBack(changes)
    changes.push({ atMs: state.nowMs, position, length, undo })
    this.#contents.set(file, changes)
  }

  sync(inode: Inode): void {
    this.#contents.delete(inode)
    this.#names.splice(0, this.#names.findLastIndex(({ syncedBy }) => syncedBy.includes(inode)) + 1)
  }

  loseUnsynced(): void {
    for (const change of drawLost(this.#names)) change.undo()
    for (const [file, changes] of this.#contents) {
      const lost = drawLost(changes)
      const earliest = lost.pop()
      for (const change of lost) change.undo()
      if (earliest !== undefined) tear(file, earliest)
    }
    this.#contents.clear()
  }
}

/** Undoes a write, but may keep its first part. */
function tear(file: Inode, { position, length, undo }: ContentChange): void {
  const keptBytes = state.dice.chance(0.5) ? state.dice.whole(0, length) : 0
  const kept = Buffer.from(file.bytes.subarray(position, position + keptBytes))
  undo()
  if (kept.length > 0) file.write(kept, position)
}
