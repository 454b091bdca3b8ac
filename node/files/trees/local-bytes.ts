import { createHash } from 'node:crypto'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { codeOf } from '../../../protocols/shared/errors.ts'
import {
  kuboLayout,
  openSteadily,
  readContent,
  shareEventLoop,
  USUAL_LAYOUT,
  type Found,
  type Layout,
  type LocalTree,
  type TreeEntry,
} from '../content/index.ts'
import type { TreeContext } from './listing.ts'
import type { Known } from './records.ts'
import { Stamper } from './stamper.ts'

const SHA2_256 = 0x12

type Chunks = AsyncIterable<Uint8Array>

/** Tells whether the files of a local tree have the bytes of stored ones. It reads a file only if no record says so. */
export class LocalBytes {
  readonly #context: TreeContext
  readonly #tree: LocalTree
  readonly #follows: boolean
  readonly #stamper = new Stamper()
  readonly #yieldTurn = shareEventLoop()
  /** The stamps of the files that were read. */
  readonly #stamps = new WeakMap<Found, string>()
  #bytes = 0

  constructor(context: TreeContext, tree: LocalTree, follows: boolean) {
    this.#context = context
    this.#tree = tree
    this.#follows = follows
  }

  /** @returns the answer if it needs no reading */
  isSurely(found: Found, entry: TreeEntry | undefined, known: Known | undefined): boolean | undefined {
    if (entry?.type !== found.type || entry.size !== found.size || entry.link !== found.link) return false
    if (found.type !== 'file' || found.size === 0) return true
    return known?.stamp === found.stamp && known.cid === entry.cid ? true : undefined
  }

  /** @returns the stamp under which a file may be recorded, after it was found to have some bytes */
  stampOf(found: Found): string {
    return this.#stamps.get(found) ?? found.stamp
  }

  /**
   * Reads the file. A stored file may have been cut into blocks in any way. So if the likeliest way gives another CID, the bytes
   * themselves are compared.
   *
   * @param stored - the path at which the node has the entry
   */
  async has(below: string, found: Found, entry: TreeEntry, stored = entry.cid!): Promise<boolean> {
    const cid = CID.parse(entry.cid!)
    const isOneBlock = cid.code === raw.code && cid.multihash.code === SHA2_256
    if ((await this.cidOf(below, found, entry)) === entry.cid) return true
    if (isOneBlock) return false
    const theirs = this.#context.client.bytes(readContent, { path: stored })
    return (await this.#read(below, found, (ours) => areEqual(ours, theirs)).catch(ifNotFound)) ?? false
  }

  /** @returns the CID that the file would have if it were stored like another, or undefined if it has changed meanwhile */
  cidOf(below: string, found: Found, like: TreeEntry): Promise<string | undefined> {
    return this.#read(below, found, async (content) => {
      if (CID.parse(like.cid!).code === raw.code) {
        const hash = createHash('sha256')
        for await (const chunk of content) hash.update(chunk)
        return String(CID.createV1(raw.code, Digest.create(SHA2_256, hash.digest())))
      }
      const { addEntries } = await import('../content/index.ts')
      const [{ mode, mtime }, { signal }] = [like, this.#context]
      const entry = { path: 'file', content, ...(mode !== undefined && { mode }), ...(mtime && { mtime }) }
      const target = { store: { put: async <Cid>(cid: Cid) => cid }, signal }
      const entries = (async function* () {
        yield entry
      })()
      let cid: string | undefined
      for await (const row of addEntries(entries, { wrapWithDirectory: false, layout: layoutOf(like) }, target))
        cid = row.cid
      return cid
    })
  }

  async #read<T>(below: string, found: Found, use: (content: Chunks) => Promise<T>): Promise<T | undefined> {
    await this.#yieldTurn()
    this.#context.signal.throwIfAborted()
    this.#stamper.begin()
    const options = { path: this.#tree.shown(below), follows: this.#follows || below === '', warn() {} }
    const file = openSteadily(this.#tree.at(below), options)
    if (file === undefined) return undefined
    try {
      this.#stamps.set(found, this.#stamper.stampOf(file.stats))
      return file.size === found.size ? await use(this.#counted(file.content)) : undefined
    } catch (error) {
      if (codeOf(error) !== 'E_FILE_CHANGED') throw error
      return undefined
    } finally {
      await file.close()
    }
  }

  async *#counted(chunks: Chunks): Chunks {
    for await (const chunk of chunks) {
      this.#bytes += chunk.length
      this.#context.report({ step: 'compare', done: this.#bytes })
      yield chunk
    }
  }
}

function ifNotFound(error: unknown): undefined {
  if (!/^E_(CONTENT_NOT_FOUND|FORBIDDEN)$/.test(codeOf(error))) throw error
}

/** @returns the layout that `add` has most likely used for a file */
function layoutOf({ cid, mode, mtime, size }: TreeEntry): Layout {
  const options = { preserveMode: mode !== undefined, preserveMtime: mtime !== undefined }
  const kubo = kuboLayout({ cidVersion: CID.parse(cid!).version, ...options })!
  const isUsual = kubo.hasRawLeaves && size > USUAL_LAYOUT.leafBytes
  return isUsual ? USUAL_LAYOUT : kubo
}

async function areEqual(ours: Chunks, theirs: Chunks): Promise<boolean> {
  const other = theirs[Symbol.asyncIterator]()
  let rest: Uint8Array = new Uint8Array()
  try {
    for await (let chunk of ours)
      while (chunk.length > 0) {
        if (rest.length === 0) rest = (await other.next()).value ?? rest
        const count = Math.min(chunk.length, rest.length)
        if (count === 0 || Buffer.compare(chunk.subarray(0, count), rest.subarray(0, count)) !== 0) return false
        ;[chunk, rest] = [chunk.subarray(count), rest.subarray(count)]
      }
    return rest.length === 0 && (await other.next()).done === true
  } finally {
    await other.return?.()
  }
}
