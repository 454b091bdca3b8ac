import type { PeerId } from '@libp2p/interface'
import { parseCheckpoint, TILE_WIDTH } from '../../../consensus/tlog/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { callNode, type CallingNode } from '../../mesh/calls/index.ts'
import { readEntries, readHead } from './peer-routes.ts'
import { countBefore, summaryOfBytes, type JournalStore } from './store.ts'

/** The part of a journal that history queries need. */
export type ReadableJournal = Pick<
  JournalStore,
  'size' | 'first' | 'firstTime' | 'indexAt' | 'read' | 'bundle' | 'summaries'
>

/** The node that owns the journal. */
interface Writer {
  head(): Promise<{ checkpoint: string }>
  entries(range: { from: number; count: number }): Promise<{ entries: readonly Uint8Array[] }>
}

/** @throws {CodedError} the errors of `callNode`; later reads of the journal throw them too */
export function openRemote(node: CallingNode, peer: PeerId, signal: AbortSignal): Promise<RemoteJournal> {
  return RemoteJournal.open({
    head: () => callNode(node, peer, readHead, {}, { signal }),
    entries: (range) => callNode(node, peer, readEntries, range, { signal }),
  })
}

/** A journal without a local copy. Entries are fetched from its node, and its size is fixed when it is opened. */
export class RemoteJournal implements ReadableJournal {
  readonly size: number
  readonly #writer: Writer
  #first = 0
  #last: { index: number; entries: readonly Uint8Array[] } | undefined

  private constructor(writer: Writer, size: number) {
    this.#writer = writer
    this.size = size
  }

  /** @throws {CodedError} the errors of `writer` */
  static async open(writer: Writer): Promise<RemoteJournal> {
    const { checkpoint } = await writer.head()
    return new RemoteJournal(writer, parseCheckpoint(checkpoint)?.size ?? 0)
  }

  /** The index of the first retained entry, as far as the answers so far have shown it. */
  get first(): number {
    return this.#first
  }

  async firstTime(): Promise<number> {
    const [entry] = await this.read(await this.indexAt(0))
    return entry === undefined ? 0 : summaryOfBytes(entry, 0).from
  }

  async indexAt(time: number): Promise<number> {
    let [low, high] = [0, Math.floor(this.size / TILE_WIDTH)]
    while (low < high) {
      const middle = Math.floor((low + high) / 2)
      const end = (middle + 1) * TILE_WIDTH
      const [last] = await this.#ask(end - 1, 1)
      if (last === undefined) this.#first = Math.max(this.#first, end)
      if (last === undefined || summaryOfBytes(last, 0).from < time) low = middle + 1
      else high = middle
    }
    return low * TILE_WIDTH + countBefore(await this.bundle(low), time)
  }

  async read(from: number): Promise<readonly Uint8Array[]> {
    return (await this.bundle(Math.floor(from / TILE_WIDTH))).slice(from % TILE_WIDTH)
  }

  async bundle(index: number): Promise<readonly Uint8Array[]> {
    const from = index * TILE_WIDTH
    if (from >= this.size) return []
    if (this.#last?.index !== index)
      this.#last = { index, entries: await this.#ask(from, Math.min(TILE_WIDTH, this.size - from)) }
    const { entries } = this.#last
    if (entries.length === 0) this.#first = Math.max(this.#first, from + TILE_WIDTH)
    return entries
  }

  /** The sums of a long past lie with the copies. */
  // oxlint-disable-next-line require-yield
  async *summaries(): ReturnType<JournalStore['summaries']> {
    throw new CodedError(
      'E_JOURNAL_LONG',
      'this node has no copy of that journal, and the range is too large to fetch',
      {
        hint: 'ask for a shorter time, or ask a node that has a copy: a full node or a witness of its cell',
      },
    )
  }

  async #ask(from: number, count: number): Promise<readonly Uint8Array[]> {
    return (await this.#writer.entries({ from, count })).entries
  }
}
