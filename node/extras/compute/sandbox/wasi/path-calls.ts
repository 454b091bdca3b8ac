import { setTimes } from './descriptor-calls.ts'
import { fail } from './errno.ts'
import { writable, type Files, type Inode } from './inodes.ts'
import { DIRECTORY_RIGHTS, FILE_RIGHTS, RIGHT, type Calls, type Process } from './process.ts'
import { existing, resolve, type Place } from './resolve.ts'

const OPEN = { create: 1, directory: 2, exclusive: 4, truncate: 8 }

const placeOf = (process: Process, fd: number, path: number, length: number, lookup = 0): Place =>
  resolve(process.files, process.directory(fd), process.path(path, length), (lookup & 1) === 1)

function opened(files: Files, place: Place, how: number, rights: bigint): Inode {
  if (how & OPEN.create && how & OPEN.directory) fail('INVAL')
  if (how & OPEN.create && place.inode === undefined)
    return place.hasSlash ? fail('NOENT') : files.create(place.directory, place.name, 'file')
  const inode = existing(place)
  if (how & OPEN.create && how & OPEN.exclusive) fail('EXIST')
  if (inode.type === 'symlink') fail('LOOP')
  if (inode.type === 'file' && how & OPEN.directory) fail('NOTDIR')
  if (inode.type === 'directory' && (rights & RIGHT.write || how & (OPEN.truncate | OPEN.create))) fail('ISDIR')
  if (rights & RIGHT.write) writable(inode)
  if (how & OPEN.truncate) files.resize(inode, 0)
  return inode
}

function rename(files: Files, from: Place, to: Place): void {
  const moved = writable(existing(from))
  if (from.name === '.' || to.name === '.') fail('INVAL')
  if (moved === to.inode) return
  if (writable(to.directory).links === 0) fail('NOENT')
  if (moved.type === 'directory') {
    for (let above: Inode | undefined = to.directory; above; above = above.parent) if (above === moved) fail('INVAL')
    if (to.inode !== undefined && files.entries(to.inode).size > 0) fail('NOTEMPTY')
  } else if (to.inode?.type === 'directory') fail('ISDIR')
  else if (to.hasSlash) fail('NOTDIR')
  if (to.inode !== undefined) files.unlink(to.directory, to.name)
  files.link(to.directory, to.name, moved)
  files.unlink(from.directory, from.name)
}

/** Returns a place for a new link, which is not a directory. */
function vacant(place: Place): Place {
  if (place.inode !== undefined) fail(existing(place) && 'EXIST')
  return place.hasSlash ? fail('NOENT') : place
}

/** The calls that open and inspect paths. */
export function lookupCalls(process: Process): Calls {
  return {
    path_open(...args: [number, number, number, number, number, bigint, bigint, number, number]) {
      const [fd, lookup, path, length, how, asked, askedToInherit, flags, result] = args
      const place = placeOf(process, fd, path, length, lookup)
      const parent = process.get(fd)
      if (how & OPEN.truncate && !(parent.rights & RIGHT.truncate)) fail('NOTCAPABLE')
      const inode = opened(process.files, place, how, asked & parent.inherited)
      const rights = asked & parent.inherited & (inode.type === 'file' ? FILE_RIGHTS : DIRECTORY_RIGHTS)
      const inherited = askedToInherit & parent.inherited
      process.put32(result, process.open({ inode, offset: 0, flags: flags & 0x1f, rights, inherited }))
    },
    path_filestat_get: (fd: number, lookup: number, path: number, length: number, result: number) =>
      process.putStat(result, existing(placeOf(process, fd, path, length, lookup))),
    path_filestat_set_times(...args: [number, number, number, number, bigint, bigint, number]) {
      const [fd, lookup, path, length, ...times] = args
      setTimes(process, existing(placeOf(process, fd, path, length, lookup)), ...times)
    },
    path_readlink(fd: number, path: number, length: number, address: number, size: number, result: number) {
      const target = existing(placeOf(process, fd, path, length)).target ?? fail('INVAL')
      process.put32(result, Buffer.from(target).copy(process.bytes(address, size)))
    },
  }
}

/** The calls that add, move and remove names. */
export function nameCalls(process: Process): Calls {
  const { files } = process
  const at = placeOf.bind(undefined, process)
  return {
    path_create_directory(fd: number, path: number, length: number) {
      const { directory, name } = at(fd, path, length)
      files.create(directory, name, 'directory')
    },
    path_remove_directory(fd: number, path: number, length: number) {
      const place = at(fd, path, length)
      if (files.entries(existing(place)).size > 0) fail('NOTEMPTY')
      files.unlink(place.directory, place.name === '.' ? fail('INVAL') : place.name)
    },
    path_unlink_file(fd: number, path: number, length: number) {
      const place = at(fd, path, length)
      files.unlink(place.directory, existing(place).type === 'directory' ? fail('ISDIR') : place.name)
    },
    path_rename: (fd: number, path: number, length: number, toFd: number, toPath: number, toLength: number) =>
      rename(files, at(fd, path, length), at(toFd, toPath, toLength)),
    path_link(...args: [number, number, number, number, number, number, number]) {
      const [fd, lookup, path, length, ...to] = args
      const inode = writable(existing(at(fd, path, length, lookup)))
      const { directory, name } = vacant(at(...to))
      files.link(directory, name, inode.type === 'directory' ? fail('PERM') : inode)
    },
    path_symlink(address: number, size: number, fd: number, path: number, length: number) {
      const target = process.path(address, size)
      if (target === '' || target.includes('\0')) fail('NOENT')
      if (target.startsWith('/')) fail('PERM')
      const { directory, name } = vacant(at(fd, path, length))
      Object.assign(files.create(directory, name, 'symlink'), { target, size })
    },
  }
}
