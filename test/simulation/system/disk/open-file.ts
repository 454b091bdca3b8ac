/** The system calls that work on the content of a file. */
import { constants } from 'node:fs'
import { currentTask, tester, trace } from '../kernel.ts'
import { systemError } from '../patch.ts'
import { checkPermission, checkReadable, checkWritable, clockAt, create, fallibleDisk, locate } from './tree.ts'
import type { Found } from './tree.ts'

const { O_APPEND, O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_RDWR, O_TRUNC, O_WRONLY } = constants
const { R_OK, W_OK, S_IFDIR, S_IFLNK, S_IFREG, S_IFSOCK } = constants
export const OVERWRITE = O_WRONLY | O_CREAT | O_TRUNC

/** Anything but a number from 0 on means the file's own position. */
export type Position = number | bigint | null | undefined
const isGiven = (position: Position): boolean => (position ?? -1) >= 0

export class OpenFile {
  readonly place: Found
  readonly #flags: number
  #position = 0

  constructor(path: string, flags = constants.O_RDONLY, mode = 0o666) {
    this.#flags = flags
    const place = locate(path, 'open', !this.#has(O_NOFOLLOW | O_EXCL))
    const { inode } = place
    if (inode === undefined) {
      if (!this.#has(O_CREAT)) throw systemError('ENOENT', 'open', path)
      this.place = create(place.path, S_IFREG | (mode & 0o7777), 'open')
      return
    }
    const writes = this.#has(O_WRONLY | O_RDWR)
    if (this.#has(O_EXCL)) throw systemError('EEXIST', 'open', path)
    if (inode.type === S_IFLNK) throw systemError('ELOOP', 'open', path)
    if (inode.type === S_IFSOCK) throw systemError('ENXIO', 'open', path)
    if (inode.type === S_IFDIR && writes) throw systemError('EISDIR', 'open', path)
    if (inode.type !== S_IFDIR && this.#has(O_DIRECTORY)) throw systemError('ENOTDIR', 'open', path)
    if (writes) checkWritable(place, 'open')
    checkPermission(inode, writes ? W_OK : R_OK, 'open', path)
    this.place = place as Found
    if (this.#has(O_TRUNC)) this.truncate(0)
  }

  #has(flags: number): boolean {
    return (this.#flags & flags) !== 0
  }

  /** @returns a view, which the next write may change */
  read(length = Infinity, position?: Position): Buffer {
    if (this.#has(O_WRONLY)) throw systemError('EBADF', 'read')
    if (this.place.inode.type === S_IFDIR) throw systemError('EISDIR', 'read')
    checkReadable(this.place, 'read')
    const start = isGiven(position) ? Number(position) : this.#position
    const bytes = this.place.inode.bytes.subarray(start, start + length)
    if (!isGiven(position)) this.#position += bytes.length
    return bytes
  }

  write(bytes: Uint8Array, position?: Position): number {
    if (!this.#has(O_WRONLY | O_RDWR)) throw systemError('EBADF', 'write')
    const { inode, path } = this.place
    const wanted = isGiven(position) ? Number(position) : this.#position
    const start = this.#has(O_APPEND) ? inode.size : wanted
    checkWritable(this.place, 'write', start + bytes.length > inode.size)
    if (currentTask() !== tester) trace(path, bytes)
    this.#beginChange(start, bytes.length)
    inode.write(bytes, start)
    if (!isGiven(position)) this.#position = start + bytes.length
    if (this.#has(constants.O_DSYNC)) this.sync()
    return bytes.length
  }

  truncate(size: number): void {
    checkWritable(this.place, 'ftruncate')
    this.#beginChange(size, Math.max(0, this.place.inode.size - size))
    this.place.inode.resize(size)
  }

  sync(): void {
    this.place.disk?.sync(this.place.inode)
  }

  #beginChange(position: number, length: number): void {
    const { inode } = this.place
    const disk = fallibleDisk(this.place)
    if (disk === undefined) this.sync()
    else disk.noteContentChange(inode, position, length)
    inode.touch(clockAt(this.place))
    inode.modifiedMs = inode.changedMs
  }
}
