// Stores a mode and a time in a block of UnixFS as Kubo does. The library of UnixFS leaves out the usual modes, which gives other CIDs.
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { writer } from 'protons-runtime'
import type { BlockSink, FileAttributes } from './types.ts'
import { mendWideNumbers } from './wide-numbers.ts'

/** The tags of protobuf fields: two in the data of UnixFS, and two in its time. */
const [MODE, MTIME, SECONDS, NANOSECONDS] = [0x38, 0x42, 0x08, 0x15]

/** @param data - encoded UnixFS without attributes, whose fields come last */
export function withAttributes(data: Uint8Array, { mode, mtime }: FileAttributes = {}): Uint8Array {
  mendWideNumbers()
  const fields = writer()
  if (mode) fields.uint32(MODE).uint32(mode & 0o7777)
  if (mtime !== undefined) {
    const [whole = '', fraction = ''] = mtime.split('.')
    const [seconds, part] = [BigInt(whole), Number(fraction.padEnd(9, '0').slice(0, 9))]
    const isEarly = mtime.startsWith('-') && part > 0
    fields
      .uint32(MTIME)
      .fork()
      .uint32(SECONDS)
      .int64(isEarly ? seconds - 1n : seconds)
    if (part > 0) fields.uint32(NANOSECONDS).fixed32(isEarly ? 1e9 - part : part)
    fields.ldelim()
  }
  return Buffer.concat([data, fields.finish()])
}

/** Holds back the last block of a file, which is its root, so that the root is stored only with its attributes. */
export class RootHolder implements BlockSink {
  readonly #blocks: BlockSink
  #last: [CID, Uint8Array] | undefined

  constructor(blocks: BlockSink) {
    this.#blocks = blocks
  }

  async put(cid: CID, bytes: Uint8Array): Promise<CID> {
    const before = this.#last
    this.#last = [cid, bytes]
    if (before !== undefined) await this.#blocks.put(...before)
    return cid
  }

  /** @returns the CID of the root, and by how many bytes it has grown */
  async finish(attributes: FileAttributes): Promise<{ cid: CID; addedBytes: number }> {
    const [{ version }, plain] = this.#last!
    this.#last = undefined
    const { Data, Links } = dagPb.decode(plain)
    const block = dagPb.encode({ Data: withAttributes(Data!, attributes), Links })
    const cid = CID.create(version, dagPb.code, await sha256.digest(block))
    await this.#blocks.put(cid, block)
    return { cid, addedBytes: block.length - plain.length }
  }
}
