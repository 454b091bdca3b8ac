import type { Skip } from '../store/segment.ts'

export type Reading = { text: string } | { skipped: Skip }

export interface Task {
  kind: 'pdf' | 'office'
  bytes: Uint8Array
  /** A document with more text is refused. */
  maxChars: number
  cpuMs: number
}

export interface Report {
  reading: Reading
  /** The size of the process afterwards. */
  memoryBytes: number
}

/** Ends the reading of a document. */
export class Unreadable extends Error {
  readonly reason: Skip

  constructor(reason: Skip) {
    super(reason)
    this.reason = reason
  }
}

/** Takes the next piece of a document's text. @throws {Unreadable} when there is too much */
export type Write = (text: string) => void
