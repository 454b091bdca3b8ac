import type { StatsFs } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { CodedError } from '../../../protocols/shared/errors.ts'

/** A disk has run out of inodes when fewer than this many, and less than a tenth of all, are left. */
const FEW_INODES = 256

/** The sizes are in bytes. `free` leaves out what is reserved for root, so it and `used` may not add up to `total`. */
export interface DiskUse {
  readonly free: number
  readonly used: number
  readonly total: number
  /** Hardly any further file can be made, however many bytes are free. */
  readonly lacksInodes: boolean
}

/** The system counts blocks in `frsize`. `bsize` is only the best size of a write, and is 256 times as large on virtiofs. */
export function diskUseOf({ frsize, blocks, bfree, bavail, files, ffree }: StatsFs): DiskUse {
  return {
    free: bavail * frsize,
    used: (blocks - bfree) * frsize,
    total: blocks * frsize,
    // A file system without a fixed number of inodes reports none at all.
    lacksInodes: ffree < Math.min(FEW_INODES, files / 10),
  }
}

export async function measureDisk(path: string): Promise<DiskUse> {
  return diskUseOf(await statfs(path))
}

export function noInodes(path: string, cause?: unknown): CodedError {
  return new CodedError('E_DISK_FULL', `the disk of ${path} has run out of inodes, so it takes no more files`, {
    hint: 'delete many small files on that disk, or move the node to another one; `df -i` counts the inodes',
    cause,
  })
}
