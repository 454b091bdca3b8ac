import { peerIdFromString } from '@libp2p/peer-id'
import type { CID } from 'multiformats/cid'
import type { Push } from '../../../../protocols/blocks/index.ts'
import { asError, CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { whileReading } from '../../../base/host/block-buffers.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import type { Content } from '../../content/index.ts'

/** A small add and a small block are sent to every member, because a second hop would cost more than it saves. */
const PASSED_ON_FROM = { addBytes: 4_194_304, blockBytes: 131_072 }
/** While a member has yet to take this much, it gets further blocks from this node. */
const MAX_OWED_BYTES = 33_554_432
/** At the end, the pace of a member's takes is judged over the time in which this node sends so much, and at least this. */
const PATIENCE = { bytes: 4_194_304, leastMs: 300 }

type Blocks = Pick<Content, 'pushTo' | 'stored'>

/** A member from which another can take a block. */
interface Source {
  peerId: string
  hasBlock: Promise<boolean>
}

/** A member is waited for while it takes so many bytes in each period, which is half the pace of the add. */
interface Pace {
  periodMs: number
  bytes: number
}

/**
 * Copies of one `add` on their way to several members. The members form a chain, in which each takes the large blocks
 * from the one before it, so that this node's line carries them once. Whatever a member cannot take, or not quickly
 * enough, it gets from this node.
 */
export class Pushes {
  readonly #content: Blocks
  readonly #log: Pick<Log, 'info'>
  /** In the order in which the streams have opened, so that the nearest member comes first. */
  readonly #open = new Map<string, Copy>()
  readonly #begunMs = performance.now()
  readonly #leastPatienceMs: number
  #bytes = 0

  constructor(content: Blocks, log: Pick<Log, 'info'>, leastPatienceMs = PATIENCE.leastMs) {
    this.#leastPatienceMs = leastPatienceMs
    this.#content = content
    this.#log = log
  }

  has(peerId: string): boolean {
    return this.#open.has(peerId)
  }

  async open(peerIds: readonly string[], signal: AbortSignal): Promise<void> {
    await Promise.all(
      peerIds.map(async (peerId) => {
        const peer = peerIdFromString(peerId)
        const push = await this.#content.pushTo(peer, signal).catch(() => undefined)
        if (push !== undefined) this.#open.set(peerId, new Copy(push, (error) => this.#giveUp(peerId, error)))
      }),
    )
  }

  /**
   * Waits until the slowest member has room, so that blocks are not made faster than they are taken. The block must be
   * in this node's store.
   */
  async push(cid: CID, bytes: Uint8Array): Promise<void> {
    this.#bytes += bytes.length
    const isPassedOn = this.#bytes > PASSED_ON_FROM.addBytes && bytes.length >= PASSED_ON_FROM.blockBytes
    let source: Source | undefined
    for (const [peerId, copy] of this.#open)
      source = { peerId, hasBlock: copy.add(cid, bytes, isPassedOn ? source : undefined) }
    await Promise.all(this.#open.values().map((copy) => copy.room()))
  }

  async finish(): Promise<void> {
    const msPerByte = (performance.now() - this.#begunMs) / Math.max(1, this.#bytes)
    const periodMs = Math.max(this.#leastPatienceMs, msPerByte * PATIENCE.bytes)
    const pace = { periodMs, bytes: periodMs / msPerByte / 2 }
    await Promise.all([...this.#open.values()].map((copy) => copy.finish(this.#content, pace)))
  }

  abort(): void {
    for (const { push } of this.#open.values()) push.abort(new Error('the add has ended'))
  }

  #giveUp(peerId: string, error: unknown): void {
    this.#open.get(peerId)?.push.abort(asError(error))
    if (!this.#open.delete(peerId)) return
    this.#log.info('blocks were not pushed to a member, which fetches them later', { peerId, reason: messageOf(error) })
  }
}

/** The blocks for one member. A failure goes to `onFailed`, and is not thrown. */
class Copy {
  readonly push: Push
  readonly #onFailed: (error: unknown) => void
  /** The blocks that were not sent, and that the member has not taken. Those that it could not take stay until the end. */
  readonly #owed = new Map<string, { cid: CID; isTaken: Promise<boolean> }>()
  #owedBytes = 0
  #last: { cid: CID; isSent: boolean; hasArrived: Promise<boolean> } | undefined

  constructor(push: Push, onFailed: (error: unknown) => void) {
    this.push = push
    this.#onFailed = onFailed
  }

  /** @returns whether the member has stored the block */
  add(cid: CID, bytes: Uint8Array, source: Source | undefined): Promise<boolean> {
    const isSent = source === undefined || !this.push.canTake || this.#owedBytes >= MAX_OWED_BYTES
    const hasArrived = isSent ? this.#send(cid, bytes) : this.#passOn(cid, bytes.length, source)
    this.#last = { cid, isSent, hasArrived }
    return hasArrived
  }

  room(): Promise<void> {
    return this.push.room().catch(this.#onFailed)
  }

  async finish(content: Blocks, pace: Pace): Promise<void> {
    try {
      if (this.#owed.size > 0) await this.#awaitTakes(pace)
      if (this.#owed.size > 0 || this.#last?.isSent === false) await this.#sendRest(content)
      await this.push.finish()
    } catch (error) {
      this.#onFailed(error)
    }
  }

  #send(cid: CID, bytes: Uint8Array): Promise<boolean> {
    return whileReading([bytes], () => this.push.push(cid, bytes)).then(
      () => true,
      (error: unknown) => (this.#onFailed(error), false),
    )
  }

  #passOn(cid: CID, bytes: number, { peerId, hasBlock }: Source): Promise<boolean> {
    const key = keyOf(cid.bytes)
    const take = async (): Promise<boolean> => {
      this.#owedBytes += bytes
      if (!(await hasBlock) || !(await this.push.take(cid, peerId))) return false
      this.#owedBytes -= bytes
      return this.#owed.delete(key)
    }
    return this.#owed.getOrInsertComputed(key, () => ({ cid, isTaken: take() })).isTaken
  }

  async #awaitTakes({ periodMs, bytes }: Pace): Promise<void> {
    const answered = new AbortController()
    void Promise.all(this.#owed.values().map(({ isTaken }) => isTaken)).then(() => answered.abort())
    for (let before = Infinity; !answered.signal.aborted && before - this.#owedBytes >= bytes;) {
      before = this.#owedBytes
      await rest(periodMs, answered.signal)
    }
  }

  /** The member takes the block that was pushed last for the root, so that one follows the others again. */
  async #sendRest(content: Blocks): Promise<void> {
    const { cid: root, isSent, hasArrived } = this.#last!
    if (isSent) await hasArrived
    const others = [...this.#owed.values()].map(({ cid }) => cid).filter((cid) => !cid.equals(root))
    // The member is still taking the oldest ones.
    for (const cid of [...others.reverse(), root]) {
      if (cid !== root && !this.#owed.has(keyOf(cid.bytes))) continue
      const bytes = await content.stored(cid, 'checksum')
      if (bytes === undefined) throw new CodedError('E_CONTENT_NOT_FOUND', `this node has lost ${cid}`)
      void this.#send(cid, bytes)
      await this.push.room()
    }
  }
}
