import type { Advice } from '../../../../protocols/shared/advice.ts'
import type { Alert } from './routes.ts'

/** Something that is wrong at this moment. It becomes an alert, which fires when the condition has lasted. */
export interface Condition extends Pick<Alert, 'id' | 'text' | 'severity' | 'scope'> {
  action: string | Advice
  /** When it was observed, if that was before the current look. */
  seenMs?: number
  /** Replaces `watch.for_s` as the time that it must last. */
  forMs?: number
  /** The ids of conditions that would explain this one. An entry that ends in `/` stands for a whole kind. */
  causes?: readonly string[]
}

/** The means of one series, oldest first, up to the last step that has ended. */
export interface SeriesHistory {
  name: string
  stepMs: number
  /** When the step after the last one begins. */
  endMs: number
  /** NaN is a gap. */
  values: number[]
  /** The size of a disk or a quota. */
  limit?: number | undefined
}

/** What other features get from `await node.load(alerts)`. */
export interface Alerts {
  /** Those that are pending or firing, as of the last look. */
  alerts(): Alert[]
  /** Looks now, and returns the facts that are pending or firing. Surprises and notices are no facts. */
  facts(): Promise<Alert[]>
  /** The last time at which a critical fact was firing without a silence. It is undefined if none has fired. */
  lastFactAtMs(): number | undefined
  /** The alerts that began to fire at this time or later. */
  firedSince(ms: number): Alert[]
  /** @param name - that of a signal, of a signal at a site (`heat@east`), or of a metric such as `disk` */
  history(name: string): Promise<SeriesHistory | undefined>
}
