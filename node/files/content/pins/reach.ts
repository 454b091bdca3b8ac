// Reads what pins hold from the rows of the index alone. No block is read, so a lost one hides nothing below it.
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { PAGE_ROWS } from './constants.ts'
import { beginAfter } from './pages.ts'
import * as rows from './records.ts'
import type { PinRecord, Reference } from './records.ts'

const PAGES_PER_TURN = 8

export type Block = Pick<Reference, 'hash' | 'codec'> & { bytes?: number }

export const cidOfBlock = (block: Block): CID => rows.cidOf(Uint8Array.from(rows.multihashOf(block)), block.codec)

export async function recordOf(sublevel: Sublevel, root: Uint8Array): Promise<PinRecord | undefined> {
  const bytes = await sublevel.get(rows.pinKey(root))
  return bytes && rows.decodePin(bytes)
}

/** Returns a page of the blocks for which a pin has rows of its own, in the order of their multihashes. */
async function membersPage(sublevel: Sublevel, root: CID, after: Uint8Array | undefined, limit: number) {
  const all = rows.membersOf(root.bytes)
  const range = after === undefined ? all : beginAfter(all, rows.memberKey(root.bytes, after))
  const blocks: Block[] = []
  // In mode direct no codec is noted: the one block is the root.
  for await (const [key, codecs] of sublevel.entries({ ...range, limit }))
    blocks.push({ hash: keyOf(rows.keyEnd(key, root.bytes)), codec: rows.decodeVarints(codecs)[0] ?? root.code })
  return blocks
}

/**
 * Yields each block of a pin once, in pages. A fold may run meanwhile: it moves references only from the rows that are
 * read first to those that are read later.
 *
 * @param earlier - the blocks and parts of other pins, which are left out; those of this pin are added
 */
export async function* blocksOfPin(
  sublevel: Sublevel,
  root: CID,
  signal?: AbortSignal,
  earlier?: { seen: Set<string>; opened: Set<string> },
): AsyncGenerator<Block[]> {
  const { seen, opened } = earlier ?? { seen: new Set<string>(), opened: new Set<string>() }
  const isShared = async (): Promise<boolean> => (await recordOf(sublevel, root.bytes))?.isShared === true
  const mayRepeat = await isShared()
  for (let after: Uint8Array | undefined; ;) {
    signal?.throwIfAborted()
    const page = await membersPage(sublevel, root, after, PAGE_ROWS)
    const unseen = mayRepeat || earlier ? page.filter(({ hash }) => seen.size < seen.add(hash).size) : page
    if (unseen.length > 0) yield unseen
    if (page.length < PAGE_ROWS) break
    after = rows.multihashOf(page.at(-1)!)
  }
  if (!mayRepeat && !(await isShared())) return
  const waiting = await referencesOfPin(sublevel, root.bytes)
  for (let pages = 0; waiting.length > 0;) {
    signal?.throwIfAborted()
    const [page, parts] = [[] as Block[], [] as Uint8Array[]]
    for (const reference of waiting.splice(-PAGE_ROWS)) {
      const { hash, codec, isPart } = reference
      if (seen.size < seen.add(hash).size) page.push(reference)
      if (isPart && opened.size < opened.add(`${codec} ${hash}`).size) parts.push(rows.cidBytesOf(reference))
    }
    for (const row of await Promise.all(parts.map((part) => sublevel.get(rows.partKey(part)))))
      rows.decodeReferences(row, waiting)
    if (page.length > 0) yield page
    if (waiting.length > 0 && ++pages % PAGES_PER_TURN === 0) await nextTurn()
  }
}

async function referencesOfPin(sublevel: Sublevel, root: Uint8Array): Promise<Reference[]> {
  const references: Reference[] = []
  for await (const [, row] of sublevel.entries(rows.referencesOf(root))) rows.decodeReferences(row, references)
  return references
}

export async function sizeOf(sublevel: Sublevel, block: Block): Promise<number> {
  const counted = await sublevel.get(rows.countKey(rows.multihashOf(block)))
  return counted === undefined ? 0 : rows.decodeCount(counted).bytes
}

/** Returns the first blocks of a pin after a multihash, in the order of the multihashes. */
export async function blocksAfter(sublevel: Sublevel, root: CID, after: Uint8Array | undefined, limit: number) {
  if ((await recordOf(sublevel, root.bytes))?.isShared !== true) return membersPage(sublevel, root, after, limit)
  const from = after === undefined ? '' : keyOf(after)
  let first: Block[] = []
  for await (const page of blocksOfPin(sublevel, root)) {
    const last = first[limit - 1]?.hash
    const earlier = page.filter(({ hash }) => hash > from && (last === undefined || hash < last))
    if (earlier.length > 0) first = [...first, ...earlier].sort((a, b) => (a.hash < b.hash ? -1 : 1)).slice(0, limit)
  }
  return first
}

/** Works out in memory what the end of some pins would do to the counts. It costs as much as they alone hold. */
export class Release {
  readonly #sublevel: Sublevel
  readonly #remembersAll: boolean
  /** The references that would end, by the key of their count. */
  readonly #ended = new Map<string, number>()
  /** The bytes that would be left to gc. */
  freedBytes = 0

  /** @param options.remembersAll - `endedAt` needs it; otherwise a block with one reference takes no memory */
  constructor(sublevel: Sublevel, { remembersAll = false } = {}) {
    this.#remembersAll = remembersAll
    this.#sublevel = sublevel
  }

  /** How many references to a block would end. */
  endedAt(multihash: Uint8Array): number {
    return this.#ended.get(keyOf(rows.countKey(multihash))) ?? 0
  }

  async addMembers(root: CID, signal: AbortSignal): Promise<void> {
    for (let after: Uint8Array | undefined; ; signal.throwIfAborted()) {
      const page = await membersPage(this.#sublevel, root, after, PAGE_ROWS)
      await Promise.all(page.map((block) => this.#endBlock(block)))
      if (page.length < PAGE_ROWS) return
      after = rows.multihashOf(page.at(-1)!)
    }
  }

  async addReferences(root: CID, signal: AbortSignal): Promise<void> {
    const waiting = await referencesOfPin(this.#sublevel, root.bytes)
    const end = async (reference: Reference): Promise<void> => {
      if (reference.isPart) {
        const part = rows.cidBytesOf(reference)
        if ((await this.#end(rows.partCountKey(part))) === undefined) return
        rows.decodeReferences(await this.#sublevel.get(rows.partKey(part)), waiting)
      }
      await this.#endBlock(reference)
    }
    for (; waiting.length > 0; signal.throwIfAborted()) await Promise.all(waiting.splice(-PAGE_ROWS).map(end))
  }

  async #endBlock(block: Block): Promise<void> {
    const bytes = await this.#end(rows.countKey(rows.multihashOf(block)))
    this.freedBytes += bytes ?? 0
  }

  /** @returns the size of the block, if this is the last reference */
  async #end(key: Uint8Array): Promise<number | undefined> {
    const row = await this.#sublevel.get(key)
    if (row === undefined) return undefined
    const { pins, bytes } = rows.decodeCount(row)
    const ended = (this.#ended.get(keyOf(key)) ?? 0) + 1
    if (pins > 1 || this.#remembersAll) this.#ended.set(keyOf(key), ended)
    return ended === pins ? bytes : undefined
  }
}
