import { readFileSync, realpathSync, statSync } from 'node:fs'
import { dirname } from 'node:path'

/** Returns the type of the file system at each mount point. Only Linux has this list. */
export function readMounts(): Map<string, string> {
  const unescape = (text: string) => text.replaceAll(/\\([0-7]{3})/g, (_, code) => String.fromCodePoint(+`0o${code}`))
  try {
    const rows = readFileSync('/proc/self/mounts', 'utf8').trim().split('\n')
    return new Map(rows.map((row) => row.split(' ')).map(([, point, type]) => [unescape(point!), type!]))
  } catch {
    return new Map()
  }
}

/** A bind mount may have the device of its parent, so the list counts too. */
export function isMountPoint(directory: string, mounts = readMounts()): boolean {
  const path = realpathSync(directory)
  return mounts.has(path) || statSync(path).dev !== statSync(dirname(path)).dev
}

/** Returns the path itself or its nearest parent that exists, with all links resolved. */
export function findExisting(path: string): string {
  try {
    return realpathSync(path)
  } catch {
    return dirname(path) === path ? path : findExisting(dirname(path))
  }
}

/** Names the file system of a path for a message, as in `the file system vfat at /mnt/usb`. */
export function nameFileSystem(path: string): string {
  const mounts = readMounts()
  for (let point = findExisting(path); ; point = dirname(point)) {
    if (mounts.has(point)) return `the file system ${mounts.get(point)} at ${point}`
    if (dirname(point) === point) return `the file system of ${path}`
  }
}
