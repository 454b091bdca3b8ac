import { CID } from 'multiformats/cid'
import { checkName } from '../../../../../protocols/shared/content-path.ts'
import { decodeNode, readFile, type Content, type GetBlock, type UnixFsNode } from '../../../../files/content/index.ts'
import { glyphIn } from '../../../../records/glyphs/index.ts'
import { kindOf } from '../documents/kinds.ts'
import { hasBinaryName } from '../text/decode.ts'
import type { Pinned } from './catalog.ts'
import { maxBytesOf, type Draft, type Work } from './source.ts'

export const FETCH_SILENCE_MS = 10_000
const MAX_PATH_CHARS = 1024
/** Blocks can be linked many times, so a small DAG can take for ever to read. These limits end such a walk. */
const MAX_FILE_BLOCKS = 16_384
const MAX_SHARD_DEPTH = 8
const MAX_SHARD_PARTS = 65_536
const [RAW, DAG_PB] = [0x55, 0x70]

class Unavailable extends Error {}

type Reading = Pick<Draft, 'kind' | 'size' | 'skipped' | 'bytes'>

/** Reads one pin. After the first block that it cannot fetch, it reads only what this node stores. */
export class PinReader {
  /** Whether a later attempt may find more. */
  isPartial = false
  readonly #cid: string
  readonly #pin: Pinned
  readonly #content: Content
  readonly #work: Work
  #fetch: GetBlock | undefined
  #shardParts = 0

  constructor(cid: string, pin: Pinned, content: Content, { fetches, ...work }: Work & { fetches: boolean }) {
    this.#cid = cid
    this.#pin = pin
    this.#content = content
    this.#work = work
    this.#fetch = fetches ? content.fetching({ silenceMs: FETCH_SILENCE_MS }) : undefined
  }

  /** Yields the files and directories that `isIndexed` does not know, and the top last. */
  async *drafts(isIndexed: (path: string) => boolean): AsyncGenerator<Draft> {
    const { name, time, sort } = this.#pin
    const top = { group: this.#cid, path: '', time, stamp: '', name, label: name, cid: this.#cid, size: null }
    const root = CID.parse(this.#cid)
    if (sort === 'glyph') return yield { ...top, ...(await this.#glyph(root)) }
    if (sort !== 'content' || ![RAW, DAG_PB].includes(root.code)) return yield { ...top, kind: 'pin' }
    const reading = yield* this.#visit(root, '', isIndexed)
    const isUnread = reading.skipped === 'unavailable' && root.code !== RAW
    yield { ...top, ...reading, ...(isUnread && { kind: 'pin' }) }
  }

  async #glyph(cid: CID): Promise<Partial<Draft> & Pick<Draft, 'kind'>> {
    try {
      const { name, symbol = '', harmony = '', guidance } = glyphIn(await this.#get(cid))
      return { kind: 'glyph', name, label: `${name} ${symbol} ${harmony}`.trim(), markdown: guidance }
    } catch (error) {
      return { kind: 'glyph', skipped: this.#skipOf(error) }
    }
  }

  /** Yields what lies below a path. @returns what the path itself is */
  async *#visit(cid: CID, path: string, isIndexed: (path: string) => boolean): AsyncGenerator<Draft, Reading> {
    // A photo that another member holds is not worth fetching for its size.
    const isForeignMedia = hasBinaryName(path) && !(await this.#content.has(cid))
    if (isForeignMedia) return { kind: 'file', size: null, skipped: 'binary' }
    const node = await this.#node(cid)
    if (typeof node === 'string') return { kind: 'file', size: null, skipped: node }
    if (node.type !== 'directory' && node.type !== 'shard') return this.#file(cid, node, path)
    const faults: NonNullable<Draft['skipped']>[] = []
    const names = new Set<string>()
    for await (const link of this.#linksOf(node, faults, 0)) {
      await this.#work.slice()
      const below = path === '' ? link.name : `${path}/${link.name}`
      // Each path is visited once, so the limit of the index also ends a walk.
      const isRepeated = names.size === names.add(link.name).size
      if (isRepeated || below.length > MAX_PATH_CHARS || !isUsable(link.name)) faults[0] ??= 'malformed'
      else if (!isIndexed(below)) {
        const reading = yield* this.#visit(link.cid, below, isIndexed)
        const text = link.cid.toString()
        const facts = { group: this.#cid, path: below, time: this.#pin.time, stamp: text.slice(-12), cid: text }
        yield { ...facts, name: link.name, label: below, ...reading }
      }
    }
    return { kind: 'directory', size: null, skipped: faults[0] }
  }

  async *#linksOf(
    node: UnixFsNode,
    faults: NonNullable<Draft['skipped']>[],
    depth: number,
  ): AsyncGenerator<{ cid: CID; name: string }> {
    if (node.type !== 'directory' && node.type !== 'shard') return void (faults[0] ??= 'malformed')
    const prefixLength = node.type === 'shard' ? node.prefixLength : 0
    for (const { cid, name } of node.links) {
      if (node.type === 'directory' || name.length > prefixLength) {
        yield { cid, name: name.slice(prefixLength).toWellFormed() }
        continue
      }
      const isEndless = depth >= MAX_SHARD_DEPTH || ++this.#shardParts > MAX_SHARD_PARTS
      const part = isEndless ? 'malformed' : await this.#node(cid)
      if (typeof part === 'string') faults[0] ??= part
      else yield* this.#linksOf(part, faults, depth + 1)
    }
  }

  async #file(cid: CID, node: Extract<UnixFsNode, { size: number }>, path: string): Promise<Reading> {
    const file = { kind: 'file', size: node.size } as const
    if (node.type === 'symlink') return file
    if (hasBinaryName(path)) return { ...file, skipped: 'binary' }
    const { maxFileBytes, maxDocumentBytes } = this.#work
    // A file that is pinned by itself has no name, so its first bytes must tell whether it is a document.
    const maxBytes = path === '' ? Math.max(maxFileBytes, maxDocumentBytes) : maxBytesOf(path, this.#work)
    if (node.size > maxBytes) return { ...file, skipped: 'huge' }
    if (node.type === 'raw') return { ...file, bytes: Buffer.from(node.data.buffer, node.data.byteOffset, node.size) }
    let blocks = 0
    const get = (block: CID) => (++blocks > MAX_FILE_BLOCKS ? Promise.reject(new RangeError()) : this.#get(block))
    try {
      const chunks: Uint8Array[] = []
      for await (const chunk of readFile(cid, { get, signal: this.#work.signal })) {
        const isFirst = chunks.push(chunk) === 1
        if (isFirst && path === '' && node.size > (kindOf(Buffer.from(chunk)) ? maxDocumentBytes : maxFileBytes))
          return { ...file, skipped: 'huge' }
      }
      return { ...file, bytes: Buffer.concat(chunks) }
    } catch (error) {
      return { ...file, skipped: this.#skipOf(error) }
    }
  }

  async #node(cid: CID): Promise<UnixFsNode | 'unavailable' | 'malformed'> {
    try {
      return decodeNode(cid, await this.#get(cid))
    } catch (error) {
      return this.#skipOf(error)
    }
  }

  #skipOf(error: unknown): 'unavailable' | 'malformed' {
    this.#work.signal.throwIfAborted()
    return error instanceof Unavailable ? 'unavailable' : 'malformed'
  }

  async #get(cid: CID): Promise<Uint8Array> {
    try {
      const bytes =
        (await this.#content.stored(cid).catch(() => undefined)) ?? (await this.#fetch?.(cid, this.#work.signal))
      if (bytes !== undefined) return bytes
    } catch {
      this.#fetch = undefined
    }
    this.isPartial = true
    throw new Unavailable()
  }
}

function isUsable(name: string): boolean {
  try {
    return checkName(name) === name
  } catch {
    return false
  }
}
