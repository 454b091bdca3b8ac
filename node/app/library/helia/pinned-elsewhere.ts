import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { Sublevel } from '../../../base/storage/sublevel.ts'

const ROWS_AT_ONCE = 1000

const formatBlock = ({ multihash }: CID): string => CID.createV1(raw.code, multihash).toString()
const formatKey = (block: CID, root: CID): string => `${formatBlock(block)}/${root.toV1()}`

/** Records the blocks of the program's pins that only other nodes hold. The cell says whether such a pin still exists. */
export class PinnedElsewhere {
  readonly #rows: Sublevel

  constructor(rows: Sublevel) {
    this.#rows = rows
  }

  async add(root: CID, blocks: readonly CID[]): Promise<void> {
    for (let at = 0; at < blocks.length; at += ROWS_AT_ONCE) {
      const keys = blocks.slice(at, at + ROWS_AT_ONCE).map((block) => formatKey(block, root))
      await this.#rows.batch(keys.map((key) => ({ type: 'put', key, value: Uint8Array.of(1) })))
    }
  }

  async remove(root: CID, blocks: readonly CID[]): Promise<void> {
    const writes = blocks.map((block) => ({ type: 'del' as const, key: formatKey(block, root) }))
    await this.#rows.batch(writes, { sync: false })
  }

  async has(root: CID): Promise<boolean> {
    return (await this.#rows.get(formatKey(root, root))) !== undefined
  }

  /** Lists all rows, or those of one block. */
  async *list(block?: CID): AsyncGenerator<[block: CID, root: CID]> {
    const range = block && { gte: `${formatBlock(block)}/`, lt: `${formatBlock(block)}0` }
    for await (const [key] of this.#rows.entries(range)) {
      const cids = Buffer.from(key).toString().split('/')
      yield cids.map((cid) => CID.parse(cid)) as [CID, CID]
    }
  }

  /** Deletes the rows of pins that have ended, and yields the blocks of the others. */
  async *prune(hasEnded: (root: CID) => boolean): AsyncGenerator<CID> {
    for await (const [block, root] of this.list())
      if (hasEnded(root) || !(await this.has(root))) await this.remove(root, [block])
      else yield block
  }
}
