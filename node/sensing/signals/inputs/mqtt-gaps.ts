import type { Learned } from '../learned.ts'
import type { Message } from './mqtt-stream.ts'
import type { Gap } from '../routes.ts'

const LAST_ID = 65_535
/** After so many packet identifiers in a row, the broker is taken to number its messages. */
const NUMBERED_AFTER = 10
/** Mosquitto, EMQX and HiveMQ queue 1000 messages by default, beside those in flight. */
const FULL_QUEUE = { least: 990, most: 1100 }
/** The queue has been delivered once the broker pauses for this long. */
const LULL_MS = 2000
/** After a crash, a gap is reported to begin at most this much too early. */
const SAVE_EVERY_MS = 300_000
/** A crash also loses the readings of this last while, unless they were acknowledged. */
const UNWRITTEN_MS = 30_000

/**
 * Notes where a kept signal may lack readings. MQTT tells a client only that its session is gone. Mosquitto also spends a
 * packet identifier on each message that it drops, so a jump in the identifiers gives their number.
 */
export class GapFinder {
  readonly #learned: Learned
  readonly #now: () => number
  /** Whether the subscription has a session and QoS 1. */
  #isDurable = false
  /** Whether a reading was published with QoS 0, which brokers do not queue. Undefined before the first. */
  #isFleeting: boolean | undefined
  #isSubscribed = false
  #heardMs = 0
  /** The time of the last reading. */
  #readingMs: number | undefined
  /** How many identifiers were consecutive, or -Infinity once one has gone back. */
  #ids = { last: 0, inRow: 0 }
  /** The messages since the session was resumed, until the first lull. */
  #queue: { count: number; timer: NodeJS.Timeout } | undefined
  #suspected: Gap | undefined

  /** @param now - mesh time in milliseconds */
  constructor(learned: Learned, now: () => number) {
    this.#learned = learned
    this.#now = now
  }

  subscribed(isResumed: boolean, isDurable: boolean): void {
    const { subscribedMs, isHeld } = this.#learned.facts
    if (subscribedMs !== undefined && !(isResumed && isHeld))
      this.#note({ cause: isDurable && !isResumed ? 'session' : 'away', fromMs: subscribedMs, toMs: this.#now() })
    this.#isDurable = isDurable
    this.#isSubscribed = true
    this.#save((this.#heardMs = this.#now()))
  }

  /** Any packet shows that the connection still works. */
  heard(): void {
    this.#heardMs = this.#now()
    if (this.#isSubscribed && this.#heardMs - this.#learned.facts.subscribedMs! > SAVE_EVERY_MS)
      this.#save(this.#heardMs - UNWRITTEN_MS)
  }

  closed(): void {
    clearTimeout(this.#queue?.timer)
    this.#queue = undefined
    if (this.#isSubscribed) this.#save(this.#heardMs)
    this.#isSubscribed = false
    this.#ids = { last: 0, inRow: 0 }
    this.#suspected = undefined
  }

  /** @param time - that of the message's reading in Unix seconds, if it has one */
  received({ id, qos, isRetained }: Message, time: number | undefined): void {
    const timeMs = time === undefined ? undefined : 1000 * time
    if (qos > 0) this.#follow(id, isRetained, timeMs ?? this.#now())
    if (timeMs === undefined) return
    this.#readingMs = timeMs
    if (this.#isFleeting === true || this.#isFleeting === (qos === 0)) return
    this.#isFleeting = qos === 0
    if (this.#isSubscribed) this.#save(this.#heardMs)
  }

  #follow(id: number, isRetained: boolean, timeMs: number): void {
    const { last, inRow } = this.#ids
    if (last === 0 && !this.#isSubscribed)
      this.#queue = { count: 0, timer: setTimeout(() => this.#judgeQueue(), LULL_MS) }
    if (this.#queue !== undefined && !isRetained) this.#queue.count += 1
    this.#queue?.timer.refresh()
    const skipped = last === 0 ? 0 : (id - last - 1 + LAST_ID) % LAST_ID
    const isBack = skipped > LAST_ID / 2
    const isNumbered = inRow >= NUMBERED_AFTER && !isBack
    this.#ids = { last: id, inRow: isBack ? -Infinity : skipped === 0 || isNumbered ? inRow + 1 : Math.min(inRow, 0) }
    if (isBack) this.#judgeQueue()
    if (!isNumbered) return
    // The identifiers settle what the length of the queue could only suggest.
    if (this.#suspected !== undefined)
      this.#learned.note({ gaps: this.#learned.facts.gaps!.filter((gap) => gap !== this.#suspected) })
    this.#suspected = undefined
    if (skipped === 0) return
    clearTimeout(this.#queue?.timer)
    this.#queue = undefined
    const before = this.#readingMs ?? this.#learned.facts.subscribedMs ?? timeMs
    this.#note({
      cause: 'dropped',
      fromMs: Math.min(before, timeMs),
      toMs: Math.max(before, timeMs),
      messages: skipped,
    })
  }

  #judgeQueue(): void {
    const { count = 0, timer } = this.#queue ?? {}
    clearTimeout(timer)
    this.#queue = undefined
    if (count < FULL_QUEUE.least || count > FULL_QUEUE.most) return
    const toMs = this.#now()
    this.#note({ cause: 'queue', fromMs: Math.min(this.#readingMs ?? toMs, toMs), toMs })
    this.#suspected = this.#learned.facts.gaps!.at(-1)
  }

  #note(gap: Omit<Gap, 'noticedMs'>): void {
    this.#learned.noteGap({ ...gap, noticedMs: this.#now() })
  }

  #save(subscribedMs: number): void {
    const isFleeting = this.#isFleeting ?? this.#learned.facts.isHeld === false
    this.#learned.note({ subscribedMs, isHeld: this.#isDurable && !isFleeting })
  }
}
