import { CID } from 'multiformats/cid'
import { load, stateOf, type State, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { SnapshotMeta } from '../../../../consensus/raft/index.ts'
import { FROM_BACKUP, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { REJOIN } from '../log/log-records.ts'
import { isBroken, type KeptSnapshot, type SnapshotBlocks } from '../state/block-store.ts'
import type { StateStore } from '../state/state-store.ts'

interface Stores {
  readonly state: StateStore
  readonly blocks: SnapshotBlocks
}

/** The log depends on a snapshot that is lost, so the node cannot continue under its Raft id. */
export const LOST_HINT = suggest`this node does not vote. ${REJOIN}. If no member has the state, run ${FROM_BACKUP} with the latest backup`

/**
 * Whether the log's snapshot is missing from one of the stores although the state has reached it. That follows a
 * migration or damage. The node then takes a new snapshot, because other members may fetch it.
 */
export async function isOfferLost({ index, root }: SnapshotMeta, { state, blocks }: Stores): Promise<boolean> {
  if (index === 0 || state.applied < index) return false
  const cid = CID.decode(root)
  const tree = state.snapshot(cid)
  return tree === undefined || (hasSpare(tree) && !(await blocks.has(cid)))
}

/** Only a small state gets a spare copy of each snapshot. A large one would double the space and the writes. */
export function hasSpare({ top }: Tree): boolean {
  return (top?.count ?? 0) <= 131_072
}

/**
 * Reads a snapshot from the state store, or else from its spare copy.
 *
 * @throws {CodedError} E_CELL_BLOCK_MISSING, E_CELL_BLOCK_CORRUPT, E_STATE_DIVERGED
 */
export async function readSnapshot({ index, root }: KeptSnapshot, stores: Stores): Promise<State> {
  const state = stateOf(stores.state.snapshot(root) ?? (await readSpare(root, stores.blocks)))
  if (state.applied.index === index) return state
  throw new CodedError('E_STATE_DIVERGED', `the snapshot of index ${index} holds a state of ${state.applied.index}`)
}

/** @throws {CodedError} E_CELL_STATE_CORRUPT unless the log and the spare copy can replace the damaged state */
export async function requireSpare(snapshot: SnapshotMeta, blocks: SnapshotBlocks, damage: CodedError): Promise<void> {
  if (snapshot.index === 0 || (await blocks.has(CID.decode(snapshot.root)))) return
  throw new CodedError('E_CELL_STATE_CORRUPT', `${damage.message}, and this node has no other copy of the state`, {
    hint: suggest`nothing was changed, and ${LOST_HINT}`,
    cause: damage,
  })
}

async function readSpare(root: CID, blocks: SnapshotBlocks): Promise<Tree> {
  const release = await blocks.hold()
  try {
    return await load(root, async (cid) => (await blocks.get(cid)) ?? missing(cid))
  } catch (cause) {
    if (!isBroken(cause)) throw cause
    const message = `the state of the cell cannot be read here: ${messageOf(cause)}`
    throw new CodedError(codeOf(cause), message, { hint: LOST_HINT, cause })
  } finally {
    release()
  }
}

function missing(cid: CID): never {
  throw new CodedError('E_CELL_BLOCK_MISSING', `block ${cid.toString()} of a snapshot is not here`)
}
