import { isUtf8 } from 'node:buffer'
import { constants, watch, type Stats } from 'node:fs'
import {
  link,
  lstat,
  mkdir,
  open,
  readdir,
  readFile,
  readlink,
  realpath,
  rmdir,
  symlink,
  unlink,
  type FileHandle,
} from 'node:fs/promises'
import { join, sep } from 'node:path'
import { readUpTo } from '../../../../../protocols/shared/read-bytes.ts'
import { measureDisk } from '../../../../base/system/disk-space.ts'
import { syncDirectory } from '../../../../base/storage/files.ts'
import { rename, WATCHES_TREES } from '../../../../base/system/files.ts'
import { findWriters } from '../../../../base/system/open-files.ts'
import { IS_MAC, IS_WINDOWS } from '../../../../base/system/system.ts'

export interface Facts {
  kind: 'file' | 'directory' | 'link' | 'special'
  dev: number
  ino: number
  mode: number
  uid: number
  gid: number
  size: number
  mtimeMs: number
  ctimeMs: number
  /** It is 0 or absent if the disk does not know when the inode was made. */
  birthtimeMs?: number
}

export interface Permissions {
  /** The umask narrows it, unless it is `exact`. */
  mode: number
  exact?: boolean
  owner?: Pick<Facts, 'uid' | 'gid'>
}

export type Content = AsyncIterable<Uint8Array> | Iterable<Uint8Array>
/** Writes all content to an open file, which it must not use afterwards. */
type Fill = (fd: number) => Promise<void>

/** The calls that sync makes to a file system. Simulations replace them. */
export interface Disk {
  realpath(path: string): Promise<string>
  /** Follows no link, and returns undefined only if nothing is there. */
  stat(path: string): Promise<Facts | undefined>
  /** Maps each name to whether it is valid UTF-8. */
  list(path: string): Promise<Map<string, boolean>>
  /** Describes the entries whose names are not valid UTF-8, which no other call can reach. */
  misnamed?(directory: string): Promise<Facts[]>
  /** Follows no link. `size` is the expected size, which only chooses the size of the buffer. */
  read(path: string, size?: number): AsyncIterable<Uint8Array>
  /** Follows no link. It returns fewer bytes if the file ends before. */
  slice(path: string, offset: number, length: number): Promise<Uint8Array>
  /** Opens a file for another thread to read, and follows no link. A disk with this call also lets `create` take a `Fill`. */
  open?(path: string): Promise<{ fd: number; close(): Promise<void> }>
  /** Creates a new file and flushes it. */
  create(path: string, content: Content | Fill, options: Permissions & { mtimeMs?: number }): Promise<void>
  append(path: string, text: string): Promise<void>
  rename(from: string, to: string): Promise<void>
  /** Follows no link. */
  link(from: string, to: string): Promise<void>
  readLink(path: string): Promise<Uint8Array>
  symlink(target: Uint8Array, path: string): Promise<void>
  unlink(path: string): Promise<void>
  mkdir(path: string, permissions?: Permissions): Promise<void>
  rmdir(path: string): Promise<void>
  flushDirectory(path: string): Promise<void>
  room(path: string): Promise<{ freeBytes: number; totalBytes: number }>
  /** Lists the system's mount points, where it has such a list. Nothing else reveals a bind mount. */
  mounts(): Promise<string[]>
  /** Maps those of the files that are open for writing to the name of a program, where the system can tell. */
  writers?(paths: readonly string[]): Promise<Map<string, string>>
  /** Whether a watch also reports the paths in the directories below it. */
  readonly watchesTrees?: boolean
  /** Reports changed names, or undefined if anything may have changed. @returns the function that ends the watch */
  watch(path: string, onHint: (name: string | undefined, contentOnly: boolean) => void): () => void
}

const CHUNK_BYTES = 1024 * 1024
/** Without O_NONBLOCK, a pipe that has just taken the file's place would hold a thread for ever. */
const READING = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK

export const codeOf = (error: unknown): string => String((error as { code?: unknown } | undefined)?.code)
export const isAbsence = (error: unknown): boolean => ['ENOENT', 'ENOTDIR'].includes(codeOf(error))

export function unlessAbsent(error: unknown): undefined {
  if (!isAbsence(error)) throw error
}

/** Only root can give a file away. If the group cannot be kept either, the new group gets no more than everybody. */
async function permit(handle: FileHandle, { mode, exact, owner }: Permissions): Promise<void> {
  if (owner !== undefined)
    await handle
      .chown(owner.uid, owner.gid)
      .catch(() => handle.chown(-1, owner.gid))
      .catch(() => (mode &= ~0o070 | (mode << 3)))
  // Some disks keep no modes, which is not worth losing the file.
  if (exact === true) await handle.chmod(mode).catch(() => undefined)
}

function factsOf(stats: Stats): Facts {
  const other = stats.isSymbolicLink() ? 'link' : 'special'
  const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'directory' : other
  const { dev, ino, mode, uid, gid, size, mtimeMs, ctimeMs, birthtimeMs } = stats
  return { kind, dev, ino, mode, uid, gid, size, mtimeMs, ctimeMs, birthtimeMs }
}

export const realDisk: Disk = {
  realpath,
  rename,
  async link(from, to) {
    // On a Mac, a hard link to a symbolic link would name its target.
    if (IS_MAC && (await lstat(from)).isSymbolicLink()) await symlink(await readlink(from, 'buffer'), to)
    else await link(from, to)
  },
  readLink: (path) => readlink(path, 'buffer'),
  symlink: (target, path) => symlink(Buffer.from(target), path),
  async misnamed(directory) {
    const names = (await readdir(directory, 'buffer')).filter((name) => !isUtf8(name))
    const prefix = Buffer.from(join(directory, sep))
    return Promise.all(names.map((name) => lstat(Buffer.concat([prefix, name])).then(factsOf)))
  },
  unlink,
  rmdir,
  flushDirectory: syncDirectory,
  writers: findWriters,
  async mkdir(path, permissions) {
    await mkdir(path, permissions?.exact ? 0o700 : permissions?.mode)
    if (permissions?.exact !== true || IS_WINDOWS) return
    const handle = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_DIRECTORY)
    await permit(handle, permissions).finally(() => handle.close())
  },
  async room(path) {
    const { free, total } = await measureDisk(path)
    return { freeBytes: free, totalBytes: total }
  },
  async mounts() {
    const table = await readFile('/proc/self/mountinfo', 'utf8').catch(unlessAbsent)
    const unescaped = (_: string, octal: string): string => String.fromCodePoint(Number.parseInt(octal, 8))
    return (table ?? '').split('\n').flatMap((line) => line.split(' ')[4]?.replaceAll(/\\(\d{3})/g, unescaped) ?? [])
  },
  async stat(path) {
    try {
      return factsOf(await lstat(path))
    } catch (error) {
      if (isAbsence(error)) return undefined
      throw error
    }
  },
  async list(path) {
    const names = new Map((await readdir(path)).map((name) => [name, true]))
    if (!names.keys().some((name) => name.includes('\uFFFD'))) return names
    for (const bytes of await readdir(path, 'buffer')) if (!isUtf8(bytes)) names.set(bytes.toString(), false)
    return names
  },
  async *read(path, size = CHUNK_BYTES) {
    const handle = await open(path, READING)
    try {
      for (let left = size; ;) {
        const buffer = Buffer.allocUnsafe(left < 0 ? CHUNK_BYTES : Math.min(left + 1, CHUNK_BYTES))
        const { bytesRead } = await handle.read(buffer, 0, buffer.length)
        if (bytesRead > 0) yield buffer.subarray(0, bytesRead)
        left -= bytesRead
        if (bytesRead === 0 || (left === 0 && bytesRead < buffer.length)) return
      }
    } finally {
      await handle.close()
    }
  },
  async slice(path, offset, length) {
    const handle = await open(path, READING)
    const { buffer, bytesRead } = await handle
      .read(Buffer.allocUnsafe(length), 0, length, offset)
      .finally(() => handle.close())
    return buffer.subarray(0, bytesRead)
  },
  open: (path) => open(path, READING),
  async create(path, content, { mtimeMs, ...permissions }) {
    const handle = await open(path, 'wx', permissions.mode)
    try {
      if (typeof content === 'function') await content(handle.fd)
      else for await (const chunk of content) await handle.writeFile(chunk)
      await permit(handle, permissions)
      // Some times are out of range.
      if (mtimeMs !== undefined) await handle.utimes(new Date(mtimeMs), new Date(mtimeMs)).catch(() => undefined)
      await handle.sync()
    } finally {
      await handle.close()
    }
  },
  async append(path, text) {
    const handle = await open(path, constants.O_WRONLY | constants.O_APPEND)
    try {
      await handle.writeFile(text)
      await handle.datasync()
    } finally {
      await handle.close()
    }
  },
  watchesTrees: WATCHES_TREES,
  watch(path, onHint) {
    const watcher = watch(path, { persistent: false, recursive: this.watchesTrees === true }, (type, name) =>
      onHint(name?.replaceAll(sep, '/'), type === 'change'),
    )
    watcher.on('error', () => onHint(undefined, false))
    return () => watcher.close()
  },
}

export const readText = async (disk: Disk, path: string): Promise<string | undefined> =>
  (await readBytes(disk, path))?.toString()

export async function readBytes(disk: Disk, path: string): Promise<Buffer | undefined> {
  const facts = await disk.stat(path)
  return facts && readUpTo(disk.read(path, facts.size))
}

export async function ensureDirectory(disk: Disk, path: string, mode = 0o777): Promise<void> {
  await disk.mkdir(path, { mode }).catch((error: unknown) => {
    if (codeOf(error) !== 'EEXIST') throw error
  })
}

/** Renames a file unless the new name is taken. @returns whether the file was moved */
export async function moveUnlessTaken(disk: Disk, from: string, to: string): Promise<boolean> {
  try {
    await disk.link(from, to)
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false
    // FAT and some network disks have no hard links.
    if (!['EPERM', 'ENOTSUP', 'ENOSYS', 'EISDIR', 'EMLINK'].includes(codeOf(error))) throw error
    if ((await disk.stat(to)) !== undefined) return false
    await disk.rename(from, to)
    return true
  }
  await disk.unlink(from)
  return true
}

const REASONS: Record<string, string> = {
  EACCES: 'permission is denied',
  EPERM: 'permission is denied',
  ENOSPC: 'the disk is full',
  EDQUOT: 'the disk quota is used up',
  EROFS: 'the disk is read-only',
  ENAMETOOLONG: 'the name is too long for this disk',
  EINVAL: 'this disk does not allow the name',
  EILSEQ: 'this disk does not allow the name',
  EFBIG: 'the file is too large for this disk',
  ENOTEMPTY: 'the directory is not empty',
  EBUSY: 'another program is using it',
}

/** Describes an error without the path that the system's messages contain. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return 'an unknown error occurred'
  return 'syscall' in error ? (REASONS[codeOf(error)] ?? `the disk reported ${codeOf(error)}`) : error.message
}
