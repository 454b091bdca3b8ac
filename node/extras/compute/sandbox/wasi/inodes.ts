import { BoundedMap } from '../../../../../protocols/shared/bounded.ts'
import { mebibytes, START_MS, Stop, type InputEntry, type OutputEntry, type Question } from '../task.ts'
import { fail } from './errno.ts'

/** An input is read in pieces of the size of a UnixFS leaf. */
const PIECE_BYTES = 1_048_576
const KEPT_PIECES = 8
const MAX_CREATED = 10_000
const START_NS = BigInt(START_MS) * 1_000_000n

export interface Inode {
  readonly type: InputEntry['type']
  readonly number: number
  /** Set for everything under `/in`, which is read-only. */
  readonly ref?: string
  size: number
  /** The content of a writable file. It may be longer than `size`, and is zero there. */
  bytes: Uint8Array
  target?: string | undefined
  entries?: Map<string, Inode>
  parent?: Inode
  links: number
  opens: number
  accessedNs: bigint
  modifiedNs: bigint
}

/** The files of one job. They exist only in memory, and no path of the host is ever opened. */
export class Files {
  readonly root: Inode
  readonly inputs: Inode
  readonly out: Inode
  readonly stdout: Inode
  readonly #ask: (question: Question) => unknown
  readonly #quotaBytes: number
  readonly #pieces = new BoundedMap<string, Uint8Array>(KEPT_PIECES)
  #usedBytes = 0
  #created = 0
  #lastNumber = 0

  constructor(inputs: readonly InputEntry[], quotaBytes: number, ask: (question: Question) => unknown) {
    this.#ask = ask
    this.#quotaBytes = quotaBytes
    this.root = this.#inode('directory')
    this.stdout = this.#inode('file')
    this.inputs = this.input({ name: 'in', type: 'directory', size: 0, ref: '' })
    this.#fill(this.inputs, inputs)
    this.inputs.parent = this.root
    this.entries(this.root).set('in', this.inputs)
    this.out = this.create(this.root, 'out', 'directory')
    this.create(this.root, 'tmp', 'directory')
  }

  input({ type, size, ref, target }: InputEntry): Inode {
    return { ...this.#inode(type), size: type === 'file' ? size : Buffer.byteLength(target ?? ''), ref, target }
  }

  entries(directory: Inode): Map<string, Inode> {
    if (directory.type !== 'directory') fail('NOTDIR')
    if (directory.entries === undefined)
      this.#fill(directory, directory.ref ? (this.#ask({ type: 'list', ref: directory.ref }) as InputEntry[]) : [])
    return directory.entries!
  }

  create(directory: Inode, name: string, type: Inode['type']): Inode {
    const inode = { ...this.#inode(type), links: 0 }
    this.link(directory, name, inode)
    return inode
  }

  link(directory: Inode, name: string, inode: Inode): void {
    if (name === '.' || this.entries(directory).has(name)) fail('EXIST')
    writable(directory)
    if (directory.links === 0) fail('NOENT')
    if (++this.#created > MAX_CREATED + 2)
      throw new Stop('output', `the program created more than ${MAX_CREATED} files`)
    this.entries(directory).set(name, inode)
    inode.parent = directory
    inode.links++
  }

  unlink(directory: Inode, name: string): void {
    const inode = writable(this.entries(writable(directory)).get(name)!)
    directory.entries!.delete(name)
    inode.links--
    this.#created--
    this.release(inode)
  }

  /** Frees a file that has no name and is not open. */
  release(inode: Inode): void {
    if (inode.type === 'file' && inode.links === 0 && inode.opens === 0) this.resize(inode, 0)
  }

  /** Counts output against the quota. Exceeding it ends the program, which might otherwise ignore the error forever. */
  charge(bytes: number): void {
    if (this.#usedBytes + bytes > this.#quotaBytes) throw this.#full()
    this.#usedBytes += bytes
  }

  resize(file: Inode, size: number): void {
    this.charge(size - writable(file).size)
    if (size < file.size) file.bytes = file.bytes.slice(0, size)
    else if (size > file.bytes.length) {
      const larger = new Uint8Array(Math.max(size, Math.min(2 * file.bytes.length, this.#quotaBytes)))
      larger.set(file.bytes)
      file.bytes = larger
    }
    file.size = size
  }

  write(file: Inode, offset: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return
    this.resize(file, Math.max(file.size, offset + bytes.length))
    file.bytes.set(bytes, offset)
  }

  /** Returns the number of bytes read, which is less than asked for only at the end of the file. */
  read(file: Inode, offset: number, into: Uint8Array): number {
    const length = Math.max(0, Math.min(into.length, file.size - offset))
    for (let done = 0; done < length;) {
      const at = offset + done
      const rest = file.ref ? this.#piece(file, at).subarray(at % PIECE_BYTES) : file.bytes.subarray(at)
      into.set(rest.subarray(0, length - done), done)
      done += rest.length
    }
    return length
  }

  /** Lists `/out`, parents first. Paths and each hard link count as output, since the result holds them all. */
  collect(): OutputEntry[] {
    const found: OutputEntry[] = []
    const waiting: [string, Inode][] = [['out', this.entries(this.root).get('out') ?? this.#inode('directory')]]
    let total = 0
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      const [path, inode] = next
      if ((total += inode.size) > this.#quotaBytes) throw this.#full()
      if (path.length > 1024) throw new Stop('output', 'a path in /out is longer than 1024 characters')
      if (inode.type === 'file') found.push({ path, bytes: inode.bytes.slice(0, inode.size) })
      else if (inode.type === 'symlink') found.push({ path, link: inode.target! })
      else {
        found.push({ path })
        for (const [name, child] of this.entries(inode)) waiting.push([`${path}/${name}`, child])
      }
    }
    return found
  }

  #full(): Stop {
    return new Stop('output', `the program wrote more than its ${mebibytes(this.#quotaBytes)} of output`)
  }

  #piece({ ref, size }: Inode, at: number): Uint8Array {
    const offset = at - (at % PIECE_BYTES)
    const key = `${offset} ${ref}`
    if (!this.#pieces.has(key)) {
      const length = Math.min(PIECE_BYTES, size - offset)
      const piece = this.#ask({ type: 'read', ref: ref!, offset, length }) as Uint8Array
      if (piece.length !== length) throw new Stop('input', 'an input does not have the size that it states')
      this.#pieces.set(key, piece)
    }
    return this.#pieces.get(key)!
  }

  /** Sorts the entries, so that their order and numbers do not depend on where they are stored. */
  #fill(directory: Inode, entries: readonly InputEntry[]): void {
    const sorted = entries.toSorted((a, b) => (a.name < b.name ? -1 : 1))
    directory.entries = new Map(sorted.map((entry) => [entry.name, { ...this.input(entry), parent: directory }]))
  }

  #inode(type: Inode['type']): Inode {
    const times = { accessedNs: START_NS, modifiedNs: START_NS }
    return { type, number: ++this.#lastNumber, size: 0, bytes: new Uint8Array(), links: 1, opens: 0, ...times }
  }
}

export function writable(inode: Inode): Inode {
  return inode.ref === undefined ? inode : fail('ROFS')
}
