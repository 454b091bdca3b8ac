import { createHash } from 'node:crypto'
import { BoundedMap } from '../shared/bounded.ts'
import { MAX_ASKED_DIGESTS } from './constants.ts'
import { keyOf } from '../shared/key-of.ts'

/** Tracks which reports were requested from which peer. A peer may send only reports that were requested. */
export class ReportWants {
  /** For each peer, the epoch of each requested digest. */
  readonly #asked = new Map<string, Map<string, number>>()

  asked(peer: string, epoch: number, digests: readonly Uint8Array[]): void {
    let digestsOf = this.#asked.get(peer)
    if (digestsOf === undefined) this.#asked.set(peer, (digestsOf = new BoundedMap(MAX_ASKED_DIGESTS)))
    for (const digest of digests) digestsOf.set(keyOf(digest), epoch)
  }

  /** @returns the epoch for which the peer was asked for this report, undefined when it was not; once each */
  take(peer: string, envelope: Uint8Array): number | undefined {
    const digest = keyOf(createHash('sha256').update(envelope).digest())
    const digestsOf = this.#asked.get(peer)
    const epoch = digestsOf?.get(digest)
    digestsOf?.delete(digest)
    if (digestsOf?.size === 0) this.#asked.delete(peer)
    return epoch
  }

  forget(peer: string): void {
    this.#asked.delete(peer)
  }
}
