import { CID } from 'multiformats/cid'
import { spaceOf } from '../../../../../consensus/cell-state/index.ts'
import type { Push } from '../../../../../protocols/blocks/index.ts'
import { asError } from '../../../../../protocols/shared/errors.ts'
import { memberId } from '../../../../../protocols/shared/peer-id.ts'
import { freeBuffer, takeBuffer } from '../../../../base/host/block-buffers.ts'
import { holds } from '../../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { holdersOfHead } from '../home/commits.ts'
import { roleOf } from '../home/records.ts'
import type { FolderAddress, HomeHead } from '../home/types.ts'
import type { Ahead } from '../sync/ports.ts'

/** A smaller file is encrypted before much of it could be sent. */
const SENT_AHEAD_FROM_BYTES = 8 * 1_048_576
/** While this much has yet to arrive, further blocks wait for their commit. */
const MAX_BACKLOG_BYTES = 16 * 1_048_576

/** Sends a copy of the block if the link has room for it. */
type Send = (cid: CID, bytes: Uint8Array) => void
type Receiver = Pick<HomeHead, 'peerId' | 'freeBytes'>

/**
 * Pushes the blocks of large files to the home cell while they are being encrypted. The commit does not depend on it,
 * because the home cell fetches whatever it lacks. Encryption never waits for the link, because a file must stay
 * unchanged for as long as it is being read. A node that answers for the home cell itself pushes to another holder.
 */
export class SendAhead {
  readonly #node: NodeContext
  readonly #address: FolderAddress
  /** There is at most one push for each commit. */
  #push: Promise<Push | undefined> | undefined
  #failed: Promise<Push | undefined> | undefined
  #uncommittedBytes = 0
  #backlogBytes = 0

  constructor(node: NodeContext, address: FolderAddress) {
    this.#node = node
    this.#address = address
  }

  /** @returns undefined if a file of this size has to wait for its commit */
  senderFor(size: number, head: HomeHead, { signal, onSent }: Ahead): Send | undefined {
    const [{ content }, { self }] = [this.#node, this.#node.membership]
    const mayPush = self.cell === this.#address.cell && holds(self.allow, ['content.add'])
    if (!mayPush || size < SENT_AHEAD_FROM_BYTES) return undefined
    const isAtHome = self.peerId === head.peerId
    const receiver = isAtHome ? this.#otherHolder() : head
    // The blocks of a failed push are held for minutes, and must leave room for other changes.
    if (receiver === undefined || this.#uncommittedBytes + size > receiver.freeBytes / 2) return undefined
    this.#uncommittedBytes += size
    const send = async (cid: CID, bytes: Uint8Array): Promise<void> => {
      const { length } = bytes
      const copy = takeBuffer(length)
      copy.set(bytes)
      this.#backlogBytes += length
      const opening = (this.#push ??= content.pushTo(memberId(receiver.peerId), signal).catch(() => undefined))
      const push = await opening
      const isSent = push !== undefined && (await succeeds(push, push.push(cid, copy)))
      this.#backlogBytes -= length
      // After a failure the bytes may still wait in the connection, so they are not freed.
      if (!isSent) return void (this.#failed = opening)
      freeBuffer(copy)
      // At home, the progress counts the bytes that are encrypted.
      if (!isAtHome) onSent(length)
    }
    return (cid, bytes) => {
      const hasFailed = this.#push !== undefined && this.#push === this.#failed
      if (!hasFailed && this.#backlogBytes < MAX_BACKLOG_BYTES) void send(cid, bytes)
    }
  }

  /**
   * Waits for the backlog, which would otherwise be fetched a second time. It pushes the version last, so that the node that
   * takes the commit stops holding the blocks when the commit ends. Another holder holds them until the push's lease expires.
   */
  async finish(version: string): Promise<void> {
    const opening = this.#push
    this.#push = undefined
    const push = await opening
    if (push === undefined) return
    const root = CID.parse(version)
    const sent = this.#node.content.stored(root).then((bytes) => bytes && push.push(root, bytes))
    await succeeds(
      push,
      sent.then(() => push.finish()),
    )
  }

  committed(): void {
    this.#uncommittedBytes = 0
  }

  /** Chooses a holder that is also a device, because it needs the blocks even if the next delta goes to other holders. */
  #otherHolder(): Receiver | undefined {
    const [{ cellState, membership, network }, { id }] = [this.#node, this.#address]
    if (cellState === undefined) return undefined
    const peerId = holdersOfHead(cellState.tree, id).find(
      (holder) =>
        holder !== membership.self.peerId &&
        roleOf(cellState.tree, id, holder) !== undefined &&
        network.libp2p.getConnections(memberId(holder)).length > 0,
    )
    return peerId === undefined ? undefined : { peerId, freeBytes: spaceOf(cellState.tree, peerId)?.freeBytes ?? 0 }
  }
}

async function succeeds(push: Push, work: Promise<void>): Promise<boolean> {
  try {
    await work
    return true
  } catch (error) {
    push.abort(asError(error))
    return false
  }
}
