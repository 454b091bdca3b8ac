/** Measures what this node stores only for the earlier versions of a folder. */
import { CID } from 'multiformats/cid'
import { keyOf } from '../../../../../protocols/shared/key-of.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { isLeaf, linksOf } from '../../../../files/content/index.ts'
import { folders } from './commands.ts'
import { rootsOf, standsAlone, tipsOf } from './records.ts'

const TIMEOUT_MS = 1500
/** A measurement reads every directory, so after a slow one the next waits this many times as long. */
const REST_FACTOR = 20
const QUICK_MS = 500

interface Measurement {
  /** The numbers of the roots that were measured. */
  roots: string
  bytes: number | null
  /** It is infinite while the measurement runs. */
  notBefore: number
  done: Promise<void>
}

export class HistorySizes {
  readonly #node: NodeContext
  readonly #stopped: AbortSignal
  readonly #known = new Map<string, Measurement>()

  constructor(node: NodeContext, stopped: AbortSignal) {
    this.#node = node
    this.#stopped = stopped
  }

  /** Waits briefly for a new measurement, and otherwise returns the one before it. */
  async of(id: string): Promise<number | null> {
    const { tree } = this.#node.cellState!
    for (const known of this.#known.keys()) if (folders.get(tree, known) === undefined) this.#known.delete(known)
    const tips = tipsOf(rootsOf(tree, id))
    const roots = tips.map(({ number }) => number).join()
    let last = this.#known.get(id)
    if (last === undefined || (last.roots !== roots && performance.now() >= last.notBefore)) {
      // Deltas come last, because their raw links would hide what lies below a directory of a checkpoint.
      const earlier = [...tips.filter((_, at) => standsAlone(tips, at)), ...tips.filter(({ chain }) => chain !== null)]
      const began = performance.now()
      const done = this.#measure(folders.get(tree, id)!.version, earlier).then(
        (bytes) => {
          const tookMs = performance.now() - began
          Object.assign(next, { bytes, notBefore: tookMs < QUICK_MS ? 0 : began + REST_FACTOR * tookMs })
        },
        () => void this.#known.delete(id),
      )
      const next: Measurement = { roots, bytes: last?.bytes ?? null, notBefore: Infinity, done }
      this.#known.set(id, (last = next))
    }
    await unlessAborted(last.done, AbortSignal.timeout(TIMEOUT_MS)).catch(() => undefined)
    return last.bytes
  }

  async #measure(head: string, earlier: readonly { cid: string }[]): Promise<number> {
    const { content } = this.#node
    const seen = new Set<string>()
    let bytes = 0
    for (const [index, root] of [head, ...earlier.map(({ cid }) => cid)].entries()) {
      const waiting = [CID.parse(root)]
      for (let cid = waiting.pop(); cid !== undefined; cid = waiting.pop()) {
        this.#stopped.throwIfAborted()
        const key = keyOf(cid.multihash.bytes)
        if (seen.has(key)) continue
        seen.add(key)
        if (index > 0) bytes += (await content.sizeOf(cid)) ?? 0
        const block = isLeaf(cid) ? undefined : await content.stored(cid, 'checksum')
        if (block !== undefined) for (const link of linksOf(cid, block)) waiting.push(link)
      }
    }
    return bytes
  }
}
