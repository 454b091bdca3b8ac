import { decodeMessage } from '../../../wasm/bft/messages.ts'
import { equalBytes } from '../../light/bytes.ts'
import { MAX_PRECOMMITTED } from '../limits.ts'

/** The first byte of a vote in the write-ahead log, which also holds timeouts and other messages. */
const VOTE = 1

/** @returns CIDs of the last blocks that a validator has precommitted, according to the records of its write-ahead log */
export function precommittedIn(records: readonly Uint8Array[], key: Uint8Array): Uint8Array[] {
  const values = records
    .filter((record) => record[0] === VOTE)
    .map(decodeMessage)
    .flatMap((vote) =>
      vote.type === 'vote' && vote.kind === 'precommit' && equalBytes(vote.validator, key) ? (vote.value ?? []) : [],
    )
  return values
    .filter((value, at) => values.findLastIndex((other) => equalBytes(other, value)) === at)
    .slice(-MAX_PRECOMMITTED)
}
