import { z } from 'zod'
import { defineCodec } from '../../protocols/shared/codec.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { LEFT_BEHIND, meansLeftBehind } from '../../protocols/shared/released-texts.ts'
import type { Configuration, Entry } from '../../wasm/raft/types.ts'
import { certificateRevoke } from './certificates.ts'
import type { CommandTable } from './command-table.ts'
import { formatDeparture } from './departure.ts'
import { Draft } from './draft.ts'
import { nonceSchema, peerIdSchema, whole } from './fields.ts'
import { grantIssue } from './grants.ts'
import { dropLabels } from './labels.ts'
import { MAX_VALUE_BYTES } from './limits.ts'
import { applyEntry, type State } from './machine.ts'
import { takeVote } from './members.ts'
import { configurationOf, memberOf, members, revocationOf } from './readers.ts'
import {
  appliedRecord,
  configurationRecord,
  counterRecord,
  KEY,
  memberRecord,
  readRecord,
  resultRecord,
  textRecord,
} from './records.ts'
import { amendEntry } from './roster.ts'
import { takeSeat } from './seats.ts'
import { markSleeper } from './sleepers.ts'
import { stateOf } from './state.ts'
import { entries, type Tree } from './tree.ts'

const GENERATION_KEY = 'meta/generation'
/** The old cell may have gone on without the survivor, but not by this many entries or members. */
const INDEX_GAP = 1_000_000_000
const RAFT_ID_GAP = 1_000_000
/** Two generations that start from one state take their Raft ids from two of this many ranges, chosen at random. */
const RANGES = 1_000_000
const RANGE_SIZE = 1000

const generationRecord = defineCodec(
  'state generation',
  MAX_VALUE_BYTES,
  z.strictObject({
    number: z.int().min(1),
    /** Random: it tells two generations with the same number apart. */
    id: nonceSchema,
    /** The node that started it. */
    by: peerIdSchema,
    cause: z.enum(['recover', 'restore']),
    /** When it was started, Unix milliseconds. */
    time: whole,
    /** The log index of its first state. */
    index: whole,
    /** The last entry of the state that it was made from. Whatever was agreed after that is lost. */
    previous: z.strictObject({ index: whole, time: whole }),
  }),
)

/** A new beginning of a cell (node/mesh/cell/adr/0002-a-new-generation.md). */
export type Generation = ReturnType<typeof generationRecord.decode>

/** @returns undefined for a cell that was never recovered or restored, which is generation 0 */
export function generationOf(tree: Tree): Generation | undefined {
  return readRecord(tree, GENERATION_KEY, generationRecord)
}

/** Whether a new generation took this node's vote, and the node has neither rejoined nor been revoked since. */
export function isLeftBehind(tree: Tree, peerId: string): boolean {
  return meansLeftBehind(memberOf(tree, peerId)?.reason) && revocationOf(tree, peerId) === undefined
}

export interface GenerationStart extends Pick<Generation, 'by' | 'cause' | 'time'> {
  /** 16 random bytes. */
  readonly id: Uint8Array
  /** The incarnation of the new log. */
  readonly incarnation: Uint8Array
  /** The highest generation that is known from elsewhere. */
  readonly above?: number | undefined
  /** Nodes whose certificates are revoked with it. */
  readonly revoke?: readonly string[] | undefined
  /** Those of them that are stolen. The others count as lost. */
  readonly stolen?: readonly string[] | undefined
}

/**
 * The first state of a new generation, in which the node `by` is the only member.
 *
 * @throws {CodedError} E_CERT_REVOKED when the cell has revoked that node
 */
export function nextGeneration({ tree, applied }: State, start: GenerationStart): State {
  const { by, cause, time, incarnation, above = 0, revoke = [] } = start
  const id = Uint8Array.from(start.id)
  const offset = (Buffer.from(id).readUInt32BE() % RANGES) * RANGE_SIZE
  const draft = new Draft(tree, applied.index + INDEX_GAP + offset, applied.time)
  if (draft.has(KEY.revocation(by)))
    throw new CodedError('E_CERT_REVOKED', 'the cell has revoked this node, so this node cannot continue the cell', {
      hint: 'run the command on another member of the cell',
    })
  const number = Math.max(generationOf(tree)?.number ?? 0, above) + 1
  const unused = draft.get(KEY.nextRaftId, counterRecord) ?? 1
  const raftId = Math.ceil(unused / RANGE_SIZE) * RANGE_SIZE + RAFT_ID_GAP + offset + 1
  becomeVoter(draft, by, raftId, incarnation)
  const reason = `${LEFT_BEHIND} ${number}`
  for (const { peerId, ...member } of members(tree))
    if (peerId !== by && member.status !== 'removed') takeVote(draft, peerId, member, reason)
  for (const peerId of revoke) {
    certificateRevoke.apply(draft, {
      peerId,
      by,
      reason: formatDeparture({ reason: start.stolen?.includes(peerId) ? 'stolen' : 'lost' }),
    })
    dropLabels(draft, peerId)
  }
  grantIssue(draft, by, by)
  // The chain may have gone back too, and the cell never attests an epoch before the one in this record.
  draft.delete(KEY.attested)
  const previous = { index: applied.index, time: applied.time }
  draft.set(GENERATION_KEY, generationRecord, { number, id, by, cause, time, index: draft.index, previous })
  draft.set(KEY.applied, appliedRecord, [draft.index, applied.term + 1, draft.time])
  return stateOf(draft.tree)
}

function becomeVoter(draft: Draft, peerId: string, id: number, incarnation: Uint8Array): void {
  const earlier = memberOf(draft.tree, peerId)
  if (earlier !== undefined) draft.delete(KEY.raft(earlier.id))
  const seat = earlier?.seat ?? takeSeat(draft, peerId)
  const member = { id, seat, incarnation: Uint8Array.from(incarnation), status: 'voter', since: draft.time } as const
  draft.set(KEY.member(peerId), memberRecord, member)
  amendEntry(draft, peerId, () => ({ status: 'active' }))
  markSleeper(draft, peerId, false)
  draft.set(KEY.raft(id), textRecord, peerId)
  draft.set(KEY.nextRaftId, counterRecord, id + 1)
  draft.set(KEY.configuration, configurationRecord, {
    voters: [id],
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
  })
}

/**
 * Compares two generations by the results of their sessions. A session lives in one process, and so in one generation:
 * if `other` has a result of `own`, or has replaced it by a later one, it has the log up to there. An earlier result of
 * `other` proves nothing, because a recovery also applies entries that were never committed.
 *
 * @returns an index up to which the logs are the same, and whether `other` has every command of `own`
 */
export function findFork(own: Tree, other: Tree): { sharedIndex: number; isContained: boolean } {
  let [sharedIndex, lastIndex] = [0, 0]
  for (const [key, bytes] of entries(own, { prefix: KEY.session('') })) {
    if (key.split('/').length !== 3) continue
    const [index, sequence] = resultRecord.decode(bytes)
    const [otherIndex, otherSequence] = readRecord(other, key, resultRecord) ?? [0, -1]
    const isShared = otherSequence === sequence ? otherIndex === index : otherSequence > sequence && otherIndex > index
    lastIndex = Math.max(lastIndex, index)
    if (isShared) sharedIndex = Math.max(sharedIndex, index)
  }
  return { sharedIndex, isContained: lastIndex > 0 && lastIndex === sharedIndex }
}

/**
 * Applies all entries of a log that the state does not have yet, whether they are known to be committed or not.
 *
 * @throws {CodedError} E_COMMAND_VERSION or E_STATE_ORDER for an entry that cannot be applied
 */
export function withWholeLog(start: State, log: readonly Entry[], table?: CommandTable): State {
  let state = start
  for (const entry of log) {
    if (entry.index <= state.applied.index) continue
    const configuration = entry.kind === 'change' ? withAllVoting(state.tree) : undefined
    // The configuration is not the leader's, so the roots differ and checkpoints must not compare them.
    const outcome = applyEntry({ ...state, marks: [] }, entry, configuration, table)
    if (outcome.halt !== undefined)
      throw new CodedError(outcome.halt, `entry ${entry.index} of the Raft log cannot be applied`, {
        hint: 'nothing was changed; use the release that the other members ran, or recover on another member',
      })
    state = outcome.state
  }
  return state
}

/**
 * Only the Raft engine can read a change of the configuration. Commands depend on it in one way: a promotion succeeds
 * if the member votes. A leader proposes a promotion only then, so counting every member as a voter gives the same results.
 */
function withAllVoting(tree: Tree): Configuration {
  const voters = new Set([...configurationOf(tree).voters, ...members(tree).map(({ id }) => id)])
  return { voters: [...voters], learners: [], votersOutgoing: [], learnersNext: [] }
}
