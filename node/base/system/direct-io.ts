import { constants } from 'node:fs'

/** The types of ext4, XFS and F2FS on Linux. Other file systems lack direct I/O, emulate it, or have a cache of their own. */
const DIRECT_FILE_SYSTEMS = new Set([0xef53, 0x58465342, 0xf2f52010])

/** @param type - of the file system, from `statfs` */
export const hasDirectIo = (type: number): boolean => constants.O_DIRECT !== undefined && DIRECT_FILE_SYSTEMS.has(type)
