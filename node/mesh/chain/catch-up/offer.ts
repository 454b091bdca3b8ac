import type { PeerId } from '@libp2p/interface'
import { checkCertificate } from '../../../../consensus/chain/certificate.ts'
import {
  certificateCodec,
  checkFinal,
  cidOfSet,
  isWhole,
  stateCodec,
  type MeshState,
} from '../../../../consensus/chain/index.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { decodeExport, readEpoch, readHop, type ExportBytes } from '../../../../consensus/light/file.ts'
import { isRecovery, unaccepted } from '../../../../consensus/light/recovery.ts'
import { broken, foreign, verifySkip, type Target, type Trusted } from '../../../../consensus/light/skip.ts'
import { cidText, type Checkpoint } from '../../../../consensus/light/text.ts'
import { trustedFrom } from '../../../../consensus/light/verify-export.ts'
import { verifyStrict } from '../../../../consensus/light/strict.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { MAX_RANGE } from '../../../../protocols/sync/index.ts'
import type { Asking, Beginning } from '../checkpoint.ts'
import type { Source } from '../sync/sync-peers.ts'

/** A peer's newest epoch and a path to it. Its parts fit together, but nothing shows yet that they are genuine. */
export interface Offer {
  readonly content: ExportBytes
  readonly hops: readonly ReturnType<typeof readHop>[]
  readonly target: Target
}

/** @throws {CodedError} E_LIGHT_FILE, E_LIGHT_CHAIN, E_LIGHT_MESH */
export function readOffer(file: Uint8Array, mesh: Uint8Array): Offer {
  const content = decodeExport(file)
  const target = readEpoch(content)
  if (!equalBytes(target.header.mesh, mesh)) throw foreign(target.header.mesh, mesh)
  return { content, hops: content.path.map(readHop), target }
}

/**
 * Verifies an offer from a checkpoint, or else from this node's last epoch. The trusting period is the one that this
 * node already knows.
 *
 * @throws {CodedError} E_MESH_CHECKPOINT if the offer contradicts the checkpoint; E_LIGHT_NOT_KEPT, or as `verifySkip`
 */
export function verifyOffer({ hops, target }: Offer, state: MeshState, now: number, checkpoint?: Checkpoint): void {
  let trusted = trustedHead(state)
  if (checkpoint !== undefined) {
    const { height, cid } = checkpoint
    const hop = hops.find(({ header }) => header.height === height)
    const found = target.header.height === height ? target : hop
    if (found === undefined) throw new CodedError('E_LIGHT_NOT_KEPT', `the checkpoint’s epoch ${height} is not kept`)
    if (!equalBytes(found.cid, cid))
      throw new CodedError('E_MESH_CHECKPOINT', `epoch ${height} is ${cidText(found.cid)} there, not ${cidText(cid)}`)
    if (found === target) return
    trusted = trustedFrom(hop!)
  }
  // A clock that is behind must not extend the trusting period.
  const policy = { now: Math.max(now, target.header.time), trustingMs: state.policy.trustingMs, verify: verifyStrict }
  const ahead = hops.filter(({ header }) => header.height > trusted.height)
  const recovery = [...ahead, target].find(({ header }) => isRecovery(header))
  if (recovery !== undefined) throw unaccepted(recovery, 'this node has not accepted the recovery')
  for (const hop of ahead) {
    verifySkip(trusted, hop, policy)
    trusted = trustedFrom(hop)
  }
  verifySkip(trusted, target, policy)
}

function trustedHead({ mesh, height, time, head, validators, recovery }: MeshState): Trusted {
  return { mesh, height, time, cid: head, next: { cid: cidOfSet(validators), validators }, recovered: recovery?.height }
}

/**
 * Computes the state after an offer's epoch, which the caller trusts. The header identifies the state before it. The
 * certificate is fetched again, because a validator needs its vote extensions to build the next block.
 */
export async function completeOffer({ content, target }: Offer, peer: PeerId, asking: Asking): Promise<Beginning> {
  const { client, verify, signal } = asking
  const { height } = target.header
  const before = content.state ?? (await client.state(peer, height - 1, signal))
  for await (const { certificate } of client.range(peer, height, 1, signal)) {
    const final = checkFinal(stateCodec.decode(before), [content.epoch, certificate], verify)
    if (typeof final === 'string') throw broken(height, `it does not follow from the peer’s state (${final})`)
    const epoch = { value: final.value, block: content.epoch, certificate: certificateCodec.encode(final.certificate) }
    return { epoch, state: final.state, before }
  }
  throw new CodedError('E_SYNC_SHORT', `the peer did not send its epoch ${height}`)
}

/**
 * Checks that the chain can go on after an epoch, by the rule that `EpochIntake` applies to replayed ones.
 *
 * @throws {CodedError} E_EPOCH_EXTENSION if the epoch has neither its vote extensions nor a final successor
 */
export async function checkContinuable({ epoch, state }: Beginning, peer: PeerId, asking: Asking): Promise<void> {
  const { client, verify, signal } = asking
  if (isWhole(certificateCodec.decode(epoch.certificate))) return
  for await (const { block, certificate } of client.range(peer, state.height + 1, 1, signal))
    if (typeof checkFinal(state, [block, certificate], verify) !== 'string') return
  throw new CodedError(
    'E_EPOCH_EXTENSION',
    `the peer sent epoch ${state.height} without its vote extensions, and no final epoch after it`,
  )
}

/** @returns the height of the last of a peer's recent epochs that this key has provably signed, or 0 */
export async function lastSigned(key: Uint8Array, state: MeshState, source: Source, asking: Asking): Promise<number> {
  const { client, verify, signal } = asking
  // The peer goes on pruning, so only the newer half of its epochs is asked for.
  const count = Math.max(1, Math.min(MAX_RANGE, Math.ceil((source.height - source.lowest) / 2)))
  const from = Math.max(state.height - count, state.recovery?.height ?? 0) + 1
  const deciders = { mesh: state.mesh, validators: state.lastValidators }
  let last = 0
  for await (const epoch of client.range(source.peer, from, count, signal)) {
    const certificate = certificateCodec.decode(epoch.certificate)
    if (!certificate.signatures.some(({ validator }) => equalBytes(validator, key))) continue
    if (checkCertificate(deciders, certificate, certificate, verify) === undefined) last = certificate.height
  }
  return last
}
