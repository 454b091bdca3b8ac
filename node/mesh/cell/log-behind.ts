import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { configurationOf, type Tree } from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { openDatabase, type Database } from '../../base/storage/database.ts'
import type { DurableLog } from './log.ts'
import { standing } from './membership-queries.ts'
import { StateStore } from './state-store.ts'

/**
 * Opens and reads the stored state, and compares it with the log. A state that is ahead of the log is normally given up,
 * and the leader sends the entries again. The only voter of a cell has nobody to ask: its state is then the last copy of
 * acknowledged writes, so it is kept and the node refuses to run.
 *
 * @throws {CodedError} E_CELL_STATE_CORRUPT when an empty state is to take its place; E_CELL_LOG_CORRUPT
 */
export async function openStateBeside(log: DurableLog, database: Database, peerId: string): Promise<StateStore> {
  // A log without a raft id may have been made just now, in the place of one that was lost.
  const incarnation = (log.raftId === 0 ? await StateStore.incarnationIn(database) : undefined) ?? log.incarnation
  const state = await StateStore.open(database, incarnation)
  const isOfLostLog = !Buffer.from(incarnation).equals(log.incarnation)
  if (!isOfLostLog && (log.raftId === 0 || state.applied <= log.lastIndex)) {
    await state.prove()
    return state
  }
  const what = isOfLostLog
    ? 'the stored state of the cell belongs to another log'
    : `the stored state of the cell is at entry ${state.applied}, but its log ends at ${log.lastIndex}`
  if (!(await isOnlyVoter(state, peerId))) throw new CodedError('E_CELL_STATE_CORRUPT', what)
  throw new CodedError('E_CELL_LOG_CORRUPT', `the Raft log has lost entries: ${what}`, {
    hint: 'this node is the only voter of its cell: run `kairos cell recover`, which continues from the stored state',
  })
}

/**
 * Reads the stored state of a stopped node without its log.
 *
 * @param directory - `<store>/cell`
 * @returns undefined when there is none, or it is damaged
 */
export async function readStoredState(directory: string): Promise<Tree | undefined> {
  if (!existsSync(join(directory, 'state'))) return undefined
  let database: Database | undefined
  try {
    database = await openDatabase(join(directory, 'state'), { onFatal: () => undefined })
    const incarnation = await StateStore.incarnationIn(database)
    return incarnation && (await (await StateStore.open(database, incarnation)).tree())
  } catch (error) {
    if (['E_STORAGE_CORRUPT', 'E_CELL_STATE_CORRUPT'].includes(codeOf(error))) return undefined
    throw error
  } finally {
    await database?.close()
  }
}

async function isOnlyVoter(state: StateStore, peerId: string): Promise<boolean> {
  const tree = await state.tree()
  const own = standing(tree).find((member) => member.peerId === peerId)
  if (own === undefined) return false
  const { voters } = configurationOf(tree)
  return voters.length === 1 && voters[0] === own.id
}
