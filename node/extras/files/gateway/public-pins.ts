import type { CID } from 'multiformats/cid'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { changesMarks, publicRoots, type PublicRoot } from '../../../files/pins/index.ts'
import { PublicIndex } from './public-index.ts'
import type { Published } from './published.ts'
import type { Announcement } from './routes.ts'

/** Keeps the index of public blocks in step with the agreed state. The index is empty until `start` is called. */
export class PublicPins implements Published {
  readonly #node: NodeContext
  readonly #counted: PublicIndex
  #phase: 'new' | 'following' | 'stopped' = 'new'
  #isStale = false
  #changesAtMs = Infinity
  /** A pin that a wrong clock has hidden is public again once the clock is set back. */
  #countedAtMs = 0
  #unsubscribe: (() => void) | undefined
  #announcementOf: ((cid: string) => Announcement) | undefined

  constructor(node: NodeContext) {
    this.#node = node
    this.#counted = new PublicIndex(() => node.content.fetching({ isReadOnly: true }))
  }

  /** It may be called more than once. */
  start(): this {
    const cell = this.#node.cellState
    if (this.#phase !== 'new' || cell === undefined) return this
    this.#phase = 'following'
    const invalidate = (): void => {
      if (!this.#isStale) setTimeout(this.index, 100).unref()
      this.#isStale = true
    }
    this.#unsubscribe = cell.subscribe((keys) => changesMarks(cell.tree, keys) && invalidate(), invalidate)
    invalidate()
    return this
  }

  async stop(): Promise<void> {
    this.#phase = 'stopped'
    this.#unsubscribe?.()
    await this.#counted.stop()
  }

  /** The index is brought up to date before each use, so no request sees a pin that has stopped being public. */
  readonly index = (): PublicIndex => {
    const now = this.#node.clock.latest()
    if (this.#phase === 'following' && (this.#isStale || now >= this.#changesAtMs || now < this.#countedAtMs)) {
      this.#countedAtMs = now
      const roots = [...publicRoots(this.#node.cellState!.tree, now)]
      this.#changesAtMs = roots.reduce((first, root) => Math.min(first, root.changesAtMs ?? Infinity), Infinity)
      this.#counted.update(roots)
    }
    this.#isStale = false
    return this.#counted
  }

  async read(cid: CID, signal: AbortSignal): Promise<Uint8Array | undefined> {
    if (!this.index().has(cid)) return undefined
    const { content } = this.#node
    const bytes = (await content.stored(cid, 'checksum')) ?? (await content.fetching()(cid, signal))
    this.index().noteRead(cid, bytes)
    return bytes
  }

  reportWith(announcementOf: (cid: string) => Announcement): void {
    this.#announcementOf = announcementOf
  }

  async *rows(urlOf: (cid: string) => string) {
    for (const { root, blocks, problem = limitOf(root) } of this.index().list()) {
      const announcement = this.#announcementOf?.(root.cid)
      const { cid, name } = root
      yield { cid, name, url: urlOf(cid), blocks, problem, ...(announcement && { announcement }) }
    }
  }
}

function limitOf({ withheld }: PublicRoot): string | null {
  if (withheld === null) return 'only blocks from outside are public, and none are confirmed yet'
  return withheld.length === 0 ? null : `not from outside, and so not public: ${withheld.join(', ')}`
}
