import type { AgreedEvent, EpochHeader } from '../../../consensus/chain/types.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'

export const MAX_EVENTS = 10_000
const COVERAGE_KEY = 'events-since'
const RANGE = { gt: 'event/', lt: 'event0' }
/** The medians move by up to this share of the rhythm when another set of sites reports. */
const TOLERANCE = 1e-4
export const SAME_TIME_MS = 2000

/** An event, and the epoch that says most about it. */
export interface ListedEvent {
  /** Counts the events that this node has listed. */
  readonly number: number
  readonly height: number
  /** The time of that epoch. */
  readonly timeMs: number
  /** The name of the signal that fed the chain, if this node knew it. */
  readonly signal: string | undefined
  readonly event: AgreedEvent
}

/** The epoch from which the list is complete. */
type Coverage = Pick<ListedEvent, 'height' | 'timeMs'>

type Node = Pick<EarlyContext, 'chain' | 'store' | 'log'>

/** Lists the events of the epochs that this node has followed, so that nobody has to search the chain for them. */
export class SignedEvents {
  readonly #node: Node
  readonly #unsubscribe: () => void
  readonly #nameSignal: () => string | undefined
  #followed: number
  #newest: ListedEvent | undefined
  #writing: Promise<void> = Promise.resolve()

  constructor(node: Node, nameSignal: () => string | undefined) {
    this.#node = node
    this.#nameSignal = nameSignal
    this.#followed = node.chain.startHeight
    const { height } = node.chain.state
    this.#enqueue(height, () => this.#catchUp(height))
    this.#unsubscribe = node.chain.onFinal(({ block: { header } }) =>
      this.#enqueue(header.height, () => this.#follow(header)),
    )
  }

  /** Yields the newest event first. */
  async *list(): AsyncGenerator<ListedEvent> {
    await this.#writing
    yield* this.#read(MAX_EVENTS)
  }

  /** @returns undefined unless this node has skipped epochs, or has dropped its oldest events */
  async findCoverage(): Promise<Coverage | undefined> {
    await this.#writing
    const bytes = await this.#node.store('phase').get(COVERAGE_KEY)
    const skip = bytes && (JSON.parse(Buffer.from(bytes).toString()) as Coverage)
    for await (const { number, height, timeMs } of this.#read(1, false))
      if (number > 1 && height > (skip?.height ?? 0)) return { height, timeMs }
    return skip
  }

  stop(): Promise<void> {
    this.#unsubscribe()
    return this.#writing
  }

  #enqueue(height: number, work: () => Promise<void>): void {
    this.#writing = this.#writing
      .then(work)
      .catch((error: unknown) =>
        this.#node.log
          .forComponent('kairos:phase')
          .warn('an event was not listed', { height, reason: messageOf(error) }),
      )
  }

  /** Reads the epochs that the chain has fetched while the node was starting. */
  async #catchUp(height: number): Promise<void> {
    const headers: EpochHeader[] = []
    for (let at = height; at > this.#followed; at--) {
      const header = await this.#node.chain.findHeader(at)
      if (header === undefined) break
      headers.push(header)
    }
    for (const header of headers.toReversed()) await this.#follow(header)
  }

  async #follow({ event, height, time: timeMs }: EpochHeader): Promise<void> {
    if (height > this.#followed + 1) await this.#node.store('phase').put(COVERAGE_KEY, encode({ height, timeMs }))
    if (event !== undefined) await this.#note({ event, height, timeMs, signal: this.#nameSignal() })
    this.#followed = height
  }

  async *#read(limit: number, reverse = true): AsyncGenerator<ListedEvent> {
    for await (const [, value] of this.#node.store('phase').entries({ ...RANGE, limit, reverse }))
      yield JSON.parse(Buffer.from(value).toString()) as ListedEvent
  }

  async #note(signed: Omit<ListedEvent, 'number'>): Promise<void> {
    if (this.#newest === undefined) for await (const stored of this.#read(1)) this.#newest = stored
    const last = this.#newest
    // After a crash, a light node fetches its last epochs again.
    if (last !== undefined && signed.height <= last.height && signed.timeMs <= last.timeMs) return
    const isSame = last !== undefined && continues(signed.event, last)
    if (isSame && !saysMore(signed.event, last.event)) return
    const number = (last?.number ?? 0) + Number(!isSame)
    this.#newest = { ...signed, number }
    await this.#node.store('phase').batch(
      [
        { type: 'put', key: makeKey(number), value: encode(this.#newest) },
        { type: 'del', key: makeKey(Math.max(0, number - MAX_EVENTS)) },
      ],
      { sync: !isSame || signed.event.endMs !== undefined },
    )
  }
}

function encode(value: Coverage): Uint8Array {
  return Buffer.from(JSON.stringify(value))
}

function makeKey(number: number): string {
  return `event/${String(number).padStart(12, '0')}`
}

/** Sites that have lost their memory begin anew. If each part then has an extreme, each keeps its epoch. */
function continues(now: AgreedEvent, { event, timeMs }: ListedEvent): boolean {
  if (now.startMs > event.startMs + SAME_TIME_MS && exceeds(now, event) && exceeds(event, now)) return false
  return now.nominalHz === event.nominalHz && now.startMs <= Math.min(event.endMs ?? Infinity, timeMs + SAME_TIME_MS)
}

/** A site that has restarted, or no longer repeats an event, makes the medians milder. Such an epoch is no better proof. */
function saysMore(now: AgreedEvent, before: AgreedEvent): boolean {
  if (exceeds(now, before)) return true
  return !exceeds(before, now) && (before.endMs === undefined || (now.endMs ?? 0) > before.endMs + SAME_TIME_MS)
}

function exceeds(one: AgreedEvent, other: AgreedEvent): boolean {
  const toleranceHz = TOLERANCE * one.nominalHz
  return (
    (one.lowestHz ?? Infinity) < (other.lowestHz ?? Infinity) - toleranceHz ||
    (one.highestHz ?? 0) > (other.highestHz ?? 0) + toleranceHz ||
    (one.untrackedMs !== undefined && other.untrackedMs === undefined) ||
    (one.voltageLostMs !== undefined && other.voltageLostMs === undefined)
  )
}
