/** A file, directory, symbolic link or socket in memory. */
import { constants } from 'node:fs'

export const USER_ID = 1000
export const BLOCK_BYTES = 4096
const NO_BYTES = Buffer.alloc(0)

let lastNumber = 0

export class Inode {
  readonly number = ++lastNumber
  readonly bornMs: number
  /** Only a directory has entries. */
  readonly entries: Map<string, Inode> | undefined
  mode: number
  modifiedMs: number
  changedMs: number
  links = 0
  size = 0
  /** The directory and the name under which it was linked last, for watchers. */
  parent: Inode | undefined
  name = ''
  watchers: Set<(type: string, name: string) => void> | undefined
  #buffer = NO_BYTES

  constructor(mode: number, nowMs: number) {
    this.mode = mode
    this.bornMs = this.modifiedMs = this.changedMs = nowMs
    this.entries = this.type === constants.S_IFDIR ? new Map() : undefined
  }

  get type(): number {
    return this.mode & constants.S_IFMT
  }

  /** A view of the content, which the next write may change. */
  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.size)
  }

  resize(size: number): void {
    if (size > this.#buffer.length) {
      const larger = Buffer.alloc(Math.max(size, 2 * this.size))
      larger.set(this.bytes)
      this.#buffer = larger
    } else if (size < this.size) this.#buffer.fill(0, size, this.size)
    this.size = size
  }

  write(bytes: Uint8Array, position: number): void {
    this.resize(Math.max(this.size, position + bytes.length))
    this.#buffer.set(bytes, position)
  }

  /** Adds, replaces or removes an entry of this directory. */
  setEntry(name: string, inode: Inode | undefined): void {
    const old = this.entries!.get(name)
    if (old !== undefined) old.links--
    if (inode === undefined) return void this.entries!.delete(name)
    this.entries!.set(name, inode)
    inode.links++
    inode.parent = this
    inode.name = name
  }

  notify(type: 'rename' | 'change', name: string): void {
    this.watchers?.forEach((watcher) => watcher(type, name))
  }

  /** Records a change of the content or the attributes. */
  touch(nowMs: number): void {
    // Work takes no virtual time, but two changes must not get the same stamp.
    this.changedMs = Math.abs(nowMs - this.changedMs) < 1 ? Math.max(nowMs, this.changedMs + 0.001) : nowMs
    this.notify('change', this.name)
    if (this.links > 0) this.parent?.notify('change', this.name)
  }

  /** The fields of `fs.Stats`, in the order of Node's binding. */
  status(): number[] {
    const sectors = Math.ceil(this.size / BLOCK_BYTES) * 8
    const fields = [1, this.mode, this.links, USER_ID, USER_ID, 0, BLOCK_BYTES, this.number, this.size, sectors]
    for (const ms of [this.modifiedMs, this.modifiedMs, this.changedMs, this.bornMs]) {
      const seconds = Math.floor(ms / 1000)
      fields.push(seconds, Math.round((ms - 1000 * seconds) * 1000) * 1000)
    }
    return fields
  }
}
