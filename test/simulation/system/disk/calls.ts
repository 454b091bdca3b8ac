/** The functions of Node's `fs` binding, in their synchronous form, on the files in memory. */
import { constants } from 'node:fs'
import { join } from 'node:path'
import { currentTask } from '../kernel.ts'
import { systemError, type AnyFunction } from '../patch.ts'
import { BLOCK_BYTES, type Inode } from './inode.ts'
import { OpenFile, OVERWRITE, type Position } from './open-file.ts'
import * as tree from './tree.ts'

const { S_IFDIR, S_IFLNK, S_IFREG, S_IFSOCK } = constants
/** No real descriptor is as high. */
export const FIRST_DESCRIPTOR = 2 ** 24
/** libuv's numbers for the types of a directory's entries. */
const ENTRY_TYPES = { [S_IFREG]: 1, [S_IFDIR]: 2, [S_IFLNK]: 3, [S_IFSOCK]: 5 }

const descriptors = new Map<number, OpenFile>()
let nextDescriptor = FIRST_DESCRIPTOR
let lastTemporary = 0

function open(path: string, flags: number, mode: number): number {
  const descriptor = nextDescriptor++
  descriptors.set(descriptor, new OpenFile(path, flags, mode))
  currentTask().held.set(descriptor, () => descriptors.delete(descriptor))
  return descriptor
}

function close(descriptor: number): void {
  currentTask().held.delete(descriptor)
  descriptors.delete(descriptor)
}

function getFile(file: number | string, flags?: number, mode?: number): OpenFile {
  const found = typeof file === 'string' ? new OpenFile(file, flags, mode) : descriptors.get(file)
  if (found === undefined) throw systemError('EBADF', 'fstat')
  return found
}

const toArray = (fields: number[], isBig: boolean) =>
  isBig ? BigInt64Array.from(fields, BigInt) : new Float64Array(fields)
const toBytes = ({ buffer, byteOffset, byteLength }: ArrayBufferView) => new Uint8Array(buffer, byteOffset, byteLength)
const encodeName = (name: string, encoding: unknown) => (encoding === 'buffer' ? Buffer.from(name) : name)

function status(syscall: 'stat' | 'lstat'): AnyFunction {
  return (path: string, isBig: boolean, _request: unknown, mustExist = true) => {
    const followsLink = syscall === 'stat'
    const inode = mustExist ? tree.find(path, syscall, followsLink).inode : tree.lookUp(path, followsLink)
    return inode && toArray(inode.status(), isBig)
  }
}

function setAttributes(place: tree.Found, syscall: string, attributes: Partial<Inode>): void {
  tree.checkWritable(place, syscall)
  Object.assign(place.inode, attributes).touch(tree.clockAt(place))
}

const setMode = (place: tree.Found, mode: number): void =>
  setAttributes(place, 'chmod', { mode: place.inode.type | (mode & 0o7777) })
const setTime = (place: tree.Found, seconds: number): void =>
  setAttributes(place, 'utime', { modifiedMs: 1000 * seconds })

export const CALLS: Record<string, AnyFunction> = {
  open,
  close,
  openFileHandle(path, flags, mode) {
    const fd = open(path, flags, mode)
    return { fd, close: async () => close(fd), getAsyncId: () => 0 }
  },
  read: (fd, into, offset, length, position) => getFile(fd).read(length, position).copy(toBytes(into), offset),
  readBuffers(fd, buffers: Uint8Array[], position: Position) {
    const length = buffers.reduce((sum, buffer) => sum + buffer.length, 0)
    const bytes = getFile(fd).read(length, position)
    return buffers.reduce((copied, buffer) => copied + bytes.copy(buffer, 0, copied), 0)
  },
  readFileUtf8: (file, flags) => getFile(file, flags).read().toString(),
  writeBuffer(fd, view, offset, length, position) {
    const rest = toBytes(view).subarray(offset ?? 0)
    return getFile(fd).write(rest.subarray(0, length ?? rest.length), position)
  },
  writeBuffers: (fd, buffers, position) => getFile(fd).write(Buffer.concat(buffers), position),
  writeString: (fd, text, position, encoding) => getFile(fd).write(Buffer.from(text, encoding), position),
  writeFileUtf8: (file, text, flags, mode) => void getFile(file, flags, mode).write(Buffer.from(text)),
  ftruncate: (fd, size) => getFile(fd).truncate(size),
  fsync: (fd) => getFile(fd).sync(),
  fdatasync: (fd) => getFile(fd).sync(),
  copyFile(from, to, mode) {
    const source = new OpenFile(from)
    const flags = OVERWRITE | (mode & constants.COPYFILE_EXCL ? constants.O_EXCL : 0)
    new OpenFile(String(to), flags, source.place.inode.mode).write(source.read())
  },

  stat: status('stat'),
  lstat: status('lstat'),
  fstat: (fd, isBig) => toArray(getFile(fd).place.inode.status(), isBig),
  existsSync: (path) => tree.lookUp(path) !== undefined,
  internalModuleStat(path) {
    const inode = tree.lookUp(path)
    return inode === undefined ? -2 : Number(inode.type === S_IFDIR)
  },
  access(path, mode) {
    const place = tree.find(path, 'access')
    if (mode & constants.W_OK) tree.checkWritable(place, 'access')
    tree.checkPermission(place.inode, mode ?? 0, 'access', path)
  },
  statfs(path, isBig) {
    const { disk } = tree.find(path, 'statfs')
    const free = disk?.isFull === true && disk.isFaultyAt(path) ? 0 : 2 ** 25
    return toArray([0xef53, BLOCK_BYTES, BLOCK_BYTES, 2 ** 26, free, free, 1e7, 1e7], isBig)
  },
  chmod: (path, mode) => setMode(tree.find(path, 'chmod'), mode),
  fchmod: (fd, mode) => setMode(getFile(fd).place, mode),
  utimes: (path, _accessed, modified) => setTime(tree.find(path, 'utime'), modified),
  lutimes: (path, _accessed, modified) => setTime(tree.find(path, 'lutime', false), modified),
  futimes: (fd, _accessed, modified) => setTime(getFile(fd).place, modified),
  // There is only one user.
  fchown: (fd) => setAttributes(getFile(fd).place, 'fchown', {}),

  mkdir: (path, mode, isRecursive) =>
    isRecursive ? tree.makeDirectories(path, mode) : void tree.create(path, S_IFDIR | mode, 'mkdir'),
  mkdtemp: (prefix) => tree.create(prefix + String(++lastTemporary).padStart(6, '0'), S_IFDIR | 0o700, 'mkdtemp').path,
  readdir(path, encoding, withTypes) {
    const entries = tree.list(path)
    const names = entries.map(([name]) => encodeName(name, encoding))
    return withTypes ? [names, entries.map(([, { type }]) => ENTRY_TYPES[type])] : names
  },
  readdirRecursive(path, encoding, withTypes) {
    const [names, types, counts, directories] = [[], [], [], ['']] as [unknown[], number[], number[], string[]]
    for (const directory of directories) {
      const entries = tree.list(join(path, directory))
      counts.push(entries.length)
      for (const [name, { type }] of entries) {
        names.push(encodeName(withTypes ? name : join(directory, name), encoding))
        types.push(ENTRY_TYPES[type])
        if (type === S_IFDIR) directories.push(join(directory, name))
      }
    }
    return withTypes ? [names, types, counts, directories] : names
  },
  rename: (from, to) => tree.rename(from, String(to)),
  link: (from, to) => tree.link(from, String(to)),
  unlink: (path) => tree.remove(path, 'unlink'),
  rmdir: (path) => tree.remove(path, 'rmdir'),
  rmSync: tree.removeAll,
  symlink: (target, path) => tree.create(path, S_IFLNK | 0o777, 'symlink').inode.write(Buffer.from(target), 0),
  readlink(path, encoding) {
    const { inode } = tree.find(path, 'readlink', false)
    if (inode.type !== S_IFLNK) throw systemError('EINVAL', 'readlink', path)
    return encodeName(inode.bytes.toString(), encoding)
  },
  realpath: (path, encoding) => encodeName(tree.find(path, 'realpath').path, encoding),
}
