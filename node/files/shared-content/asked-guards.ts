import type { CID } from 'multiformats/cid'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { callCell } from '../../mesh/calls/index.ts'
import { listGuards, MAX_ASKED_BLOCKS } from './peer-routes.ts'

const ASK_MS = 15_000
const AT_ONCE = 4

/** A light node does not know the pins, so it asks its cell which features keep a block. Waiting blocks share one call. */
export class AskedGuards {
  readonly #node: NodeContext
  readonly #calls = new Semaphore(AT_ONCE)
  #next: { blocks: CID[]; answer: Promise<string[][]> } | undefined

  constructor(node: NodeContext) {
    this.#node = node
  }

  /** @throws {CodedError} if no full node answers */
  async of(cid: CID): Promise<string[]> {
    if (this.#next === undefined || this.#next.blocks.length === MAX_ASKED_BLOCKS) {
      const blocks: CID[] = []
      this.#next = { blocks, answer: Promise.resolve().then(() => this.#calls.run(() => this.#ask(blocks))) }
    }
    const { blocks, answer } = this.#next
    const at = blocks.push(cid) - 1
    return (await answer)[at] ?? []
  }

  async #ask(blocks: CID[]): Promise<string[][]> {
    if (this.#next?.blocks === blocks) this.#next = undefined
    // While a mesh rolls from 0.9.0, a full node may know no guards. Such a node gives every block to these readers anyway.
    return callCell(this.#node, listGuards, { blocks }, { signal: AbortSignal.timeout(ASK_MS) }).catch(
      (error: unknown) => (codeOf(error) === 'E_MEMBER_OUTDATED' ? [] : Promise.reject(error)),
    )
  }
}
