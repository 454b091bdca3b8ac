import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { CID } from 'multiformats/cid'
import { initialState, stateOf, withWholeLog, type State } from '../../../../consensus/cell-state/index.ts'
import {
  ANY_ROOT,
  checkChain,
  meshIdOf,
  type Certificate,
  type Genesis,
  type Member,
} from '../../../../protocols/admission/index.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { peerIdFromString } from '@libp2p/peer-id'
import type { Io } from '../../../base/cli/io.ts'
import { loadConfig } from '../../../base/config/node-config.ts'
import { applyConfiguredPaths, resolvePaths } from '../../../base/config/paths.ts'
import { requireDrives } from '../../../base/host/drives.ts'
import { requireMembership } from '../../membership/index.ts'
import { peerIdOfKey } from '../../../base/sealing/node-key.ts'
import { acquireLock } from '../../../base/storage/lock.ts'
import { becomeOwner } from '../../../base/system/owner.ts'
import { finishSwap } from './directory-swap.ts'
import { openStoredState } from '../log/log-behind.ts'
import type { LogOwner } from '../log/log.ts'
import { openCellStores } from '../open.ts'
import { readSnapshot } from './restore.ts'
import { loadCommands } from '../command-table.ts'

/** The cell of a full node that does not run. */
export interface StoppedCell {
  /** `<store>/cell` */
  readonly directory: string
  /** The node's main database. */
  readonly data: string
  readonly owner: LogOwner
  readonly self: Member
  readonly genesis: Genesis
  /** The node's directory, and its own certificate. */
  readonly root: string
  readonly certificate: Certificate | undefined
  /** The addresses that the node dials at its start. */
  readonly bootstrap: readonly string[]
}

/**
 * Holds the lock of the node's directory while `work` runs.
 *
 * @throws {CodedError} E_LOCKED while the node runs, E_MEMBERSHIP_MISSING, E_NOT_IN_ROLE
 */
export async function withStoppedCell<T>(
  io: Pick<Io, 'flags' | 'env' | 'note'>,
  work: (cell: StoppedCell) => Promise<T>,
): Promise<T> {
  const { flags, env } = io
  if (flags.api !== undefined)
    throw new CodedError('E_USAGE', 'this command changes the directory of a stopped node, so it cannot use an API', {
      hint: 'run it on that machine, without --api and KAIROS_API',
    })
  const given = resolvePaths({ path: flags.path, env })
  const { config } = await loadConfig({ path: given.config, env })
  const paths = applyConfiguredPaths(given, config)
  const { genesis, chain } = await requireMembership(paths)
  // The time is 0 because a node whose certificate has expired still has its state.
  const self = checkChain(genesis, chain, peerIdFromString(await peerIdOfKey(paths.key)), 0, ANY_ROOT)
  if (self.role !== 'full')
    throw new CodedError('E_NOT_IN_ROLE', `a ${self.role} node has no copy of its cell's state`, {
      hint: 'run the command on a full node of the cell',
    })
  becomeOwner(paths, io)
  const lock = await acquireLock(paths.lock)
  try {
    const directory = resolve(paths.data, '../cell')
    await requireDrives(paths, env)
    await finishSwap(directory)
    const owner = { meshId: meshIdOf(genesis), peerId: self.peerId, cell: self.cell }
    return await work({
      directory,
      data: paths.data,
      owner,
      self,
      genesis,
      root: paths.root,
      certificate: chain.at(-1),
      bootstrap: config.network.bootstrap,
    })
  } finally {
    await lock.release()
  }
}

/** All that a node has of its cell's state. */
export interface SurvivingState {
  /** With every entry of the log applied. */
  readonly state: State
  /** How many of those entries the node did not know to be committed. */
  readonly unconfirmed: number
  /** Without those entries. */
  readonly committed: State
  /** Without the entries that only the log has. */
  readonly stored: State
  /** The log could not be read, so `state` is the stored state alone. */
  readonly isLogDamaged?: true
  /** Closes the stores from which `state` is read. Idempotent. */
  readonly close: () => Promise<void>
}

/** @returns undefined if the node has never had any state. @throws {CodedError} as `openCellStores` */
export async function openSurvived(
  stopped: Pick<StoppedCell, 'directory' | 'owner'>,
): Promise<SurvivingState | undefined> {
  const { directory } = stopped
  if (!existsSync(directory)) return undefined
  try {
    if (existsSync(resolve(directory, 'log'))) return await openWithLog(stopped)
  } catch (error) {
    if (codeOf(error) !== 'E_CELL_LOG_CORRUPT') throw error
  }
  const stored = await openStoredState(directory)
  if (stored === undefined) return undefined
  const state = stateOf(stored.tree)
  return { state, committed: state, stored: state, unconfirmed: 0, isLogDamaged: true, close: stored.close }
}

async function openWithLog({
  directory,
  owner,
}: Pick<StoppedCell, 'directory' | 'owner'>): Promise<SurvivingState | undefined> {
  const stores = await openCellStores({ ...owner, directory, onFatal: () => undefined })
  let survived: SurvivingState | undefined
  try {
    const { snapshot, entries, hardState } = await stores.log.read()
    const { tree, applied } = stores.state
    let start = tree === undefined ? initialState() : stateOf(tree)
    if (snapshot.index > applied)
      start = await readSnapshot({ index: snapshot.index, root: CID.decode(snapshot.root) }, stores)
    const commands = await loadCommands()
    const committed = withWholeLog(
      start,
      entries.filter(({ index }) => index <= hardState.commit),
      commands,
    )
    const state = withWholeLog(committed, entries, commands)
    stores.state.throwIfFailed()
    const { index } = state.applied
    const unconfirmed = index - Math.max(hardState.commit, start.applied.index)
    if (index > 0) survived = { state, committed, stored: start, unconfirmed, close: () => stores.close() }
    return survived
  } finally {
    if (survived === undefined) await stores.close()
  }
}
