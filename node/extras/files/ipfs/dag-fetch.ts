import { createDecoder } from '@ipld/car/decoder'
import { CID } from 'multiformats/cid'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import {
  carReader,
  checkWalkable,
  isInline,
  isLeaf,
  linksOf,
  matches,
  MAX_BLOCK_BYTES,
  requireCheckable,
} from '../../../files/content/index.ts'
import { CAR_TYPE } from '../../../base/http/route.ts'
import { REQUESTS_AT_ONCE, StatusError, type Source } from './source.ts'
import type { Sources } from './sources.ts'

const MAX_BLOCKS = 1_000_000
const WRITES_AT_ONCE = 32
/** So many leaves of an archive are hashed while the next block is read. */
const CHECKS_AT_ONCE = 4
/** A source is left alone until the next attempt after so many failures in a row. */
const MAX_FAILURES = 32
const MAX_MISSES = 256
const RAW_TYPE = 'application/vnd.ipld.raw'

/** The blocks that have come from outside. */
export interface OutsideBlocks {
  /** @returns undefined also for a block that the node has from elsewhere */
  get(cid: CID): Promise<Uint8Array | undefined>
  /** It may free the bytes once they are stored. */
  put(cid: CID, bytes: Uint8Array): Promise<void>
}

export interface SourceTally {
  source: string
  blocks: number
  bytes: number
  error: string | null
}

export interface DagFetchInit {
  root: CID
  /** Only the root is fetched. */
  isDirect: boolean
  maxBytes: number
  sources: Pick<Sources, 'of' | 'stallMs'>
  /** The CID for which routers are asked; the default is the root. */
  provided?: CID
  blocks: OutsideBlocks
  signal: AbortSignal
}

/** The source has lied or stalled, and is not asked again in this attempt. */
class SourceFault extends Error {}

/**
 * One attempt to fetch a DAG. A block is stored only if it matches its hash and an accepted block links to it. Every such
 * link is asked for outside, even if the node holds the block: a source must not learn what the mesh holds.
 */
export class DagFetch {
  readonly #init: DagFetchInit
  readonly #failed = new AbortController()
  readonly #signal: AbortSignal
  readonly #tallies = new Map<string, SourceTally>()
  readonly #wanted = new Map<string, CID>()
  readonly #linked = new Set<string>()
  readonly #writes = new Set<Promise<void>>()
  #bytes = 0

  constructor(init: DagFetchInit) {
    this.#init = init
    this.#signal = anySignal([init.signal, this.#failed.signal])
  }

  get tallies(): SourceTally[] {
    return [...this.#tallies.values()]
  }

  /**
   * @returns the blocks that no source has supplied
   * @throws {CodedError} E_DAG_TOO_LARGE, E_CONTENT_MALFORMED, E_CODEC_UNSUPPORTED, E_HASH_UNSUPPORTED, and as the store
   */
  async run(): Promise<CID[]> {
    const { root, isDirect, sources, blocks, provided = root } = this.#init
    try {
      if (!isDirect) checkWalkable(root)
      this.#want(root.toV1())
      // This resumes an earlier attempt. The iterator also visits the links that are added meanwhile.
      for (const cid of this.#wanted.values()) {
        this.#signal.throwIfAborted()
        const bytes = await blocks.get(cid)
        if (bytes !== undefined) this.#accept(cid, bytes)
      }
      if (this.#wanted.size === 0) return []
      const onFailure = (source: string, error: string): void => void (this.#tallyOf(source).error = error)
      for await (const source of sources.of(provided, onFailure, this.#signal)) {
        await this.#ask(source)
        if (this.#wanted.size === 0) break
      }
    } finally {
      await Promise.all(this.#writes)
    }
    this.#signal.throwIfAborted()
    return [...this.#wanted.values()]
  }

  async #ask(source: Source): Promise<void> {
    const { root, isDirect, sources } = this.#init
    const tally = this.#tallyOf(source.name)
    const givenUp = new AbortController()
    const signal = anySignal([this.#signal, givenUp.signal])
    const stall = (): void => givenUp.abort(new SourceFault(`it sent no block for ${sources.stallMs / 1000} s`))
    const timer = setTimeout(stall, sources.stallMs)
    const take = async (cid: CID, bytes: Uint8Array): Promise<void> => {
      if (!(await matches(cid, bytes))) throw new SourceFault(`it sent bytes that do not match the hash of ${cid}`)
      const { length } = bytes
      await this.#store(cid, bytes)
      tally.blocks += 1
      tally.bytes += length
      timer.refresh()
    }
    const fail = (error: unknown): void => {
      if (error instanceof SourceFault) givenUp.abort(error)
      tally.error = messageOf(givenUp.signal.reason ?? error)
    }
    tally.error = null
    try {
      if (!isDirect && this.#wanted.has(keyOf(root.toV1().bytes)))
        await this.#readArchive(source, { take, fail }, signal).catch(fail)
      await this.#readSingly(source, { take, fail }, signal)
    } finally {
      clearTimeout(timer)
    }
    this.#signal.throwIfAborted()
    if (this.#wanted.size === 0) tally.error = null
  }

  async #readArchive(source: Source, { take, fail }: Taker, signal: AbortSignal): Promise<void> {
    const path = `/ipfs/${this.#init.root}?format=car&dag-scope=all`
    const response = await source.open(path, `${CAR_TYPE}; version=1; order=dfs; dups=n`, signal)
    const leaves = new Map<string, Promise<unknown>>()
    try {
      for await (const block of createDecoder(carReader(response)).blocks()) {
        signal.throwIfAborted()
        const cid = block.cid.toV1()
        const key = keyOf(cid.bytes)
        if (!isInline(cid) && !this.#linked.has(key))
          throw new Error(`its archive has the block ${cid}, to which nothing links`)
        if (this.#wanted.has(key) && !leaves.has(key)) {
          const taken = take(cid, block.bytes)
          if (isLeaf(cid))
            leaves.set(
              key,
              taken.catch(fail).then(() => leaves.delete(key)),
            )
          else await taken
        }
        // The source may keep its answer open after the last block.
        while (leaves.size >= Math.min(CHECKS_AT_ONCE, this.#wanted.size || 1)) await Promise.race(leaves.values())
        if (this.#wanted.size === 0) return
      }
    } finally {
      response.destroy()
      await Promise.all(leaves.values())
    }
  }

  async #readSingly(source: Source, { take, fail }: Taker, signal: AbortSignal): Promise<void> {
    const asked = new Set<string>()
    const running = new Set<Promise<void>>()
    const inARow = { failures: 0, misses: 0 }
    const ask = async (cid: CID): Promise<void> => {
      try {
        await take(cid, await source.read(`/ipfs/${cid}?format=raw`, RAW_TYPE, MAX_BLOCK_BYTES, signal))
        inARow.failures = inARow.misses = 0
      } catch (error) {
        const isMiss = error instanceof StatusError && error.status === 404
        inARow[isMiss ? 'misses' : 'failures'] += 1
        fail(isMiss ? new Error(`it does not have ${cid}`) : error)
      }
    }
    let queue = this.#wanted.entries()
    while (!signal.aborted && inARow.failures < MAX_FAILURES && inARow.misses < MAX_MISSES) {
      const [key, cid] = queue.next().value ?? []
      if (key !== undefined && cid !== undefined) {
        if (asked.has(key)) continue
        asked.add(key)
        const request: Promise<void> = ask(cid).then(() => void running.delete(request))
        if (running.add(request).size >= REQUESTS_AT_ONCE) await Promise.race(running)
      } else if (running.size > 0) {
        // An answer may bring further links.
        await Promise.race(running)
        queue = this.#wanted.entries()
      } else break
    }
    await Promise.all(running)
  }

  /** A failure here is not the source's, and ends the whole attempt. */
  async #store(cid: CID, bytes: Uint8Array): Promise<void> {
    try {
      this.#accept(cid, bytes)
    } catch (error) {
      this.#failed.abort(error)
      throw error
    }
    const write: Promise<void> = this.#init.blocks
      .put(cid, bytes)
      .catch((error: unknown) => this.#failed.abort(error))
      .finally(() => this.#writes.delete(write))
    if (this.#writes.add(write).size >= WRITES_AT_ONCE) await Promise.race(this.#writes)
  }

  #accept(cid: CID, bytes: Uint8Array): void {
    const { isDirect, maxBytes } = this.#init
    this.#bytes += bytes.length
    if (this.#bytes > maxBytes)
      throw new CodedError('E_DAG_TOO_LARGE', `the content has more than ${maxBytes} bytes; allow more with --max-size`)
    // A link is a view of its block, and would keep all of it in memory.
    for (const link of isDirect ? [] : linksOf(cid, bytes)) this.#want(CID.decode(Uint8Array.from(link.bytes)))
    this.#wanted.delete(keyOf(cid.bytes))
  }

  #want(cid: CID): void {
    const key = keyOf(cid.bytes)
    if (this.#linked.has(key)) return
    requireCheckable(cid)
    if (this.#linked.add(key).size > MAX_BLOCKS)
      throw new CodedError('E_DAG_TOO_LARGE', `the content has more than ${MAX_BLOCKS} blocks`)
    this.#wanted.set(key, cid)
  }

  #tallyOf(source: string): SourceTally {
    return this.#tallies.getOrInsert(source, { source, blocks: 0, bytes: 0, error: null })
  }
}

interface Taker {
  take(cid: CID, bytes: Uint8Array): Promise<void>
  fail(error: unknown): void
}
