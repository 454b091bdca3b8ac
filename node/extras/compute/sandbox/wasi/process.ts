import { START_MS } from '../task.ts'
import { fail } from './errno.ts'
import type { Files, Inode } from './inodes.ts'

const MAX_DESCRIPTORS = 1024
const MAX_PATH_BYTES = 4096
const bit = (at: number): bigint => 1n << BigInt(at)

export const RIGHT = { read: bit(1), seek: bit(2), tell: bit(5), write: bit(6), resize: bit(22), truncate: bit(19) }
export const FILE_RIGHTS = 0x8e0_01ffn
export const DIRECTORY_RIGHTS = 0x7bf_fe98n
export const FILE_TYPE = { directory: 3, file: 4, symlink: 7 }

export interface Descriptor {
  inode: Inode
  offset: number
  flags: number
  rights: bigint
  inherited: bigint
  stream?: 'stdin' | 'stdout' | 'stderr'
  isPreopen?: true
}

/** System calls by name. One that returns has succeeded; a failure throws an `Errno`. */
export type Calls = Record<string, (...args: never[]) => void>

/** The state of a running WASI program: its memory, its descriptors and its clock. */
export class Process {
  readonly files: Files
  readonly descriptors = new Map<number, Descriptor>()
  memory: WebAssembly.Memory | undefined
  /** The clock advances only when it is read or the program sleeps, so it reads the same in every run. */
  nowNs = BigInt(START_MS) * 1_000_000n

  constructor(files: Files, stdin: Inode) {
    this.files = files
    const plain = { offset: 0, flags: 0, inherited: 0n }
    const stream = FILE_RIGHTS & ~(RIGHT.seek | RIGHT.tell | RIGHT.resize)
    this.open({ ...plain, inode: stdin, rights: stream & ~RIGHT.write, stream: 'stdin' })
    this.open({ ...plain, inode: files.stdout, rights: stream & ~RIGHT.read, stream: 'stdout' })
    this.open({ ...plain, inode: files.stdout, rights: stream & ~RIGHT.read, stream: 'stderr' })
    const inherited = DIRECTORY_RIGHTS | FILE_RIGHTS
    this.open({ ...plain, inode: files.root, rights: DIRECTORY_RIGHTS, inherited, isPreopen: true })
  }

  open(descriptor: Descriptor): number {
    let fd = 0
    while (this.descriptors.has(fd)) fd++
    if (fd >= MAX_DESCRIPTORS) fail('MFILE')
    this.descriptors.set(fd, descriptor)
    descriptor.inode.opens++
    return fd
  }

  close(fd: number): void {
    const { inode } = this.get(fd)
    this.descriptors.delete(fd)
    inode.opens--
    this.files.release(inode)
  }

  get(fd: number): Descriptor {
    return this.descriptors.get(fd) ?? fail('BADF')
  }

  file(fd: number, right: bigint): Descriptor {
    const descriptor = this.get(fd)
    return descriptor.inode.type === 'file' && (descriptor.rights & right) === right ? descriptor : fail('BADF')
  }

  directory(fd: number): Inode {
    const { inode } = this.get(fd)
    return inode.type === 'directory' ? inode : fail('NOTDIR')
  }

  /** A checked view of the program's memory. Addresses above 2 GiB arrive as negative numbers. */
  bytes(address: number, length: number): Buffer {
    const buffer = this.memory?.buffer ?? fail('FAULT')
    const [start, size] = [address >>> 0, length < 0 ? length >>> 0 : length]
    return start + size > buffer.byteLength ? fail('FAULT') : Buffer.from(buffer, start, size)
  }

  path(address: number, length: number): string {
    if (length >>> 0 > MAX_PATH_BYTES) fail('NAMETOOLONG')
    const bytes = this.bytes(address, length)
    const text = bytes.toString()
    return Buffer.from(text).equals(bytes) ? text : fail('ILSEQ')
  }

  put32(address: number, value: number): void {
    this.bytes(address, 4).writeUInt32LE(value >>> 0)
  }

  put64(address: number, value: number | bigint): void {
    this.bytes(address, 8).writeBigUInt64LE(BigInt.asUintN(64, BigInt(value)))
  }

  putStat(address: number, inode: Inode, type = FILE_TYPE[inode.type]): void {
    const { number, links, size, accessedNs, modifiedNs } = inode
    for (const [at, value] of [1, number, type, links, size, accessedNs, modifiedNs, modifiedNs].entries())
      this.put64(address + 8 * at, value)
  }
}
