/** Reads Git's objects. Git itself is never run, because another device may have written its configuration. */
import { join } from 'node:path'
import { inflateSync } from 'node:zlib'
import type { Disk } from './disk.ts'
import { nameOf, parentOf } from './tree.ts'

const MAX_OBJECT_BYTES = 8 * 1_048_576
/** Each read costs at least this much of the budget, which also ends a circle of deltas. */
const MIN_COST_BYTES = 1024
const [OFFSET_DELTA, ID_DELTA] = [6, 7]
/** In the index of a pack, the sorted ids follow a header and 256 running counts. */
const [COUNTS_AT, IDS_AT] = [8, 1032]

/** Every method throws if the repository is damaged or the budget is spent. */
export class GitObjects {
  readonly #disk: Disk
  readonly #directories: readonly string[]
  readonly #budget: { bytes: number }
  readonly #trees = new Map<string, Map<string, string>>()

  /** @param directories - the repository's own objects, and those that it shares with others */
  constructor(disk: Disk, directories: readonly string[], budget: { bytes: number }) {
    this.#disk = disk
    this.#directories = directories
    this.#budget = budget
  }

  /** Returns the id of the file at a path of a commit. */
  async findFile(commit: string, path: string): Promise<string | undefined> {
    return (await this.#list(commit, parentOf(path))).get(nameOf(path).normalize())
  }

  /** Maps names to ids. The name of a directory ends in a slash. */
  async #list(commit: string, path: string): Promise<Map<string, string>> {
    const known = this.#trees.get(`${commit}/${path}`)
    if (known !== undefined) return known
    const id =
      path === ''
        ? /^tree (\w+)/.exec(String(await this.read(commit)))![1]
        : (await this.#list(commit, parentOf(path))).get(`${nameOf(path).normalize()}/`)
    const entries =
      id === undefined ? new Map() : (this.#trees.get(id) ?? parseTree(await this.read(id), id.length / 2))
    this.#trees.set(`${commit}/${path}`, entries).set(id ?? '', entries)
    return entries
  }

  async read(id: string): Promise<Buffer> {
    for (const directory of this.#directories) {
      const bytes = await this.#readFrom(directory, id)
      if (bytes !== undefined) return bytes
    }
    throw new Error(`the repository lacks the object ${id}`)
  }

  async #readFrom(directory: string, id: string): Promise<Buffer | undefined> {
    const path = join(directory, id.slice(0, 2), id.slice(2))
    const loose = await this.#disk.stat(path)
    if (loose?.kind === 'file') {
      const bytes = this.#inflate(await this.#slice(path, 0, loose.size))
      return bytes.subarray(bytes.indexOf(0) + 1)
    }
    const packs = join(directory, 'pack')
    // A folder that another device has filled may lack the empty directory.
    if ((await this.#disk.stat(packs)) === undefined) return undefined
    for (const name of (await this.#disk.list(packs)).keys()) {
      const index = join(packs, name)
      const offset = name.endsWith('.idx') ? await this.#findOffset(index, Buffer.from(id, 'hex')) : undefined
      if (offset !== undefined) return this.#unpack(index.replace(/idx$/, 'pack'), offset, id.length / 2)
    }
    return undefined
  }

  async #findOffset(index: string, id: Buffer): Promise<number | undefined> {
    const head = await this.#slice(index, 0, IDS_AT)
    const countUpTo = (byte: number): number => (byte < 0 ? 0 : head.readUInt32BE(COUNTS_AT + 4 * byte))
    const [first, end, all] = [countUpTo(id[0]! - 1), countUpTo(id[0]!), countUpTo(255)]
    const at = (await this.#slice(index, IDS_AT + first * id.length, (end - first) * id.length)).indexOf(id)
    if (at < 0) return undefined
    const offsetsAt = IDS_AT + all * (id.length + 4)
    const offset = (await this.#slice(index, offsetsAt + 4 * (first + at / id.length), 4)).readUInt32BE()
    if (offset < 2 ** 31) return offset
    return Number((await this.#slice(index, offsetsAt + 4 * all + 8 * (offset - 2 ** 31), 8)).readBigUInt64BE())
  }

  async #unpack(pack: string, offset: number, idBytes: number): Promise<Buffer> {
    const head = await this.#slice(pack, offset, 64)
    const type = (head[0]! >> 4) & 7
    let [at, size] = [0, head[0]! & 15]
    for (let scale = 16; head[at++]! & 128; scale *= 128) size += (head[at]! & 127) * scale
    let base: Buffer | undefined
    if (type === ID_DELTA) base = await this.read(head.toString('hex', at, (at += idBytes)))
    if (type === OFFSET_DELTA) {
      let distance = head[at]! & 127
      while (head[at++]! & 128) distance = (distance + 1) * 128 + (head[at]! & 127)
      base = await this.#unpack(pack, offset - distance, idBytes)
    }
    // A pack states only the inflated size, and compression can add a little to it.
    const bytes = this.#inflate(await this.#slice(pack, offset + at, Math.ceil(size * 1.2) + 64))
    return base === undefined ? bytes : this.#applyDelta(base, bytes)
  }

  #applyDelta(base: Buffer, delta: Buffer): Buffer {
    let at = 0
    const readSize = (): number => (delta[at]! & 127) + (delta[at++]! & 128 ? 128 * readSize() : 0)
    const readSparse = (mask: number): number =>
      [0, 1, 2, 3].reduce((sum, byte) => sum + ((mask >> byte) & 1 ? delta[at++]! * 256 ** byte : 0), 0)
    readSize()
    const result = Buffer.alloc(this.spend(readSize()))
    for (let end = 0; end < result.length;) {
      const step = delta.readUInt8(at++)
      if (step < 128) end += delta.copy(result, end, at, (at += step))
      else {
        const from = readSparse(step & 15)
        end += base.copy(result, end, from, from + (readSparse((step >> 4) & 7) || 65_536))
      }
    }
    return result
  }

  async #slice(path: string, offset: number, length: number): Promise<Buffer> {
    return Buffer.from(await this.#disk.slice(path, offset, this.spend(length)))
  }

  #inflate(bytes: Buffer): Buffer {
    const result = inflateSync(bytes, { maxOutputLength: MAX_OBJECT_BYTES })
    this.spend(result.length)
    return result
  }

  spend(bytes: number): number {
    if (bytes <= MAX_OBJECT_BYTES && (this.#budget.bytes -= Math.max(bytes, MIN_COST_BYTES)) >= 0) return bytes
    throw new Error('the repository is too large to be read')
  }
}

function parseTree(tree: Buffer, idBytes: number): Map<string, string> {
  const entries = new Map<string, string>()
  for (let at = 0; at < tree.length;) {
    const end = tree.indexOf(0, at)
    const [, mode, name] = /^(\d+) (.+)$/s.exec(tree.toString('utf8', at, end).normalize())!
    at = end + 1 + idBytes
    entries.set(mode === '40000' ? `${name}/` : name!, tree.toString('hex', end + 1, at))
  }
  return entries
}
