/** Counts the work of one machine, for measurements. Traffic counts only if it is TCP to or from another machine. */

export interface Usage {
  /** Writes to a peer's socket. A node writes all that it has for a peer once in a turn of the event loop. */
  messages: number
  /** Sent and received, with encryption and framing but without the headers of TCP. */
  bytes: number
  /** Verified signatures. */
  checks: number
  /** Database writes that wait for the disk. */
  syncs: number
  /** The most that were open at once. */
  connections: number
}

export class Meter {
  counts: Usage = { messages: 0, bytes: 0, checks: 0, syncs: 0, connections: 0 }
  #open = 0

  reset(): void {
    this.counts = { messages: 0, bytes: 0, checks: 0, syncs: 0, connections: this.#open }
  }

  noteOpened(): void {
    this.counts.connections = Math.max(this.counts.connections, ++this.#open)
  }

  noteClosed(): void {
    this.#open--
  }

  noteSent(bytes: number): void {
    this.counts.messages++
    this.counts.bytes += bytes
  }

  noteReceived(bytes: number): void {
    this.counts.bytes += bytes
  }
}
