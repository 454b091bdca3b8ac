import { settledStamp, type FileFacts } from '../../base/storage/stamps.ts'
import { findMappedInodes } from '../../base/system/open-files.ts'

/** Reading this much of new files again would take longer than waiting for a tick of the clock. */
export const WORTH_WAITING_BYTES = 16 * 1_048_576

/** Gives stamps to the files that one command reads. Call `begin` before the first of them is opened. */
export class Stamper {
  #start: { since: number; mapped: Set<number> } | undefined

  /** A program that maps a file after this moment changes its time with the first write. */
  begin(): void {
    this.#start ??= { since: Date.now(), mapped: findMappedInodes() }
  }

  stampOf(facts: FileFacts | undefined): string {
    const { since, mapped } = this.#start!
    return facts === undefined || mapped.has(facts.ino) ? '' : settledStamp(facts, since)
  }
}
