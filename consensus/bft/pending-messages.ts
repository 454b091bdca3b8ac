import { keyOf } from '../../protocols/shared/key-of.ts'
import { BoundedMap } from '../../protocols/shared/bounded.ts'
import { equalBytes } from '../light/bytes.ts'
import type { BftMessage } from '../../wasm/bft/types.ts'
import type { ProposedBlock } from './ports.ts'

/** The limit for each sender and kind of message. The newest messages are kept. */
const MAX_OF_KIND = 4
/** The limit for each sender. It fits four precommits with the largest extensions, and the other messages. */
const MAX_SENDER_BYTES = 512 << 10
/** The limit on senders that are not current validators. The next height may have an entirely new set. */
const MAX_UNKNOWN_SENDERS = 64
const MAX_BLOCKS = 4

export interface PendingMessage {
  /** The position in the order of arrival. */
  readonly number: number
  readonly from: Uint8Array
  readonly bytes: Uint8Array
  readonly message: BftMessage
}

/**
 * Buffers input for a height whose engine is not running. Each sender has its own limit, so none can crowd out others.
 */
export class PendingMessages {
  readonly #senders = new Map<string, PendingMessage[]>()
  readonly #blocks = new BoundedMap<string, { readonly round: number; readonly block: ProposedBlock }>(MAX_BLOCKS)
  readonly #present = new Set<string>()
  #count = 0

  /** Exempts these senders from the limit on unknown senders. */
  expect(senders: readonly Uint8Array[]): void {
    for (const sender of senders) this.#present.add(keyOf(sender))
  }

  get messages(): PendingMessage[] {
    return [...this.#senders.values()].flat().sort((a, b) => a.number - b.number)
  }

  /** Keeps only the messages of these senders. */
  retain(senders: readonly Uint8Array[]): void {
    const kept = new Set(senders.map((sender) => keyOf(sender)))
    for (const key of this.#senders.keys()) if (!kept.has(key)) this.#senders.delete(key)
  }

  /** @returns false if this message or an older one was dropped */
  add(from: Uint8Array, bytes: Uint8Array, message: BftMessage): boolean {
    const key = keyOf(from)
    const before = this.#senders.get(key) ?? []
    if (before.some((one) => equalBytes(one.bytes, bytes))) return true
    if (before.length === 0 && !this.#hasPlace(key)) return false
    const waiters = [...before, { number: this.#count++, from, bytes, message }]
    const kept = bounded(waiters, kindOf(message))
    this.#senders.set(key, kept)
    return kept.length === waiters.length
  }

  addBlock(round: number, block: ProposedBlock): void {
    const key = keyOf(block.value)
    this.#blocks.set(key, { round, block })
  }

  takeBlocks(): { readonly round: number; readonly block: ProposedBlock }[] {
    const blocks = [...this.#blocks.values()]
    this.#blocks.clear()
    return blocks
  }

  take(): PendingMessage[] {
    const { messages } = this
    this.#senders.clear()
    return messages
  }

  #hasPlace(key: string): boolean {
    if (this.#present.has(key)) return true
    return [...this.#senders.keys()].filter((sender) => !this.#present.has(sender)).length < MAX_UNKNOWN_SENDERS
  }
}

function kindOf(message: BftMessage): string {
  return message.type === 'vote' ? message.kind : message.type
}

/** Drops the oldest message of a kind that exceeds its limit, and then the oldest messages until the bytes fit. */
function bounded(waiters: PendingMessage[], kind: string): PendingMessage[] {
  const same = waiters.filter(({ message }) => kindOf(message) === kind)
  const kept = same.length > MAX_OF_KIND ? waiters.filter((one) => one !== same[0]) : waiters
  let bytes = kept.reduce((sum, one) => sum + one.bytes.length, 0)
  return kept.filter((one) => {
    if (bytes <= MAX_SENDER_BYTES) return true
    bytes -= one.bytes.length
    return false
  })
}
