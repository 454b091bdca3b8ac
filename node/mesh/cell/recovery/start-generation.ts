import { randomBytes } from 'node:crypto'
import { rm } from 'node:fs/promises'
import {
  configurationOf,
  entries,
  generationOf,
  nextGeneration,
  revocationOf,
  revocations,
  stateOf,
  type Generation,
  type Origin,
  type State,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { recordFork } from '../../../../consensus/cell-state/common-state.ts'
import { assertInvariant } from '../../../../protocols/shared/invariant.ts'
import { commitSwap, draftOf, finishSwap } from './directory-swap.ts'
import type { LogOwner } from '../log/log.ts'
import { CellMachine } from '../state/machine.ts'
import { openCellStores, type CellStores } from '../open.ts'
import type { Lookout } from './lookout.ts'
import { holdBackAll } from './openings.ts'
import { readSuperseded } from './superseded.ts'

export interface GenerationInit {
  /** `<store>/cell`. It need not exist; if it does, it is kept under another name. */
  directory: string
  owner: LogOwner
  origin: Origin
  /**
   * Seeks the other members. It is `diagnosed` if `kairos recover` has already judged who runs from what a started node
   * knows, and `new mesh` if no member could take the generation for its own cell.
   */
  lookout: Lookout | 'diagnosed' | 'new mesh'
  /** The agreed state to continue from. */
  tree: Tree
  /** That state without the entries that may never have been committed, if it has any. */
  committed?: Tree
  /** Must close the stores in `directory`, if `tree` is read from them. */
  beforeSwap?: () => Promise<void>
  cause: Generation['cause']
  /** The highest generation that is known from elsewhere, such as the chain. */
  above?: number
  /** Peer ids of nodes whose certificates are revoked with it. */
  revoke?: readonly string[]
  stolen?: readonly string[]
}

/**
 * Starts a new generation of the cell in the directory of a stopped node, whose lock the caller holds. The node is the
 * only voter, open tickets are void and revocations are kept. After a crash the directory holds either generation, whole.
 *
 * Every restore and recovery passes here, so both guards are here: no member may still run, and all access is held back.
 *
 * @returns the generation, and where the previous stores are kept if there were any
 * @throws {CodedError} E_RECOVERY_REFUSED; E_CERT_REVOKED when the state has revoked this node; E_STATE_FORMAT; errors of the disk
 */
export async function startGeneration(init: GenerationInit): Promise<Generation & { kept: string | undefined }> {
  const { directory, owner, tree, cause, lookout, revoke, stolen } = init
  if (typeof lookout !== 'string') await lookout.requireSilence(cause)
  await finishSwap(directory)
  const above = Math.max(init.above ?? 0, (await readSuperseded(directory))?.number ?? 0)
  const draft = draftOf(directory)
  await rm(draft, { recursive: true, force: true })
  // A failed write is thrown as well, so nobody needs to be told.
  const stores = await openCellStores({ ...owner, directory: draft, onFatal: () => undefined })
  let generation: Generation
  try {
    const start = { by: owner.peerId, cause, above, revoke, stolen, time: Date.now(), id: randomBytes(16) }
    const held = await holdBackAll(tree, init.origin, owner.peerId)
    const state = nextGeneration(stateOf(held), { ...start, incarnation: stores.log.incarnation })
    generation = generationOf(state.tree)!
    const isRevoked = ({ peerId }: { peerId: string }): boolean => revocationOf(state.tree, peerId) !== undefined
    assertInvariant([...revocations(tree)].every(isRevoked), 'a new generation would revive a revoked key')
    assertInvariant(configurationOf(state.tree).voters.length === 1, 'a new generation would count on an old vote')
    await writeFirstState(stores, { ...state, tree: recordFork(state.tree, init.committed ?? tree) })
    await stores.close()
  } catch (error) {
    await stores.close()
    await rm(draft, { recursive: true, force: true })
    throw error
  }
  await init.beforeSwap?.()
  return { ...generation, kept: await commitSwap(directory) }
}

async function writeFirstState(stores: CellStores, { tree, applied: { index, term } }: State): Promise<void> {
  await stores.state.replaceAll(index, entries(tree))
  const machine = await CellMachine.open({ ...stores, onChanges: () => undefined, onReplaced: () => undefined })
  const { configuration } = machine
  const { root } = await machine.snapshot()
  await stores.log.setRaftId(configuration.voters[0]!)
  const snapshot = { index, term, configuration, root }
  await stores.log.append({ entries: [], hardState: { term, vote: 0, commit: index }, snapshot })
}
