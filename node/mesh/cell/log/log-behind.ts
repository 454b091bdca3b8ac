import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { configurationOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import { ASK_RECOVER, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { openDatabase, type Database } from '../../../base/storage/database.ts'
import type { DurableLog } from './log.ts'
import { currentMembers } from '../members/membership-queries.ts'
import { STATE_DATABASE, StateStore, type StateStoreInit } from '../state/state-store.ts'

/**
 * Opens the stored state, and compares it with the log. A state that is ahead of the log is normally given up,
 * and the leader sends the entries again. The only voter of a cell has nobody to ask: its state is then the last copy of
 * acknowledged writes, so it is kept and the node refuses to run.
 *
 * @throws {CodedError} E_CELL_STATE_CORRUPT when an empty state is to take its place; E_CELL_LOG_CORRUPT
 */
export async function openStateBeside(log: DurableLog, init: StateStoreInit, peerId: string): Promise<StateStore> {
  const state = await StateStore.open(init, log.incarnation)
  const isOfLostLog = !Buffer.from(state.incarnation).equals(log.incarnation)
  // A log without a raft id may have been made just now, in the place of one that was lost.
  if (isOfLostLog && log.raftId !== 0)
    throw new CodedError('E_CELL_STATE_CORRUPT', 'the stored state of the cell is damaged: it belongs to another log')
  if (!isOfLostLog && (log.raftId === 0 || state.applied <= log.lastIndex)) return state
  const what = isOfLostLog
    ? 'the stored state of the cell belongs to another log'
    : `the stored state of the cell is at entry ${state.applied}, but its log ends at ${log.lastIndex}`
  if (state.tree === undefined || !isOnlyVoter(state.tree, peerId)) throw new CodedError('E_CELL_STATE_CORRUPT', what)
  throw new CodedError('E_CELL_LOG_CORRUPT', `the Raft log has lost entries: ${what}`, {
    hint: suggest`this node is the only voter of its cell, and still has its state; run ${ASK_RECOVER}`,
  })
}

/** A state that can be read until it is closed. */
export interface OpenTree {
  readonly tree: Tree
  /** Idempotent. */
  readonly close: () => Promise<void>
}

/**
 * Opens the stored state of a stopped node without its log.
 *
 * @param directory - `<store>/cell`
 * @returns undefined when there is none, or it is damaged
 */
export async function openStoredState(directory: string): Promise<OpenTree | undefined> {
  const path = join(directory, 'state')
  if (!existsSync(path)) return undefined
  let database: Database | undefined
  let tree: Tree | undefined
  const close = async () => database?.close()
  try {
    // A failed read is thrown as well, so nobody needs to be told.
    const onFatal = () => undefined
    database = await openDatabase(path, { ...STATE_DATABASE, onFatal })
    tree = (await StateStore.open({ database, directory: path, onFatal }, new Uint8Array())).tree
    return tree && { tree, close }
  } catch (error) {
    if (['E_STORAGE_CORRUPT', 'E_CELL_STATE_CORRUPT'].includes(codeOf(error))) return undefined
    throw error
  } finally {
    if (tree === undefined) await close()
  }
}

function isOnlyVoter(tree: Tree, peerId: string): boolean {
  const own = currentMembers(tree).find((member) => member.peerId === peerId)
  if (own === undefined) return false
  const { voters } = configurationOf(tree)
  return voters.length === 1 && voters[0] === own.id
}
