import { kairos } from '../../../../protocols/shared/advice.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { markedStatus, timeOf, type PinStatusDocument } from '../../../files/pins/index.ts'
import { isClaimed, type HeldRequest } from './requests.ts'
import type { PinningStatus } from './routes.ts'

/** Every page of a list counts all matches, so the holders are not asked again about a complete pin for this long. */
const REMEMBER_MS = 30_000
const ASKED_AT_ONCE = 32

type Progress = readonly [status: PinningStatus['status'], details: string]

const REMOVED: Progress = ['failed', 'The operator of the mesh has removed the pin.']
const PINNED: Progress = ['pinned', 'The pin has its minimum number of copies.']
const PRIVATE =
  'The mesh is private, so your node cannot deliver the content by dialling it. Add the content instead ' +
  `(\`ipfs dag export\`, then ${kairos('add --car')}), or have your gateway listed in ipfs.gateways and use a token with the right pin.outside.`

/** Translates the status of pins into that of requests. */
export class Statuses {
  readonly #node: NodeContext
  readonly #pinned = new Set<string>()
  #forgetAt = 0

  constructor(node: NodeContext) {
    this.#node = node
  }

  /** The caller has read the agreed state. */
  async of(all: readonly HeldRequest[], signal: AbortSignal): Promise<PinningStatus[]> {
    if (performance.now() > this.#forgetAt) {
      this.#pinned.clear()
      this.#forgetAt = performance.now() + REMEMBER_MS
    }
    const documents: PinningStatus[] = []
    for (let at = 0; at < all.length; at += ASKED_AT_ONCE) {
      signal.throwIfAborted()
      documents.push(
        ...(await Promise.all(all.slice(at, at + ASKED_AT_ONCE).map((one) => this.#document(one, at > 0, signal)))),
      )
    }
    return documents
  }

  async #document(request: HeldRequest, isContinued: boolean, signal: AbortSignal): Promise<PinningStatus> {
    const { id, cid, name, origins, meta, created } = request
    const [status, details] = await this.#progress(request, isContinued, signal)
    return {
      requestid: id,
      status,
      created: timeOf(created),
      pin: { cid, ...(name && { name }), origins, meta: Object.fromEntries(meta) },
      // The API requires a delegate. It has no address, because admission would refuse the client.
      delegates: [`/p2p/${this.#node.membership.self.peerId}`],
      info: { status_details: details },
    }
  }

  async #progress(request: HeldRequest, isContinued: boolean, signal: AbortSignal): Promise<Progress> {
    const node = this.#node
    if (!isClaimed(node.cellState!.tree, request)) return REMOVED
    if (this.#pinned.has(request.id)) return PINNED
    try {
      const status = await node.operations.pins.status(request.pinCid, { local: false, isContinued }, ownWork(signal))
      const progress = progressOf(markedStatus(node, status))
      if (progress === PINNED) this.#pinned.add(request.id)
      return progress
    } catch (error) {
      if (codeOf(error) === 'E_PIN_UNKNOWN') return REMOVED
      throw error
    }
  }
}

function progressOf({ pinned, replicationMin, copies, outside }: PinStatusDocument): Progress {
  const wanted = Math.max(1, replicationMin === -1 ? copies.length : replicationMin)
  if (pinned >= wanted) return PINNED
  const lost = copies.find(
    ({ status, reason }) => status === 'pin_error' && /^(too_large|invalid)$/.test(reason?.code ?? ''),
  )
  if (lost !== undefined) return ['failed', lost.reason!.message]
  const reason = copies.find((copy) => copy.reason !== null)?.reason?.message
  const why = reason === undefined ? '' : ` (${reason})`
  const hasBegun = copies.some(({ status, progress }) => status === 'pinned' || (progress?.blocks ?? 0) > 0)
  if (hasBegun || outside?.sources.some(({ blocks }) => blocks > 0))
    return ['pinning', `${pinned} of ${wanted} copies are complete${why}.`]
  return ['queued', `No ${outside ? 'node or outside source' : 'node'} has supplied the content yet${why}. ${PRIVATE}`]
}
