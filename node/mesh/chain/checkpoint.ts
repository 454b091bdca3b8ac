import type { PeerId } from '@libp2p/interface'
import { checkCertificate } from '../../../consensus/chain/certificate.ts'
import {
  certificateCodec,
  checkFinal,
  cidOf,
  cidOfSet,
  headerOf,
  openBlock,
  plain,
  stateCodec,
  type MeshState,
  type OpenedBlock,
  type Verify,
} from '../../../consensus/chain/index.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { cidText, type Checkpoint } from '../../../consensus/light/text.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { SyncClient, SyncEpoch } from '../../../protocols/sync/index.ts'
import type { ChainStore, StoredEpoch } from './chain.ts'

/** The epoch and state at which this node's chain continues when it skips epochs. */
export interface Beginning {
  readonly epoch: StoredEpoch
  readonly state: MeshState
  /** The encoded state before the epoch, if it is known. */
  readonly before?: Uint8Array
}

/** What a node needs to fetch and check the epochs of a peer. */
export interface Asking {
  client: Pick<SyncClient, 'range' | 'state'>
  verify: Verify
  signal: AbortSignal
}

/**
 * Fetches a checkpoint's epoch and the state after it from a peer that has both. The peer need not be trusted: the
 * checkpoint identifies the epoch, the epoch identifies the next validators, and their signed header identifies the
 * state.
 */
export async function fetchCheckpoint(peer: PeerId, checkpoint: Checkpoint, asking: Asking): Promise<Beginning> {
  const { client, verify, signal } = asking
  const { height } = checkpoint
  const epochs = await Array.fromAsync(client.range(peer, height, 2, signal))
  const [at, next] = epochs
  if (at === undefined || next === undefined) throw new Error('the peer has no later epoch yet')
  const bytes = await client.state(peer, height, signal)
  const block = openAt(at, checkpoint)
  const state = stateCodec.decode(bytes)
  if (!equalBytes(cidOfSet(state.validators), block.header.nextValidators))
    throw new Error('the state has other validators')
  if (!equalBytes(cidOf(bytes), headerOf(next.block).state)) throw new Error('the state does not match the epoch')
  const followed = checkFinal(state, [next.block, next.certificate], verify)
  if (typeof followed === 'string') throw new Error(`the next epoch is not valid (${followed})`)
  const certificate = certificateOf(at, block, state, verify)
  return { epoch: { value: block.value, block: at.block, certificate }, state }
}

/** Verifies the certificate and strips its vote extensions, which are not checked here. The next epoch carries them. */
function certificateOf(
  { certificate }: SyncEpoch,
  { value }: OpenedBlock,
  { mesh, height, lastValidators: validators }: MeshState,
  verify: Verify,
): Uint8Array {
  const decoded = certificateCodec.decode(certificate)
  const code = checkCertificate({ mesh, validators }, decoded, { height, value }, verify)
  if (code !== undefined) throw new Error(`its certificate is not valid (${code})`)
  return certificateCodec.encode(plain(decoded))
}

function openAt({ block }: SyncEpoch, { height, cid }: Checkpoint): OpenedBlock {
  const opened = openBlock(block)
  if (typeof opened === 'string') throw new Error(`it cannot be read (${opened})`)
  if (opened.header.height === height && equalBytes(opened.value, cid)) return opened
  throw new Error(`the peer has ${cidText(opened.value)} at that height`)
}

/**
 * Checks that the stored epochs do not contradict the checkpoint.
 *
 * @throws {CodedError} E_MESH_CHECKPOINT
 */
export async function checkAgainst(chain: ChainStore, { height, cid }: Checkpoint): Promise<void> {
  const value = await chain.valueAt(height)
  if (value === undefined || equalBytes(value, cid)) return
  throw new CodedError(
    'E_MESH_CHECKPOINT',
    `epoch ${height} is ${cidText(value)} here, and mesh.checkpoint says ${cidText(cid)}`,
    {
      hint: 'one of the two belongs to a fork, which someone with old keys may have forged. Ask operators whom you trust which epoch they have. Then correct mesh.checkpoint, or move this node’s subdirectory `mesh` away',
    },
  )
}
