import { CID } from 'multiformats/cid'
import type { Push } from '../../../../../protocols/blocks/index.ts'
import { asError } from '../../../../../protocols/shared/errors.ts'
import { memberId } from '../../../../../protocols/shared/peer-id.ts'
import { freeBuffer, takeBuffer } from '../../../../base/host/block-buffers.ts'
import { holds } from '../../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { HomeHead } from '../home/types.ts'
import type { Ahead } from '../sync/ports.ts'

/** A smaller file is encrypted before much of it could be sent. */
const SENT_AHEAD_FROM_BYTES = 8 * 1_048_576
/** While this much has yet to arrive, further blocks wait for their commit. */
const MAX_BACKLOG_BYTES = 16 * 1_048_576

/** Sends a copy of the block if the link has room for it. */
type Send = (cid: CID, bytes: Uint8Array) => void

/**
 * Pushes the blocks of large files to the home cell while they are being encrypted. The commit does not depend on it,
 * because the home cell fetches whatever it lacks. Encryption never waits for the link, because a file must stay
 * unchanged for as long as it is being read.
 */
export class SendAhead {
  readonly #node: NodeContext
  readonly #cell: string
  /** There is at most one push for each commit. */
  #push: Promise<Push | undefined> | undefined
  #failed: Promise<Push | undefined> | undefined
  #uncommittedBytes = 0
  #backlogBytes = 0

  constructor(node: NodeContext, cell: string) {
    this.#node = node
    this.#cell = cell
  }

  /** @returns undefined if a file of this size has to wait for its commit */
  senderFor(size: number, { peerId, freeBytes }: HomeHead, { signal, onSent }: Ahead): Send | undefined {
    const { self } = this.#node.membership
    const mayPush = self.cell === this.#cell && holds(self.allow, ['content.add']) && self.peerId !== peerId
    // The blocks of a failed push are held for minutes, and must leave room for other changes.
    if (!mayPush || size < SENT_AHEAD_FROM_BYTES || this.#uncommittedBytes + size > freeBytes / 2) return undefined
    this.#uncommittedBytes += size
    const send = async (cid: CID, bytes: Uint8Array): Promise<void> => {
      const { length } = bytes
      const copy = takeBuffer(length)
      copy.set(bytes)
      this.#backlogBytes += length
      const opening = (this.#push ??= this.#node.content.pushTo(memberId(peerId), signal).catch(() => undefined))
      const push = await opening
      const isSent = push !== undefined && (await succeeds(push, push.push(cid, copy)))
      this.#backlogBytes -= length
      // After a failure the bytes may still wait in the connection, so they are not freed.
      if (!isSent) return void (this.#failed = opening)
      freeBuffer(copy)
      onSent(length)
    }
    return (cid, bytes) => {
      const hasFailed = this.#push !== undefined && this.#push === this.#failed
      if (!hasFailed && this.#backlogBytes < MAX_BACKLOG_BYTES) void send(cid, bytes)
    }
  }

  /** Pushes the version last, so that the home cell stops holding the blocks when its commit ends. */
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
