import { constants, readFileSync } from 'node:fs'

/** The types of ext4, XFS and F2FS on Linux. Other file systems lack direct I/O, emulate it, or have a cache of their own. */
const DIRECT_FILE_SYSTEMS = new Set([0xef53, 0x58465342, 0xf2f52010])

/** @param type - of the file system, from `statfs` */
export const hasDirectIo = (type: number): boolean => constants.O_DIRECT !== undefined && DIRECT_FILE_SYSTEMS.has(type)

/** The types of Btrfs, ZFS, tmpfs and overlayfs. */
const OTHER_LOCAL_FILE_SYSTEMS = new Set([0x9123683e, 0x2fc12fc1, 0x01021994, 0x794c7630])

/** Whether Linux keeps the file system on this machine, so that no call on it waits for a server. */
export const isLocalFileSystem = (type: number): boolean =>
  DIRECT_FILE_SYSTEMS.has(type) || OTHER_LOCAL_FILE_SYSTEMS.has(type)

/** The bytes that a disk has read and written since the boot, and the time that it has needed for them. */
export interface DiskWork {
  bytes: number
  busyMs: number
}

/** @param device - `dev` of a file. @returns undefined if Linux does not tell */
export function readDiskWork(device: number): DiskWork | undefined {
  const [major, minor] = [(device >>> 8) & 0xfff, (device & 0xff) | ((device >>> 12) & 0xfff00)]
  try {
    const fields = readFileSync(`/sys/dev/block/${major}:${minor}/stat`, 'latin1').trim().split(/ +/).map(Number)
    return { bytes: 512 * (fields[2]! + fields[6]!), busyMs: fields[9]! }
  } catch {
    return undefined
  }
}
