import { fail } from './errno.ts'
import { writable, type Inode } from './inodes.ts'
import { FILE_TYPE, RIGHT, type Calls, type Descriptor, type Process } from './process.ts'

const APPEND = 1
const MAX_VECTORS = 1024

function offsetOf(value: bigint): number {
  return value < 0n || value > Number.MAX_SAFE_INTEGER ? fail('INVAL') : Number(value)
}

/** The standard streams have no type, as pipes do, so that no program takes them for a terminal. */
const typeOf = ({ stream, inode }: Descriptor): number => (stream === undefined ? FILE_TYPE[inode.type] : 0)

export function setTimes(process: Process, inode: Inode, accessedNs: bigint, modifiedNs: bigint, flags: number): void {
  if ((flags & 3) === 3 || (flags & 12) === 12) fail('INVAL')
  writable(inode)
  if (flags & 3) inode.accessedNs = flags & 1 ? accessedNs : process.nowNs
  if (flags & 12) inode.modifiedNs = flags & 4 ? modifiedNs : process.nowNs
}

/** The calls that read and write files. */
export function transferCalls(process: Process, log: (bytes: Uint8Array) => void): Calls {
  const { files } = process
  function transfer(vectors: number, count: number, result: number, move: (bytes: Buffer, done: number) => number) {
    if (count >>> 0 > MAX_VECTORS) fail('INVAL')
    let done = 0
    for (let at = 0; at < count; at++) {
      const vector = process.bytes(vectors + 8 * at, 8)
      done += move(process.bytes(vector.readUInt32LE(0), vector.readUInt32LE(4)), done)
    }
    process.put32(result, done)
    return done
  }
  function write({ inode, stream }: Descriptor, offset: number, bytes: Uint8Array): number {
    if (stream === 'stderr') log(bytes)
    else files.write(inode, offset, bytes)
    return bytes.length
  }
  const seekable = (fd: number, right: bigint) => (process.get(fd).stream ? fail('SPIPE') : process.file(fd, right))
  return {
    fd_read(fd: number, vectors: number, count: number, result: number) {
      const file = process.file(fd, RIGHT.read)
      file.offset += transfer(vectors, count, result, (into, done) => files.read(file.inode, file.offset + done, into))
    },
    fd_pread(fd: number, vectors: number, count: number, offset: bigint, result: number) {
      const { inode } = seekable(fd, RIGHT.read)
      transfer(vectors, count, result, (into, done) => files.read(inode, offsetOf(offset) + done, into))
    },
    fd_write(fd: number, vectors: number, count: number, result: number) {
      const file = process.file(fd, RIGHT.write)
      if (file.flags & APPEND) file.offset = file.inode.size
      file.offset += transfer(vectors, count, result, (bytes, done) => write(file, file.offset + done, bytes))
    },
    fd_pwrite(fd: number, vectors: number, count: number, offset: bigint, result: number) {
      const file = seekable(fd, RIGHT.write)
      transfer(vectors, count, result, (bytes, done) => write(file, offsetOf(offset) + done, bytes))
    },
    fd_seek(fd: number, distance: bigint, whence: number, result: number) {
      const file = seekable(fd, 0n)
      file.offset = offsetOf(BigInt([0, file.offset, file.inode.size][whence] ?? fail('INVAL')) + distance)
      process.put64(result, file.offset)
    },
    fd_tell: (fd: number, result: number) => process.put64(result, seekable(fd, 0n).offset),
    fd_allocate(fd: number, offset: bigint, length: bigint) {
      const { inode } = seekable(fd, RIGHT.write)
      files.resize(inode, Math.max(inode.size, offsetOf(offset) + offsetOf(length)))
    },
    fd_filestat_set_size: (fd: number, size: bigint) => files.resize(seekable(fd, RIGHT.resize).inode, offsetOf(size)),
    fd_advise: (fd: number) => void seekable(fd, 0n),
    fd_sync: (fd: number) => void process.get(fd),
    fd_datasync: (fd: number) => void process.get(fd),
  }
}

function readDirectory(process: Process, directory: Inode, into: Buffer, cookie: bigint): number {
  const entries = [
    ['.', directory],
    ['..', directory.parent ?? directory],
    ...process.files.entries(directory),
  ] as const
  let used = 0
  for (let at = offsetOf(cookie); at < entries.length && used < into.length; at++) {
    const [name, inode] = entries[at]!
    const entry = Buffer.alloc(24 + Buffer.byteLength(name))
    entry.writeBigUInt64LE(BigInt(at + 1), 0)
    entry.writeBigUInt64LE(BigInt(inode.number), 8)
    entry.writeUInt32LE(entry.write(name, 24), 16)
    entry[20] = FILE_TYPE[inode.type]
    used += entry.copy(into, used)
  }
  return used
}

/** The calls that describe, change and close descriptors. */
export function descriptorCalls(process: Process): Calls {
  const preopen = (fd: number) => process.get(fd).isPreopen ?? fail('BADF')
  return {
    fd_close: (fd: number) => process.close(fd),
    fd_renumber(from: number, to: number) {
      const moved = process.get(from)
      if (from === to) return
      process.close(to)
      process.descriptors.set(to, moved).delete(from)
    },
    fd_fdstat_get(fd: number, result: number) {
      const descriptor = process.get(fd)
      process.put64(result, typeOf(descriptor) | (descriptor.flags << 16))
      process.put64(result + 8, descriptor.rights)
      process.put64(result + 16, descriptor.inherited)
    },
    fd_fdstat_set_flags: (fd: number, flags: number) => void (process.get(fd).flags = flags & 0x1f),
    fd_fdstat_set_rights(fd: number, rights: bigint, inherited: bigint) {
      const descriptor = process.get(fd)
      if (rights & ~descriptor.rights || inherited & ~descriptor.inherited) fail('NOTCAPABLE')
      Object.assign(descriptor, { rights, inherited })
    },
    fd_filestat_get: (fd: number, result: number) =>
      process.putStat(result, process.get(fd).inode, typeOf(process.get(fd))),
    fd_filestat_set_times: (fd: number, accessedNs: bigint, modifiedNs: bigint, flags: number) =>
      setTimes(process, process.get(fd).inode, accessedNs, modifiedNs, flags),
    fd_prestat_get(fd: number, result: number) {
      preopen(fd)
      process.put64(result, 1n << 32n)
    },
    fd_prestat_dir_name(fd: number, address: number, length: number) {
      preopen(fd)
      if (process.bytes(address, length).write('/') === 0) fail('NAMETOOLONG')
    },
    fd_readdir: (fd: number, address: number, length: number, cookie: bigint, result: number) =>
      process.put32(result, readDirectory(process, process.directory(fd), process.bytes(address, length), cookie)),
  }
}
