/** The tree of directories, and the system calls that work on names. */
import { constants } from 'node:fs'
import { resolve } from 'node:path/posix'
import { currentTask, tester } from '../kernel.ts'
import { systemError } from '../patch.ts'
import { timeOfDayMs } from '../time.ts'
import type { Disk } from './disk.ts'
import { Inode } from './inode.ts'

const { S_IFDIR, S_IFLNK, R_OK, W_OK, X_OK } = constants
/** Nodes store and send their paths, so these are the same in every run. */
export const ROOT = '/simulated'
const UMASK = 0o022
const MAX_LINKS = 40
const MAX_NAME_BYTES = 255

/** The disks, by the name of their directory in the root. */
export const disks = new Map<string, Disk>()
const top = new Inode(S_IFDIR | 0o555, 0)

/** A name in a directory. Its path has no symbolic links. */
export interface Place {
  path: string
  disk: Disk | undefined
  directory: Inode
  name: string
  inode: Inode | undefined
}

export type Found = Place & { inode: Inode }

/** The disk's faults and its loss of unsynced changes apply to everybody but the tester. */
export const fallibleDisk = ({ disk }: Place): Disk | undefined => (currentTask() === tester ? undefined : disk)
export const clockAt = ({ disk }: Place): number => timeOfDayMs(disk?.machine)

export function checkPermission(inode: Inode, wanted: number, syscall: string, path: string): void {
  if (((inode.mode >> 6) & wanted) !== wanted && currentTask() !== tester) throw systemError('EACCES', syscall, path)
}

export function checkWritable(place: Place, syscall: string, needsRoom = false): void {
  const fault = fallibleDisk(place)?.findWriteFault(place.path, needsRoom)
  if (fault !== undefined) throw systemError(fault, syscall, syscall === 'write' ? undefined : place.path)
}

export function checkReadable(place: Place, syscall: string): void {
  const unreadable = fallibleDisk(place)?.unreadable
  if (unreadable !== undefined && place.path.search(unreadable) >= 0) throw systemError('EIO', syscall)
}

export function locate(given: string, syscall: string, followsLink = true, linksLeft = MAX_LINKS): Place {
  const path = resolve(ROOT, given)
  const names = path === '/' ? [] : path.slice(1).split('/')
  let directory = top
  let inode: Inode | undefined = top
  for (const [depth, name] of names.entries()) {
    if (inode?.entries === undefined) throw systemError(inode === undefined ? 'ENOENT' : 'ENOTDIR', syscall, given)
    checkPermission(inode, X_OK, syscall, given)
    directory = inode
    inode = inode.entries.get(name)
    if (inode?.type !== S_IFLNK || (!followsLink && depth === names.length - 1)) continue
    if (linksLeft === 0) throw systemError('ELOOP', syscall, given)
    return locate(resolve('/', ...names.with(depth, inode.bytes.toString())), syscall, followsLink, linksLeft - 1)
  }
  return { path, disk: disks.get(names[1] ?? ''), directory, name: names.at(-1) ?? '', inode }
}

export function find(path: string, syscall: string, followsLink = true): Found {
  const place = locate(path, syscall, followsLink)
  if (place.inode === undefined) throw systemError('ENOENT', syscall, path)
  return place as Found
}

export function lookUp(path: string, followsLink = true): Inode | undefined {
  try {
    return locate(path, 'stat', followsLink).inode
  } catch {
    return undefined
  }
}

/** Changes entries in one step, which a power cut keeps or loses as a whole. */
function changeNames(syscall: string, changes: [Place, Inode | undefined][], created?: Inode): void {
  for (const [place] of changes) {
    if (Buffer.byteLength(place.name) > MAX_NAME_BYTES) throw systemError('ENAMETOOLONG', syscall, place.path)
    // As on ext4, a full disk still has room for an empty file.
    checkWritable(place, syscall, created?.type === S_IFDIR)
    checkPermission(place.directory, W_OK, syscall, place.path)
  }
  const disk = fallibleDisk(changes[0]![0])
  for (const [place, inode] of changes) {
    const { directory, name } = place
    if (disk === undefined) place.disk?.sync(directory)
    directory.setEntry(name, inode)
    directory.modifiedMs = directory.changedMs = clockAt(place)
    if (inode !== undefined) inode.changedMs = directory.changedMs
    directory.notify('rename', name)
    place.inode?.notify('rename', name)
  }
  disk?.noteNameChange(changes.map(([{ directory }]) => directory).concat(created ?? []), () => {
    for (const [{ directory, name, inode }] of changes) directory.setEntry(name, inode)
  })
}

export function create(path: string, mode: number, syscall: string): Found {
  const place = locate(path, syscall, false)
  if (place.inode !== undefined) throw systemError('EEXIST', syscall, path)
  const inode = new Inode(mode & ~UMASK, clockAt(place))
  changeNames(syscall, [[place, inode]], inode)
  return { ...place, inode }
}

/** @returns the first directory that it had to make */
export function makeDirectories(path: string, mode = 0o777): string | undefined {
  if (lookUp(path)?.type === S_IFDIR) return undefined
  const parent = resolve(ROOT, path, '..')
  const first = lookUp(parent) === undefined ? makeDirectories(parent, mode) : undefined
  create(path, S_IFDIR | mode, 'mkdir')
  return first ?? path
}

export function list(path: string): [name: string, inode: Inode][] {
  const place = find(path, 'scandir')
  if (place.inode.entries === undefined) throw systemError('ENOTDIR', 'scandir', path)
  checkPermission(place.inode, R_OK, 'scandir', path)
  checkReadable(place, 'scandir')
  return [...place.inode.entries].sort(([a], [b]) => (a < b ? -1 : 1))
}

function checkRemovable({ entries }: Inode, asDirectory: boolean, syscall: string, path: string): void {
  if (asDirectory !== (entries !== undefined)) throw systemError(asDirectory ? 'ENOTDIR' : 'EISDIR', syscall, path)
  if (entries !== undefined && entries.size > 0) throw systemError('ENOTEMPTY', syscall, path)
}

export function remove(path: string, syscall: 'unlink' | 'rmdir'): void {
  const place = find(path, syscall, false)
  checkRemovable(place.inode, syscall === 'rmdir', syscall, path)
  changeNames(syscall, [[place, undefined]])
}

export function removeAll(path: string): void {
  const inode = lookUp(path, false)
  for (const name of inode?.entries?.keys() ?? []) removeAll(`${path}/${name}`)
  if (inode !== undefined) remove(path, inode.type === S_IFDIR ? 'rmdir' : 'unlink')
}

export function rename(oldPath: string, newPath: string): void {
  const [from, to] = [find(oldPath, 'rename', false), locate(newPath, 'rename', false)]
  if (from.inode === to.inode) return
  if (to.path.startsWith(`${from.path}/`)) throw systemError('EINVAL', 'rename', oldPath)
  if (to.inode !== undefined) checkRemovable(to.inode, from.inode.type === S_IFDIR, 'rename', oldPath)
  changeNames('rename', [
    [from, undefined],
    [to, from.inode],
  ])
}

export function link(oldPath: string, newPath: string): void {
  const [{ inode }, to] = [find(oldPath, 'link', false), locate(newPath, 'link', false)]
  if (to.inode !== undefined) throw systemError('EEXIST', 'link', oldPath)
  if (inode.type === S_IFDIR) throw systemError('EPERM', 'link', oldPath)
  changeNames('link', [[to, inode]])
}
