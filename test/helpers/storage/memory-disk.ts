import { basename, dirname, sep } from 'node:path'
import type { Content, Disk, Facts } from '../../../node/extras/files/folders/sync/disk.ts'

/** The product joins paths with the separator of the system. */
const slashed = (path: string): string => path.replaceAll(sep, '/')

interface Inode extends Omit<Facts, 'size'> {
  data: Buffer
  children: Map<string, Inode>
  watchers: Set<(name: string, contentOnly: boolean) => void>
}

export const diskError = (code: string) => Object.assign(new Error(`${code}: secret-name`), { code, syscall: 'call' })

/** A file system in memory. `before` runs ahead of each call by the product, and may throw or change files. */
export class MemoryDisk implements Disk {
  before: (call: string, path: string) => void = () => {}
  now = 1_000_000
  freeBytes = 1_000_000
  mounted: string[] = []
  #inodes = 0
  readonly #root = this.#inode('directory')
  readonly folds: boolean

  constructor(folds = false) {
    this.folds = folds
  }

  #inode(kind: Facts['kind'], mode = 0o644): Inode {
    const times = { mtimeMs: this.now, ctimeMs: this.now }
    return {
      kind,
      dev: 1,
      ino: ++this.#inodes,
      mode,
      ...times,
      data: Buffer.alloc(0),
      children: new Map(),
      watchers: new Set(),
    }
  }

  #spelling(directory: Inode, name: string): string {
    const fold = (text: string) => text.normalize('NFC').toLowerCase()
    return (this.folds ? directory.children.keys().find((other) => fold(other) === fold(name)) : name) ?? name
  }

  find(path: string): Inode | undefined {
    let inode: Inode | undefined = this.#root
    for (const name of slashed(path).split('/').filter(Boolean))
      inode = inode?.children.get(this.#spelling(inode, name))
    return inode
  }

  #need(path: string, kind?: Facts['kind']): Inode {
    const inode = this.find(path)
    if (inode === undefined || (kind ?? inode.kind) !== inode.kind) throw diskError('ENOENT')
    return inode
  }

  /** Sets or removes a directory entry, and tells the watchers. */
  put(path: string, inode: Inode | undefined): void {
    const directory = this.#need(dirname(path), 'directory')
    const name = this.#spelling(directory, basename(path))
    if (inode === undefined) directory.children.delete(name)
    else directory.children.set(name, inode)
    for (const watcher of directory.watchers) watcher(name, false)
  }

  add(path: string, kind: Facts['kind'], mode?: number): Inode {
    if (this.find(path) !== undefined) throw diskError('EEXIST')
    this.put(path, this.#inode(kind, mode))
    return this.#need(path)
  }

  makeDirectories(path: string): void {
    if (this.find(path) !== undefined) return
    this.makeDirectories(dirname(path))
    this.add(path, 'directory')
  }

  /** Writes in place, as the person would. */
  write(path: string, text: string): void {
    this.makeDirectories(dirname(path))
    const inode = this.find(path) ?? this.add(path, 'file')
    Object.assign(inode, { data: Buffer.from(text), mtimeMs: this.now, ctimeMs: this.now })
    this.put(path, inode)
  }

  move(from: string, to: string): void {
    const inode = this.#need(from)
    this.#need(dirname(to), 'directory')
    inode.ctimeMs = this.now
    this.put(from, undefined)
    this.put(to, inode)
  }

  /** Returns the text of each file below a directory. A directory has the text `/`. */
  contents(path: string, prefix = ''): Record<string, string> {
    const found: Record<string, string> = {}
    for (const [name, inode] of this.find(path)?.children ?? []) {
      if (name === '.kairos-folder') continue
      found[prefix + name] = inode.kind === 'directory' ? '/' : inode.data.toString()
      Object.assign(found, this.contents(`${path}/${name}`, `${prefix}${name}/`))
    }
    return found
  }

  async realpath(path: string) {
    return path
  }

  async room() {
    return { freeBytes: this.freeBytes, totalBytes: 1_000_000 }
  }

  async mounts() {
    return this.mounted
  }

  async stat(path: string) {
    this.before('stat', slashed(path))
    const inode = this.find(path)
    if (inode === undefined) return undefined
    const { kind, dev, ino, mode, mtimeMs, ctimeMs, data } = inode
    return { kind, dev, ino, mode, mtimeMs, ctimeMs, size: data.length }
  }

  async list(path: string) {
    this.before('list', slashed(path))
    return new Map(
      this.#need(path, 'directory')
        .children.keys()
        .map((name) => [name, true]),
    )
  }

  async *read(path: string) {
    this.before('read', slashed(path))
    yield this.#need(path, 'file').data
  }

  async slice(path: string, offset: number, length: number) {
    return this.#need(path, 'file').data.subarray(offset, offset + length)
  }

  async create(path: string, content: Content, options: { mode: number; mtimeMs?: number }) {
    this.before('create', slashed(path))
    const inode = this.add(path, 'file', options.mode)
    for await (const chunk of content) this.#extend(path, inode, chunk)
    inode.mtimeMs = options.mtimeMs ?? this.now
  }

  async append(path: string, text: string) {
    this.#extend(path, this.#need(path), Buffer.from(text))
  }

  /** Writes in two halves, so that a fault can tear the data. */
  #extend(path: string, inode: Inode, bytes: Uint8Array): void {
    for (const half of [bytes.subarray(0, bytes.length >> 1), bytes.subarray(bytes.length >> 1)]) {
      this.before('write', slashed(path))
      inode.data = Buffer.concat([inode.data, half])
    }
  }

  async rename(from: string, to: string) {
    this.before('rename', slashed(from))
    this.move(from, to)
  }

  async link(from: string, to: string) {
    this.before('link', slashed(to))
    if (this.find(to) !== undefined) throw diskError('EEXIST')
    if (this.#need(from).kind === 'directory') throw diskError('EPERM')
    this.put(to, this.#need(from))
  }

  async unlink(path: string) {
    this.before('unlink', slashed(path))
    if (this.#need(path).kind === 'directory') throw diskError('ENOENT')
    this.put(path, undefined)
  }

  async readLink(path: string) {
    return this.#need(path, 'link').data
  }

  async symlink(target: Uint8Array, path: string) {
    this.before('symlink', slashed(path))
    this.add(path, 'link', 0o777).data = Buffer.from(target)
  }

  async mkdir(path: string) {
    this.before('mkdir', slashed(path))
    this.add(path, 'directory')
  }

  async rmdir(path: string) {
    this.before('rmdir', slashed(path))
    if (this.#need(path, 'directory').children.size > 0) throw diskError('ENOTEMPTY')
    this.put(path, undefined)
  }

  async flushDirectory(path: string) {
    this.before('flush', slashed(path))
  }

  watch(path: string, onHint: (name: string, contentOnly: boolean) => void) {
    const { watchers } = this.#need(path, 'directory')
    watchers.add(onHint)
    return () => void watchers.delete(onHint)
  }
}
