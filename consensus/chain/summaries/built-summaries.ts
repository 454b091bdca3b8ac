import { sha256 } from '../../../protocols/shared/sha256.ts'
import { BoundedMap } from '../../../protocols/shared/bounded.ts'
import { hex } from '../cid.ts'
import { isBetter } from './summary-pool.ts'
import type { SignedSummary, SiteReport } from './summary.ts'

/** The number of remembered proposals of each member, and of remembered best and latest summaries of each epoch. */
const KEPT = 16

type Envelopes = readonly Uint8Array[]
/** The envelopes of each summary's reports by their Merkle root in hex, the oldest first. */
type ByRoot = BoundedMap<string, Envelopes>

/** Remembers the reports behind every summary that a block may still carry, so that sites can get their proofs. */
export class BuiltSummaries {
  /** By the proposer's key in hex, so that no member can displace the proposals of another. */
  readonly #proposed = new Map<string, ByRoot>()
  /** Validators keep the best summary of an epoch, however many others follow it in a long one. */
  readonly #best = new Map<number, { summary: SignedSummary; digest: Uint8Array; kept: ByRoot }>()
  /** One of the latest summaries of an epoch replaces the best one when the cell no longer repeats that. */
  readonly #latest = new Map<number, ByRoot>()

  proposed(member: string, root: Uint8Array, reports: readonly SiteReport[]): void {
    const envelopes = reports.map(({ bytes }) => bytes)
    this.#proposed.set(member, keep(this.#proposed.get(member), root, envelopes))
  }

  certified(summary: SignedSummary, envelope: Uint8Array): void {
    const [former, one] = [this.#best.get(summary.epoch), { summary, digest: sha256(envelope) }]
    const envelopes = this.find(summary.root)
    if (envelopes === undefined) return
    this.#latest.set(summary.epoch, keep(this.#latest.get(summary.epoch), summary.root, envelopes))
    if (former !== undefined && !isBetter(one, former)) return
    this.#best.set(summary.epoch, { ...one, kept: keep(former?.kept, summary.root, envelopes) })
  }

  /** The block at this height carries the summaries of the epoch before it. */
  enter(height: number, members: readonly Uint8Array[]): void {
    const present = new Set(members.map(hex))
    for (const member of this.#proposed.keys()) if (!present.has(member)) this.#proposed.delete(member)
    for (const byEpoch of [this.#best, this.#latest])
      for (const epoch of byEpoch.keys()) if (epoch < height - 1) byEpoch.delete(epoch)
  }

  find(root: Uint8Array): Envelopes | undefined {
    const name = hex(root)
    const all = [
      ...this.#proposed.values(),
      ...this.#latest.values(),
      ...[...this.#best.values()].map(({ kept }) => kept),
    ]
    return all.find((byRoot) => byRoot.has(name))?.get(name)
  }
}

function keep(byRoot: ByRoot | undefined, root: Uint8Array, envelopes: Envelopes): ByRoot {
  return (byRoot ?? new BoundedMap<string, Envelopes>(KEPT)).renew(hex(root), envelopes)
}
