import { Cron } from 'croner'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { canonicalJson } from '../../../../protocols/shared/canonical-json.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { SMALL_VALUE_BYTES } from './limits.ts'

/** What an agent was started with. */
export interface Settings {
  /** The names of the script's methods. */
  methods: string[]
  /** Who last started or updated it, such as `token:deploy`. */
  grantedBy?: string
  /** `SUBJECT/ID` of the token whose revocation suspends it. */
  token?: string
  /** The peer id of the member that issued or renewed that token. */
  tokenSigner?: string
  allow?: string[]
  on?: string[]
  keys?: string[]
  topics?: string[]
  everyMs?: number
  cron?: string
  zone?: string
  /** The signal whose lock its triggers need. */
  whenLocked?: string
  labels?: Record<string, string>
  near?: string
  args?: Record<string, string>
  profile?: Record<string, unknown>
}

export const settingsOf = ({ settings }: { settings: string }): Settings => JSON.parse(settings) as Settings

/** Only the node calls these methods, so that a message cannot pose as an event. */
const RESERVED = ['event', 'key', 'topic', 'tick', 'cron', 'timer', 'result', 'gap']

export function checkMethod(name: string, { methods }: Settings, method: string): void {
  const open = methods.filter((one) => !RESERVED.includes(one))
  if (open.includes(method)) return
  const message = RESERVED.includes(method) ? `only the node calls ${method}` : `${name} has no method ${method}`
  const hint =
    open.length === 0 ? 'the agent has no method that handles messages' : `its methods are ${open.join(', ')}`
  throw new CodedError('E_AGENT_METHOD', message, { hint })
}

/** @returns the JSON of a value that fits into an entry of the agreed state */
export function smallJson(what: string, value: unknown, maxBytes = SMALL_VALUE_BYTES): string {
  let text: string
  try {
    canonicalJson(value)
    text = JSON.stringify(value) ?? 'null'
  } catch (error) {
    throw new CodedError('E_AGENT_TOO_LARGE', `${what} cannot be stored: ${messageOf(error)}`)
  }
  const bytes = Buffer.byteLength(text)
  if (bytes <= maxBytes) return text
  throw new CodedError('E_AGENT_TOO_LARGE', `${what} has ${bytes} bytes of JSON, and the limit is ${maxBytes}`, {
    hint: `add large data with ${kairos('add')}, and pass its CID`,
  })
}

const MAX_MISSED = 1000
const HOUR_MS = 3_600_000

/** The slots of a cron pattern, in Unix milliseconds. */
export class Schedule {
  readonly #cron: Cron
  #known: { after: number; next: number } | undefined

  /** @throws {CodedError} E_INVALID_INPUT */
  constructor(pattern: string, zone = 'UTC') {
    try {
      // Croner would take a text with a colon for a single date.
      if (pattern.includes(':')) throw new Error('it is not a pattern')
      const { timeZone } = new Intl.DateTimeFormat('en', { timeZone: zone }).resolvedOptions()
      this.#cron = new Cron(pattern, timeZone === 'UTC' ? { utcOffset: 0 } : { timezone: timeZone })
    } catch (error) {
      throw new CodedError('E_INVALID_INPUT', `the schedule "${pattern}" in ${zone} is invalid: ${messageOf(error)}`, {
        hint: 'write minute, hour, day, month and weekday, such as "30 2 * * *", and a zone such as Europe/Berlin',
      })
    }
  }

  /** @returns Infinity if no slot follows */
  next(after: number): number {
    if (this.#known?.after !== after) {
      let next = after
      // When daylight saving time ends, an hour occurs twice, and the result may be in its first occurrence.
      for (let from = after; next <= after; from += HOUR_MS / 60)
        next = this.#cron.nextRun(new Date(from))?.getTime() ?? Infinity
      this.#known = { after, next }
    }
    return this.#known.next
  }

  /** The latest slot that is due, and how many were missed before it. The count stops at 1000. */
  due(after: number, now: number): { slot: number; missed: number } | undefined {
    let [slot, missed] = [this.next(after), 0]
    if (slot > now) return undefined
    for (let next = this.next(slot); next <= now; next = this.next(slot)) {
      if (++missed === MAX_MISSED) return { slot: this.#latest(next, now), missed }
      slot = next
    }
    return { slot, missed }
  }

  #latest(slot: number, now: number): number {
    for (let end = now; end - slot >= 1000;) {
      const middle = Math.floor((slot + end) / 2)
      const next = this.next(middle)
      if (next <= now) slot = next
      else end = middle
    }
    return slot
  }
}
