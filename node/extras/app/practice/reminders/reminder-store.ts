import { hash } from 'node:crypto'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import type { Sublevel } from '../../../../base/storage/sublevel.ts'
import type { Reminder } from './routes.ts'
import { DAY_MS, nextDue, type Schedule } from './schedule.ts'

const MAX_REMINDERS = 64
/** A reminder that the node slept through is still given within this time. Later it would only disturb. */
const MAX_LATE_MS = 3_600_000

type ReminderRequest = Omit<Reminder, 'id' | 'next' | 'problem'>

interface Stored extends ReminderRequest {
  v: 1
  id: string
  /** Everything that was due up to this time has been dealt with. */
  afterMs: number
  /** The channel has not yet taken the message that was due at `afterMs`. */
  isUnsent: boolean
  problem: string | null
}

export interface Due {
  id: string
  glyph: string
  cid: string
  title: string
  text: string
  /** ISO 8601 */
  due: string
}

interface ReminderStoreInit {
  store: Pick<Sublevel, 'entries' | 'put' | 'del'>
  now(): number
  announce(due: Due): void
  /** Resolves when the channel's queue has the message on disk. */
  send(channel: string, due: Due): Promise<void>
}

/** The reminders of this node. */
export class ReminderStore {
  readonly #init: ReminderStoreInit
  readonly #all = new Map<string, Stored>()
  readonly #turn = new Semaphore(1)

  constructor(init: ReminderStoreInit) {
    this.#init = init
  }

  get size(): number {
    return this.#all.size
  }

  async open(): Promise<void> {
    for await (const [, value] of this.#init.store.entries()) {
      const stored = JSON.parse(Buffer.from(value).toString()) as Stored
      this.#all.set(stored.id, stored)
    }
  }

  list(): Reminder[] {
    return [...this.#all.keys()].map((id) => this.get(id)).sort((a, b) => a.next.localeCompare(b.next))
  }

  /** @throws {CodedError} E_NO_REMINDER */
  get(id: string): Reminder {
    const stored = this.#all.get(id)
    if (stored === undefined)
      throw new CodedError('E_NO_REMINDER', `this node has no reminder with the id ${id}`, {
        hint: `${kairos('practice ls')} lists them`,
      })
    const { glyph, cid, at, days, zone, channel, problem } = stored
    return { id, glyph, cid, at, days, zone, channel, next: new Date(this.#dueMs(stored)).toISOString(), problem }
  }

  add(wish: ReminderRequest, signal: AbortSignal): Promise<Reminder> {
    const id = hash('sha256', JSON.stringify([wish.glyph, wish.at, wish.days, wish.zone])).slice(0, 8)
    return this.#turn.run(async () => {
      if (!this.#all.has(id) && this.size >= MAX_REMINDERS)
        throw new CodedError('E_INVALID_INPUT', `a node can have at most ${MAX_REMINDERS} reminders`, {
          hint: `remove one with ${kairos('practice rm')}`,
        })
      const afterMs = this.#all.get(id)?.afterMs ?? this.#init.now()
      await this.#save({ v: 1, id, ...wish, afterMs, isUnsent: false, problem: null })
      return this.get(id)
    }, signal)
  }

  remove(id: string, signal: AbortSignal): Promise<Reminder> {
    return this.#turn.run(async () => {
      const reminder = this.get(id)
      await this.#init.store.del(id)
      this.#all.delete(id)
      return reminder
    }, signal)
  }

  /** Gives the reminders that are due. Each is marked on disk first, so that a restart does not repeat it. */
  giveDue(signal: AbortSignal): Promise<void> {
    return this.#turn.run(async () => {
      for (const stored of this.#all.values()) {
        const afterMs = this.#dueMs(stored)
        if (afterMs > this.#init.now()) continue
        await this.#save({ ...stored, afterMs, isUnsent: stored.channel !== null })
        this.#init.announce(dueOf({ ...stored, afterMs }))
      }
      for (const stored of this.#all.values()) if (stored.isUnsent) await this.#send(stored)
    }, signal)
  }

  async #send(stored: Stored): Promise<void> {
    if (this.#init.now() - stored.afterMs > MAX_LATE_MS) return this.#save({ ...stored, isUnsent: false })
    const problem = await this.#init.send(stored.channel!, dueOf(stored)).then(() => null, messageOf)
    if (problem === null || problem !== stored.problem)
      await this.#save({ ...stored, isUnsent: problem !== null, problem })
  }

  #dueMs(stored: Schedule & { afterMs: number }): number {
    const now = this.#init.now()
    // A clock that once ran far ahead must not silence the reminder until that day comes.
    const afterMs = stored.afterMs > now + DAY_MS ? -Infinity : stored.afterMs
    return nextDue(stored, Math.max(afterMs, now - MAX_LATE_MS)).dueMs
  }

  async #save(stored: Stored): Promise<void> {
    await this.#init.store.put(stored.id, Buffer.from(JSON.stringify(stored)))
    this.#all.set(stored.id, stored)
  }
}

export const titleOf = (glyph: string): string => `Practice: ${glyph}`

function dueOf({ id, glyph, cid, at, afterMs }: Stored): Due {
  const text = `You asked to be reminded of ${glyph} at ${at}.`
  return { id, glyph, cid, title: titleOf(glyph), text, due: new Date(afterMs).toISOString() }
}
