import type { MeshCounters } from './schemas.ts'
import type { MeshObserver } from './types.ts'

/** The percentiles cover this many recent decisions. */
const KEPT_DECISIONS = 256

/**
 * Codes that are nobody's fault: a message for a height that this node has left or not reached, one that another peer
 * has sent already, or one of a slow node. They are reported by code, but not counted as refused messages.
 */
const UNTIMELY = new Set([
  'E_BFT_DROPPED',
  'E_ATTESTATION_STALE',
  'E_GOVERNANCE_KNOWN',
  'E_GOVERNANCE_PENDING',
  'E_GOVERNANCE_VOTED',
  'E_REPORT_EPOCH',
  'E_REPORT_KNOWN',
])

/** Counts the chain's events since this node started. */
export class ChainCounters {
  readonly observe: MeshObserver = {}
  readonly counters: MeshCounters = {
    rounds: 0,
    missedProposals: 0,
    evidence: 0,
    traps: 0,
    refusedMessages: 0,
    syncedEpochs: 0,
  }
  /** The durations of recent decisions in ms, oldest first. */
  readonly #decisions: number[] = []

  decided(ms: number): void {
    this.#decisions.push(ms)
    if (this.#decisions.length > KEPT_DECISIONS) this.#decisions.shift()
    this.observe.onDecided?.(ms)
  }

  refused(code: string): void {
    if (!UNTIMELY.has(code)) this.counters.refusedMessages += 1
    this.observe.onRefused?.(code)
  }

  get finalizedMs(): { p50: number; p99: number } | null {
    if (this.#decisions.length === 0) return null
    const sorted = this.#decisions.toSorted((a, b) => a - b)
    const at = (part: number): number => sorted[Math.min(sorted.length - 1, Math.floor(part * sorted.length))]!
    return { p50: at(0.5), p99: at(0.99) }
  }
}
