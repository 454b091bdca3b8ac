import { CID } from 'multiformats/cid'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { holds } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { isLeaf } from '../../content/index.ts'
import { folders } from './commands.ts'
import { getterOf } from './commits.ts'
import { linksBelow } from './deltas.ts'
import { foldersOf, rootsOf, standsAlone, tipsOf } from './records.ts'

const UNUSED_MS = 600_000

interface Index {
  /** The number of the newest root that the index covers. */
  last: number
  multihashes: Set<string>
  walked: Set<string>
  timer: NodeJS.Timeout
}

/** Knows the blocks of the folders that limited members are fetching, because these members may fetch nothing else. */
export class SharedBlocks {
  readonly #node: NodeContext
  readonly #stopped: AbortSignal
  readonly #indexes = new Map<string, Index>()
  readonly #lock = new KeyedLock()

  constructor(node: NodeContext, stopped: AbortSignal) {
    this.#node = node
    this.#stopped = stopped
  }

  async isSharedWith(peerId: string, cid: CID): Promise<boolean> {
    const limit = this.#node.membership.limitOf(peerId)
    const listed = foldersOf(this.#node.cellState!.tree, peerId).filter(({ id }) => holds(limit, ['folder.sync'], id))
    // A folder whose blocks are lost must not hold up the others.
    const answers = listed.map(async ({ id }) => (await this.blocksOf(id))(cid) || Promise.reject())
    return Promise.any(answers).catch(() => false)
  }

  /** Returns a test for whether a block belongs to a version of a folder. */
  async blocksOf(id: string): Promise<(cid: CID) => boolean> {
    const { multihashes } = await this.#lock.run(id, this.#stopped, (signal) => this.#update(id, signal))
    return ({ multihash }) => multihashes.has(keyOf(multihash.bytes))
  }

  async #update(id: string, signal: AbortSignal): Promise<Index> {
    const { tree } = this.#node.cellState!
    const index = this.#indexes.get(id) ?? {
      last: 0,
      multihashes: new Set(),
      walked: new Set(),
      timer: setTimeout(() => this.#indexes.delete(id), UNUSED_MS).unref(),
    }
    this.#indexes.set(id, index)
    index.timer.refresh()
    const last = folders.get(tree, id)?.last ?? 0
    if (last === index.last) return index
    const [get, tips] = [getterOf(this.#node, id, signal), tipsOf(rootsOf(tree, id))]
    // Every other checkpoint consists of blocks that the roots before it list.
    let level = tips.filter(({ chain }, at) => chain !== null || standsAlone(tips, at)).map(({ cid }) => CID.parse(cid))
    const walked = new Set<string>()
    while (level.length > 0) {
      for (const { multihash } of level) index.multihashes.add(keyOf(multihash.bytes))
      const inner = level.filter(
        (cid) => !isLeaf(cid) && !index.walked.has(keyOf(cid.bytes)) && !walked.has(keyOf(cid.bytes)),
      )
      for (const cid of inner) walked.add(keyOf(cid.bytes))
      level = [...(await linksBelow(inner, get)).values()]
    }
    for (const key of walked) index.walked.add(key)
    index.last = last
    return index
  }
}
