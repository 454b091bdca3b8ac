import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { createHash } from 'node:crypto'
import { countBuffers } from '../../../base/host/heap.ts'
import { mendWideNumbers } from '../../../files/content/index.ts'
import { corrupt, type Header } from './formats/header.ts'
import { readHeader } from './formats/parse.ts'
import type { ModelFile } from './types.ts'

const LEAF_BYTES = 1_048_576
const MAX_LINKS = 1024
/** Blocks that are written at once, so that they share an fsync. */
const MAX_WRITES = 8

/** A file or a directory, or a part of a file. */
export interface Stored {
  cid: CID
  /** The bytes of the file that lie below this block. */
  size: number
  /** The size of all blocks below and including this one. */
  dagSize: number
}

/** Builds UnixFS files whose blocks begin where tensors do, so that versions share the tensors that did not change. */
export class Importer {
  readonly #put: (cid: CID, bytes: Uint8Array) => Promise<void>
  readonly #signal: AbortSignal
  readonly #writes: Promise<void>[] = []
  /** Buffers are reused. With a new one for each leaf, memory would grow until the next full collection. */
  readonly #buffers: Uint8Array[] = []

  constructor(put: (cid: CID, bytes: Uint8Array) => Promise<void>, signal: AbortSignal) {
    this.#put = put
    this.#signal = signal
  }

  /** @throws {CodedError} E_MODEL_CORRUPT, E_MODEL_UNSAFE, E_QUOTA */
  async file({
    path,
    size,
    content,
    sha256: expected,
  }: ModelFile): Promise<Stored & { sha256: string; header: Header }> {
    const chunks = (async function* () {
      yield* content
    })()
    try {
      const { header, head } = await readHeader(path, size, chunks)
      const hash = createHash('sha256')
      async function* all(): AsyncIterable<Uint8Array> {
        let length = head.length
        hash.update(head)
        yield head
        for await (const chunk of chunks) {
          if ((length += chunk.length) > size) break
          hash.update(chunk)
          countBuffers(chunk.length)
          yield chunk
        }
        if (length !== size) throw corrupt(path, `it does not have the expected size of ${size} bytes`)
      }
      const leaves = await this.#leaves(all(), header.cuts)
      const digest = hash.digest('hex')
      if (expected !== undefined && digest !== expected)
        throw corrupt(path, `its SHA-256 is ${digest} and not ${expected}`)
      return { ...(await this.#tree(leaves)), sha256: digest, header }
    } finally {
      await chunks.return()
    }
  }

  /** Builds the directories of these paths. @returns the root */
  async directory(files: readonly (readonly [path: string, file: Stored])[]): Promise<Stored> {
    const Links: dagPb.PBLink[] = []
    for (const [Name, entries] of Map.groupBy(files, ([path]) => path.split('/', 1)[0]!)) {
      const isFile = entries.some(([path]) => path === Name)
      if (isFile && entries.length > 1) throw corrupt(Name, 'the model has two files of this name')
      const below = entries.map(([path, file]) => [path.slice(Name.length + 1), file] as const)
      const { cid, dagSize } = isFile ? entries[0]![1] : await this.directory(below)
      Links.push({ Name, Hash: cid, Tsize: dagSize })
    }
    return this.#node(new UnixFS({ type: 'directory' }), Links, 0)
  }

  /** Resolves when every block is on disk. */
  async flush(): Promise<void> {
    const failure = (await Promise.allSettled(this.#writes.splice(0))).find(({ status }) => status === 'rejected')
    if (failure?.status === 'rejected') throw failure.reason
  }

  async #leaves(chunks: AsyncIterable<Uint8Array>, cuts: readonly number[]): Promise<Stored[]> {
    const leaves: Stored[] = []
    let buffer = this.#buffer()
    let [start, filled, nextCut] = [0, 0, 0]
    const emit = async (): Promise<void> => {
      const cid = await this.#store(raw.code, buffer.subarray(0, filled), buffer)
      leaves.push({ cid, size: filled, dagSize: filled })
      ;[buffer, start, filled] = [this.#buffer(), start + filled, 0]
    }
    for await (let chunk of chunks)
      while (chunk.length > 0) {
        while ((cuts[nextCut] ?? Infinity) <= start) nextCut++
        const length = Math.min(LEAF_BYTES, (cuts[nextCut] ?? Infinity) - start)
        const piece = chunk.subarray(0, length - filled)
        buffer.set(piece, filled)
        filled += piece.length
        chunk = chunk.subarray(piece.length)
        if (filled === length) await emit()
      }
    if (filled > 0 || leaves.length === 0) await emit()
    this.#buffers.push(buffer)
    return leaves
  }

  #buffer(): Uint8Array {
    return this.#buffers.pop() ?? new Uint8Array(LEAF_BYTES)
  }

  async #tree(parts: Stored[]): Promise<Stored> {
    if (parts.length === 1) return parts[0]!
    const parents: Stored[] = []
    for (let at = 0; at < parts.length; at += MAX_LINKS) {
      const children = parts.slice(at, at + MAX_LINKS)
      const file = new UnixFS({ type: 'file', blockSizes: children.map(({ size }) => BigInt(size)) })
      const links = children.map(({ cid, dagSize }) => ({ Name: '', Hash: cid, Tsize: dagSize }))
      parents.push(await this.#node(file, links, Number(file.fileSize())))
    }
    return this.#tree(parents)
  }

  async #node(data: UnixFS, Links: dagPb.PBLink[], size: number): Promise<Stored> {
    mendWideNumbers()
    const bytes = dagPb.encode(dagPb.prepare({ Data: data.marshal(), Links }))
    const dagSize = Links.reduce((sum, { Tsize = 0 }) => sum + Tsize, bytes.length)
    return { cid: await this.#store(dagPb.code, bytes), size, dagSize }
  }

  /** @param buffer - is free again when the block has been written */
  async #store(codec: number, bytes: Uint8Array, buffer?: Uint8Array): Promise<CID> {
    this.#signal.throwIfAborted()
    const cid = CID.createV1(codec, await sha256.digest(bytes))
    const write = this.#put(cid, bytes).then(() => void (buffer && this.#buffers.push(buffer)))
    // The error is thrown when the write's turn comes to be awaited.
    write.catch(() => undefined)
    if (this.#writes.push(write) > MAX_WRITES) await this.#writes.shift()
    return cid
  }
}
