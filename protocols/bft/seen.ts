import { createHash } from 'node:crypto'
import type { Verdict } from '../shared/verdict.ts'
import { BoundedMap } from '../shared/bounded.ts'
import { MAX_SEEN } from './constants.ts'

/** Remembers final verdicts, so that each command and attestation is checked and relayed only once. */
export class VerdictCache {
  readonly #verdicts = new BoundedMap<string, Verdict>(MAX_SEEN)

  static key(kind: string, bytes: Uint8Array): string {
    return `${kind} ${createHash('sha256').update(bytes).digest('base64')}`
  }

  get(key: string): Verdict | undefined {
    return this.#verdicts.get(key)
  }

  /** An ignored message is not remembered, because it may be acceptable later. */
  add(key: string, verdict: Verdict): void {
    if (verdict.kind === 'ignore') return
    this.#verdicts.set(key, verdict)
  }
}
