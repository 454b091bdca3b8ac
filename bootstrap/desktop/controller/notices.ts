/** Decides which notifications to show. Each trouble is told once, and a burst of troubles is told in a few. */
import { createHash } from 'node:crypto'
import type { Trouble } from './status.ts'

export interface Notice {
  title: string
  text: string
}

const MAX_NOTICES = 4
const PER_MS = 600_000
const PASSES_WITHIN_MS = 30_000
/** A trouble that returns sooner than this is the same trouble. */
const FORGET_AFTER_MS = 3_600_000
const MAX_TOLD = 2000
/** The node also replays old events, and a reminder is of no use once it is this late. */
const REMINDER_LATE_MS = 3_600_000

/** The keys are saved, and should not leave the names of files behind. */
const digest = (key: string): string => createHash('sha256').update(key).digest('base64url').slice(0, 12)

export class Notices {
  /** When each trouble that has been told was last seen. */
  readonly #told: Map<string, number>
  #firstSeen = new Map<string, number>()
  #sentAt: number[] = []

  /** @param told - from an earlier run, so that a login does not repeat old news */
  constructor(told: readonly string[], nowMs: number) {
    this.#told = new Map(told.map((key) => [key, nowMs]))
  }

  get told(): string[] {
    return [...this.#told.keys()]
  }

  /** @param troubles - all that exist now; those over the limit of notifications are told later if they last */
  about(troubles: readonly Trouble[], nowMs: number): Notice[] {
    const present = new Map(troubles.slice(0, MAX_TOLD).map((trouble) => [digest(trouble.key), trouble]))
    this.#firstSeen = new Map(present.keys().map((key) => [key, this.#firstSeen.get(key) ?? nowMs]))
    for (const [key, seenMs] of this.#told) {
      if (present.has(key)) this.#told.set(key, nowMs)
      else if (nowMs - seenMs > FORGET_AFTER_MS) this.#told.delete(key)
    }
    const due = [...present].filter(
      ([key, { mayPass }]) =>
        !this.#told.has(key) && (!mayPass || nowMs - this.#firstSeen.get(key)! >= PASSES_WITHIN_MS),
    )
    this.#sentAt = this.#sentAt.filter((ms) => nowMs - ms < PER_MS)
    const groups = [...Map.groupBy(due, ([key, { group }]) => group ?? key).values()]
    return groups.slice(0, MAX_NOTICES - this.#sentAt.length).map((group) => {
      for (const [key] of group) this.#told.set(key, nowMs)
      this.#sentAt.push(nowMs)
      const { title, text } = group[0]![1]
      return { title, text: group.length === 1 ? text : `${text} (And ${group.length - 1} more.)` }
    })
  }

  /** The person has asked for a reminder, so it does not count towards the limit. */
  remind({ id, due, title, text }: Notice & { id: string; due: string }, nowMs: number): Notice[] {
    const key = digest(`reminder/${id}/${due}`)
    if (this.#told.has(key) || nowMs - Date.parse(due) > REMINDER_LATE_MS) return []
    this.#told.set(key, nowMs)
    return [{ title, text }]
  }
}
