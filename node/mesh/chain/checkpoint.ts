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
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { rest } from '../../../protocols/shared/pause.ts'
import type { SyncClient, SyncEpoch } from '../../../protocols/sync/index.ts'
import type { ChainStore, StoredEpoch } from './chain.ts'

const RETRY_MS = 1_000

/** The epoch and state at which this node's chain starts when it starts from a checkpoint. */
export interface Beginning {
  readonly epoch: StoredEpoch
  readonly state: MeshState
}

export interface FetchCheckpointInit {
  checkpoint: Checkpoint
  client: Pick<SyncClient, 'range' | 'state'>
  /** Connected nodes that keep epochs. */
  peers: () => readonly PeerId[]
  verify: Verify
  /** Reports why the checkpoint has not been fetched yet. */
  onProblem: (problem: CodedError) => void
  /** The peer says that a recovery is at that height, or has skipped it. */
  onRecovered?: (peer: PeerId) => void
  signal: AbortSignal
}

/**
 * Fetches a checkpoint's epoch and the state after it from any peer that has both. The peer need not be trusted: the
 * checkpoint identifies the epoch, the epoch identifies the next validators, and their signed header identifies the
 * state.
 *
 * @returns undefined if the signal aborted
 */
export async function fetchCheckpoint(init: FetchCheckpointInit): Promise<Beginning | undefined> {
  const { peers, signal, onProblem } = init
  while (!signal.aborted) {
    if (peers().length === 0) onProblem(nobody(init.checkpoint))
    for (const peer of peers()) {
      try {
        return await fetchFrom(peer, init)
      } catch (error) {
        if (signal.aborted) return undefined
        if (codeOf(error) === 'E_SYNC_RECOVERED') init.onRecovered?.(peer)
        onProblem(notThere(init.checkpoint, error))
      }
    }
    await rest(RETRY_MS, signal)
  }
  return undefined
}

async function fetchFrom(
  peer: PeerId,
  { checkpoint, client, verify, signal }: FetchCheckpointInit,
): Promise<Beginning> {
  const { height } = checkpoint
  const epochs: SyncEpoch[] = []
  for await (const epoch of client.range(peer, height, 2, signal)) epochs.push(epoch)
  const [at, next] = epochs
  if (at === undefined || next === undefined) throw new Error('the peer has not got past it')
  const bytes = await client.state(peer, height, signal)
  const block = openAt(at, checkpoint)
  const state = stateCodec.decode(bytes)
  if (!equalBytes(cidOfSet(state.validators), block.header.nextValidators)) throw new Error('the state is of others')
  if (!equalBytes(cidOf(bytes), headerOf(next.block).state)) throw new Error('the state is another')
  const followed = checkFinal(state, [next.block, next.certificate], verify)
  if (typeof followed === 'string') throw new Error(`the epoch after it does not hold (${followed})`)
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
  if (code !== undefined) throw new Error(`its certificate does not hold (${code})`)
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
  const epoch = await chain.epoch(height)
  if (epoch === undefined || equalBytes(epoch.value, cid)) return
  throw new CodedError(
    'E_MESH_CHECKPOINT',
    `epoch ${height} is ${cidText(epoch.value)} here, and mesh.checkpoint says ${cidText(cid)}`,
    {
      hint:
        'one of the two belongs to a fork, which someone with old keys may have forged: ask operators that you ' +
        'trust which one is theirs; then correct mesh.checkpoint, or move the directory mesh of this node away',
    },
  )
}

function nobody({ height }: Checkpoint): CodedError {
  return new CodedError('E_SYNC_NOBODY', `nobody is connected who could bring epoch ${height}`, {
    hint: 'check with kairos peers that a full node or a witness of the mesh is connected',
  })
}

function notThere({ height }: Checkpoint, error: unknown): CodedError {
  const code = error instanceof CodedError ? error.code : 'E_MESH_CHECKPOINT'
  return new CodedError(code, `the chain cannot begin at epoch ${height} yet: ${messageOf(error)}`, {
    hint: 'states are stored for every 256th epoch: choose one that a connected node still has, or unset mesh.checkpoint',
    cause: error,
  })
}
