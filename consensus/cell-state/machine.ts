import { defineCodec } from '../../protocols/shared/codec.ts'
import type { Configuration, Entry } from '../../wasm/raft/types.ts'
import type { Applied } from '../raft/ports.ts'
import { isFull } from './capacity.ts'
import { growthOf, isCommand, type AnyCommand, type AnyDefinition, type CommandTable } from './command-table.ts'
import { checkpoint, CORE_TABLE } from './commands.ts'
import { Draft, type StateChange } from './draft.ts'
import { epochAttest } from './epochs.ts'
import { CHECKPOINT_INTERVAL, KEPT_MARKS, MAX_BLOCK_BYTES, MAX_RETURNED_BYTES } from './limits.ts'
import { appliedRecord, configurationRecord, KEY, resultRecord, type AppliedMark, type Result } from './records.ts'
import { knownResult, rememberResult } from './sessions.ts'
import { isRootCheap } from './tree-layered.ts'
import { root, withoutAnnex, type Tree } from './tree.ts'

/** Releases up to this version of the commands did not limit the size of a node of the tree. */
const LAST_UNGUARDED_VERSION = 4

/**
 * An earlier state, kept for comparison and without its annex. It is not part of the state, so a restarted node has
 * none.
 */
export interface Mark {
  readonly index: number
  readonly tree: Tree
  /** The tree can be read, but nobody may ask for its root before the driver has folded it and replaced the mark. */
  readonly isUnfolded?: true
}

/** Everything that a cell has agreed on is in `tree`, so its root covers all of it; the rest follows from it. */
export interface State {
  readonly tree: Tree
  readonly applied: AppliedMark
  readonly marks: readonly Mark[]
  /** The state that the last attestation refers to, right after its own entry was applied. */
  readonly attested: Mark | undefined
}

/**
 * Why this node must stop: E_COMMAND_VERSION, a command of a later release; E_STATE_DIVERGED, its state is not the one
 * that a checkpoint names; E_STATE_ORDER, the entry does not follow the last, or a change came without its configuration.
 */
export type Halt = 'E_COMMAND_VERSION' | 'E_STATE_DIVERGED' | 'E_STATE_ORDER'

export interface Outcome {
  /** With `halt`, this is the unchanged state. */
  readonly state: State
  /** `undefined` for an empty entry, a change, or bytes that are no command */
  readonly commandId: string | undefined
  readonly result: Result | undefined
  /** to be written in one transaction; each key once */
  readonly changes: readonly StateChange[]
  readonly halt: Halt | undefined
  /** The entry was not applied. The driver must first fold the core of the state, or its marks. */
  readonly awaits?: 'core' | 'marks'
}

/**
 * Applies one committed entry: the same state and entry give the same outcome on every node.
 *
 * @param configuration - what a `change` entry has led to
 * @param table - all commands that this cell can agree on, the same on every node of a release
 * @throws {CodedError} E_FRAME_SCHEMA or the like when a record of the state is damaged: the node must stop
 */
export function applyEntry(
  state: State,
  entry: Entry,
  configuration?: Configuration,
  table: CommandTable = CORE_TABLE,
): Outcome {
  if (entry.index !== state.applied.index + 1) return halted(state, 'E_STATE_ORDER')
  if (entry.kind === 'change') return applyChange(state, entry, configuration)
  if (entry.data.byteLength === 0) return finish(state, entry, draftOf(state, entry))
  const read = table.read(entry.data)
  if ('command' in read) return applyCommand(state, entry, read.definition, read.command)
  if (read.refused === 'E_COMMAND_VERSION') return halted(state, read.refused)
  return finish(state, entry, draftOf(state, entry), { result: { ok: false, code: read.refused } })
}

/** The combined outcome of several entries. */
export interface Batch {
  readonly state: State
  readonly applied: readonly Applied[]
  /** The last value of each key, or `null` to delete it, to be written in one transaction. */
  readonly changes: ReadonlyMap<string, Uint8Array | null>
  /** why the node must stop after these; the entry that it stops at is not among `applied` */
  readonly halt: Halt | undefined
  /** What the next entry waits for. */
  readonly awaits?: Outcome['awaits']
}

/**
 * Applies committed entries in order; how they are cut into batches makes no difference to the state. A batch ends with
 * an entry that leaves an unfolded mark, so that later entries can build on its fold.
 *
 * @param configured - the configuration that each `change` entry led to
 * @param maxChanges - the batch ends early, with the entry that brings the number of changed keys to this
 */
export function applyEntries(
  start: State,
  entries: readonly Entry[],
  configured: ReadonlyMap<number, Configuration>,
  table?: CommandTable,
  maxChanges = Infinity,
): Batch {
  let state = start
  const applied: Applied[] = []
  const changes = new Map<string, Uint8Array | null>()
  for (const entry of entries) {
    const outcome = applyEntry(state, entry, configured.get(entry.index), table)
    const { halt, awaits } = outcome
    if (halt !== undefined) return { state, applied, changes, halt }
    if (awaits !== undefined) return { state, applied, changes, halt, awaits }
    state = outcome.state
    for (const { key, value } of outcome.changes) changes.set(key, value)
    applied.push({ index: entry.index, commandId: outcome.commandId, result: outcome.result })
    if (changes.size >= maxChanges || isAtUnfoldedMark(state)) break
  }
  return { state, applied, changes, halt: undefined }
}

export function isAtUnfoldedMark({ applied, marks, attested }: State): boolean {
  const isLatest = (mark: Mark | undefined) => mark?.isUnfolded === true && mark.index === applied.index
  return isLatest(marks.at(-1)) || isLatest(attested)
}

function markOf(index: number, tree: Tree): Mark {
  return isRootCheap(tree) ? { index, tree: withoutAnnex(tree) } : { index, tree, isUnfolded: true }
}

function applyChange(state: State, entry: Entry, configuration: Configuration | undefined): Outcome {
  if (configuration === undefined) return halted(state, 'E_STATE_ORDER')
  const { voters, learners, votersOutgoing, learnersNext } = configuration
  const draft = draftOf(state, entry)
  const sorted = (ids: readonly number[]): number[] => [...ids].sort((a, b) => a - b)
  draft.set(KEY.configuration, configurationRecord, {
    voters: sorted(voters),
    learners: sorted(learners),
    votersOutgoing: sorted(votersOutgoing),
    learnersNext: sorted(learnersNext),
  })
  return finish(state, entry, draft)
}

function applyCommand(state: State, entry: Entry, definition: AnyDefinition, command: AnyCommand): Outcome {
  const draft = draftOf(state, entry, command.time)
  const known = knownResult(draft, command)
  if (known !== undefined) return finish(state, entry, draft, { commandId: command.id, result: known })
  if (isCommand(checkpoint, command)) {
    const mark = state.marks.find(({ index }) => index === command.index)
    if (mark?.isUnfolded) return awaiting(state, 'marks')
    if (mark !== undefined && Buffer.compare(root(mark.tree).bytes, command.root) !== 0)
      return halted(state, 'E_STATE_DIVERGED', command.id)
  }
  const result = attempt(draft, definition, command)
  if (result === undefined) return awaiting(state, 'core')
  rememberResult(draft, command, result)
  const told = result.ok && draft.answer !== undefined ? { ...result, answer: draft.answer } : result
  const after = finish(state, entry, draft, { commandId: command.id, result: told })
  return isCommand(epochAttest, command) && result.ok ? withAttested(after) : after
}

function withAttested({ state, ...rest }: Outcome): Outcome {
  const { applied, tree } = state
  return { ...rest, state: { ...state, attested: markOf(applied.index, tree) } }
}

/** @returns undefined if the command needs a fold, even if it has caught the error that says so */
function attempt(draft: Draft, definition: AnyDefinition, command: AnyCommand): Result | undefined {
  try {
    const result = perform(draft, definition, command)
    return draft.needsFold ? undefined : result
  } catch (error) {
    if (draft.needsFold) return undefined
    throw error
  }
}

function perform(draft: Draft, definition: AnyDefinition, command: AnyCommand): Result {
  draft.room = growthOf(definition, command)
  if (draft.room > 0 && isFull(draft)) return { ok: false, code: 'E_STATE_FULL' }
  // Released commands must give the results that released members give, up to the size at which those members stop.
  if (definition.since <= LAST_UNGUARDED_VERSION) draft.maxNodeBytes = MAX_BLOCK_BYTES
  const result = definition.apply(draft, command)
  if (draft.hasOverflowed) return undo(draft, 'E_FEATURE_FULL')
  if (!result.ok || definition.returns === undefined) return result
  return withStoredValue(definition.returns, result.value) ?? undo(draft, 'E_COMMAND_MALFORMED')
}

function undo(draft: Draft, code: string): Result {
  draft.discard()
  return { ok: false, code }
}

/** Returns the value as a retry would read it from the state, or undefined if it is invalid or too large to keep. */
function withStoredValue(schema: NonNullable<AnyDefinition['returns']>, value: unknown): Result | undefined {
  try {
    const codec = defineCodec('value of a command', MAX_RETURNED_BYTES, schema)
    const result = { ok: true, value: codec.decode(codec.encode(value)) } as const
    return resultRecord.decode(resultRecord.encode([0, 0, '', result]))[3]
  } catch {
    return undefined
  }
}

function draftOf({ tree, applied }: State, { index }: Entry, time = 0): Draft {
  return new Draft(tree, index, Math.max(applied.time, time))
}

function finish(
  { marks, attested }: State,
  { index, term }: Entry,
  draft: Draft,
  told: { commandId?: string; result?: Result } = {},
): Outcome {
  const applied = { index, term, time: draft.time }
  draft.set(KEY.applied, appliedRecord, [index, term, draft.time])
  const { tree, changes } = draft
  const kept = index % CHECKPOINT_INTERVAL === 0 ? [...marks, markOf(index, tree)].slice(-KEPT_MARKS) : marks
  const state = { tree, applied, marks: kept, attested }
  return { state, commandId: told.commandId, result: told.result, changes, halt: undefined }
}

function halted(state: State, halt: Halt, commandId?: string): Outcome {
  return { state, commandId, result: { ok: false, code: halt }, changes: [], halt }
}

function awaiting(state: State, awaits: 'core' | 'marks'): Outcome {
  return { state, commandId: undefined, result: undefined, changes: [], halt: undefined, awaits }
}
