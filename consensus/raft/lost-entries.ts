import type { EngineStatus, InMessage } from '../../wasm/raft/types.ts'
import { MESSAGE, numbersOf, withCommit } from '../../wasm/raft/messages.ts'

/**
 * Tracks entries that this member acknowledged and then lost, because its directory was restored from an older copy.
 * The leader still counts them as replicated, so its heartbeats carry a commit index that the engine would reject.
 * Without this class the member would never accept a leader, and its vote could elect a candidate that also lacks the
 * entries.
 */
export class LostEntries {
  /** The highest index that this member is known to have acknowledged. */
  #had = 0

  /** Whether lost entries are still missing. The member must not start an election until it has them again. */
  areMissing({ lastIndex }: Pick<EngineStatus, 'lastIndex'>): boolean {
    return lastIndex < this.#had
  }

  /** @returns the message in a form that the engine accepts; undefined if this member must not answer it yet */
  admit(message: InMessage, status: EngineStatus): InMessage | undefined {
    if (!isWatched(message.bytes)) return message
    const { type, term, index, commit } = numbersOf(message.bytes)
    if (type === MESSAGE.heartbeat && commit > status.lastIndex && isOfLeader(message, term, status)) {
      this.#had = Math.max(this.#had, commit)
      // Entries beyond the restored commit index may have been overwritten since, so they must not be committed.
      return { ...message, bytes: withCommit(message.bytes, status.commit) }
    }
    if (!this.areMissing(status)) return message
    const isVote = type === MESSAGE.requestVote || type === MESSAGE.requestPreVote
    return type === MESSAGE.timeoutNow || (isVote && index < this.#had) ? undefined : message
  }
}

/** Most messages are appends and their responses, which need not be decoded. */
function isWatched(bytes: Uint8Array): boolean {
  return (Object.values(MESSAGE) as number[]).includes(bytes[1] ?? 0)
}

function isOfLeader({ from }: InMessage, term: number, status: EngineStatus): boolean {
  return term > status.term || (term === status.term && [0, from].includes(status.leader))
}
