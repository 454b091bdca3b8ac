import { encodeLinks, NodeCache, unstored, type Tree } from '../../consensus/cell-state/index.ts'

/** So small that most reads decode their rows again. */
const CACHE_BYTES = 8192

/** Holds trees in the rows of the product's store, and reads them through its cache. All nodes of a schedule share it. */
export class Pages {
  readonly #blocks: Uint8Array[] = [new Uint8Array()]
  readonly #links: Uint8Array[] = [new Uint8Array()]
  readonly #cache = new NodeCache({ block: (id) => this.#blocks[id]!, links: (id) => this.#links[id]! }, CACHE_BYTES)

  store({ top }: Tree): void {
    for (const node of unstored(top)) {
      this.#links.push(encodeLinks(node.children))
      this.#cache.adopt(node, this.#blocks.push(node.block) - 1)
    }
  }
}
