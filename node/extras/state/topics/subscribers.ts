import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isPattern, sizeOf } from '../../../../protocols/topics/index.ts'
import { ReaderQueue } from '../../../base/host/reader-queue.ts'
import type { Message } from './types.ts'

/** Each of the 16,384 connections that the API allows can subscribe four times. */
const MAX_SUBSCRIBERS = 65_536
/** What a queued message takes in memory besides its subject and data. */
const OVERHEAD_BYTES = 64

interface Subscriber {
  words: string[]
  mayRead: ((subject: string) => boolean) | undefined
  queue: ReaderQueue<Message>
}

/** The subscribers on this node. */
export class Subscribers {
  /** By the first word of their pattern, which may be a wildcard. */
  readonly #byFirstWord = new Map<string, Set<Subscriber>>()
  readonly #onCutOff: () => void
  #count = 0

  constructor(onCutOff: () => void) {
    this.#onCutOff = onCutOff
  }

  get count(): number {
    return this.#count
  }

  /** @throws {CodedError} E_TOPIC_SUBJECT, E_TOPIC_FULL */
  add(pattern: string, signal: AbortSignal, mayRead?: (subject: string) => boolean): AsyncIterable<Message[]> {
    if (!isPattern(pattern))
      throw new CodedError('E_TOPIC_SUBJECT', `${JSON.stringify(pattern.slice(0, 300))} is not a valid pattern`, {
        hint: 'write words of printable ASCII that are separated by dots; * stands for one word, and a final > for the rest',
      })
    if (this.#count >= MAX_SUBSCRIBERS)
      throw new CodedError('E_TOPIC_FULL', `this node has ${MAX_SUBSCRIBERS} subscribers, which is the limit`)
    const words = pattern.split('.')
    const group = this.#byFirstWord.get(words[0]!) ?? new Set()
    const tooSlow = (): CodedError => {
      this.#onCutOff()
      return new CodedError('E_TOPIC_SLOW', `the subscriber of ${pattern} fell 4 MiB behind, and messages were lost`, {
        hint: 'subscribe again to get new messages; topics keep none, so watch keys if you need every change',
      })
    }
    const queue = new ReaderQueue<Message>(signal, tooSlow, () => {
      this.#count--
      group.delete(subscriber)
      if (group.size === 0) this.#byFirstWord.delete(words[0]!)
    })
    const subscriber = { words, mayRead, queue }
    this.#byFirstWord.set(words[0]!, group.add(subscriber))
    this.#count++
    return queue
  }

  deliver(message: Message): void {
    const words = message.subject.split('.')
    const bytes = message.subject.length + sizeOf(message.data) + OVERHEAD_BYTES
    for (const first of [words[0]!, '*', '>'])
      for (const { words: pattern, mayRead, queue } of this.#byFirstWord.get(first) ?? [])
        if (matches(pattern, words) && (mayRead?.(message.subject) ?? true)) queue.push(message, bytes)
  }
}

function matches(pattern: readonly string[], words: readonly string[]): boolean {
  const fits = pattern.at(-1) === '>' ? words.length >= pattern.length : words.length === pattern.length
  return fits && pattern.every((word, at) => word === words[at] || word === '*' || word === '>')
}
