import { CID } from 'multiformats/cid'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import type { OwnLease } from './leases.ts'
import { isLeaf, linksOf } from './links.ts'
import { asV1 } from './records.ts'
import type { PinStore } from './types.ts'

/** Error codes that mean that a block has no links to follow here. A disk failure is not among them. */
const NO_LINKS = /^E_(BLOCK_CORRUPT|CONTENT_|CODEC_|DAG_|HASH_)/

/** Roots that are about to be pinned. Their stored blocks are not garbage, although no pin counts them yet. */
export class ExpectedRoots {
  readonly #roots = new Set<string>()
  /** The roots that were added to the list while sweeps were running, which may have read the list already. */
  readonly #late = new Set<string>()
  #sweeps = 0
  #version = 0
  /** Each lists further roots, of which there are too many to keep in memory. */
  readonly lists: (() => AsyncIterable<string>)[] = []

  async *listed(): AsyncGenerator<string> {
    for (const list of this.lists) yield* list()
  }

  /** Changes whenever a root is added. */
  get version(): number {
    return this.#version
  }

  add(root: string): void {
    if (this.#roots.has(root)) return
    this.#roots.add(root)
    this.#version++
  }

  addListed(root: string): void {
    if (this.#sweeps === 0) return
    this.#late.add(root)
    this.#version++
  }

  /** @returns the function to call when the sweep has ended */
  beginSweep(): () => void {
    this.#sweeps++
    return () => void (--this.#sweeps === 0 && this.#late.clear())
  }

  delete(root: CID): void {
    this.#roots.delete(root.toString())
  }

  /** @returns the roots that are not in the set, after adding them to it */
  unseen(seen: Set<string>): string[] {
    const unseen = [...this.#roots, ...this.#late].filter((root) => !seen.has(root))
    for (const root of unseen) seen.add(root)
    return unseen
  }
}

export interface SweepLeasesInit {
  expected: ExpectedRoots
  store: Pick<PinStore, 'has' | 'get' | 'isUnreadable'>
  /** A pin holds what lies below its blocks, so an unreadable one of them need not stop a sweep. */
  isPinned?: (cid: CID) => Promise<boolean>
  lease: OwnLease
  signal: AbortSignal
}

/** Leases the stored blocks of all expected roots for the duration of one sweep. */
export class SweepLeases {
  readonly #init: SweepLeasesInit
  readonly #seen = new Set<string>()
  #version = -1

  constructor(init: SweepLeasesInit) {
    this.#init = init
  }

  /** Whether every expected root has been leased. */
  get isCurrent(): boolean {
    return this.#version === this.#init.expected.version
  }

  async update(): Promise<void> {
    const { expected, lease } = this.#init
    // A listed root may become an expected one and leave the list, so the expected roots are read afterwards.
    for await (const root of this.#version === -1 ? expected.listed() : []) {
      if (lease.isOfAll()) break
      await this.#lease(asV1(CID.parse(root)))
    }
    while (!this.isCurrent) {
      const { version } = expected
      for (const root of expected.unseen(this.#seen)) await this.#lease(asV1(CID.parse(root)))
      this.#version = version
    }
  }

  async #lease(root: CID): Promise<void> {
    const { lease } = this.#init
    for await (const cid of storedBlocks(root, this.#init)) {
      // Memory is bounded for every DAG.
      if (lease.isOfAll()) return
      await lease.add(cid)
    }
  }
}

/** Yields each block below a root that is in the store once for each codec, parents before their children. */
export async function* storedBlocks(
  root: CID,
  { store, isPinned, signal }: Pick<SweepLeasesInit, 'store' | 'isPinned' | 'signal'>,
): AsyncGenerator<CID> {
  const seen = new Set<string>()
  const waiting = [root]
  for (let cid = waiting.pop(); cid !== undefined; cid = waiting.pop()) {
    signal.throwIfAborted()
    // A link with the raw codec says nothing about what lies below the same block under another codec.
    const name = keyOf(asV1(cid).bytes)
    if (seen.has(name) || !((await store.has(cid)) || store.isUnreadable?.(cid))) continue
    seen.add(name)
    yield cid
    if (isLeaf(cid) || (store.isUnreadable?.(cid) && (await isPinned?.(cid)))) continue
    waiting.push(...(await storedLinks(cid, store)))
  }
}

async function storedLinks(cid: CID, store: SweepLeasesInit['store']): Promise<CID[]> {
  try {
    return linksOf(cid, await readUpTo(store.get(cid)))
  } catch (error) {
    if (NO_LINKS.test(codeOf(error))) return []
    throw error
  }
}
