import { elsewhere, quoted, suggest } from '../../protocols/shared/advice.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { cidOf } from '../chain/cid.ts'
import type { EpochHeader } from '../chain/types.ts'
import { equalBytes } from './bytes.ts'
import type { Signed } from './certificate.ts'
import { decodeExport, readEpoch, readHop, type ExportBytes } from './file.ts'
import { readGenesis, type LightGenesis } from './genesis.ts'
import { foundingSet } from './powers.ts'
import { isRecovery, unaccepted, type VerifiedRecovery } from './recovery.ts'
import {
  DEFAULT_TRUSTING_MS,
  foreign,
  verifySkip,
  verifyTarget,
  type Target,
  type Trusted,
  type TrustPolicy,
  type ValidatorSet,
} from './skip.ts'
import { verifyStrict, type Verifier } from './strict.ts'
import { cidText, type Checkpoint } from './text.ts'
import { trustingMsIn } from './trusting-period.ts'
import { encodeSet, readSet } from './wire.ts'

/** What the reader knows already, and not from the file: the mesh, a checkpoint, or both. */
export interface ExportTrust {
  /** mesh id, 36 bytes: the CID of the genesis */
  readonly mesh?: Uint8Array | undefined
  /** a recent epoch that somebody trusted vouches for; trust begins there and not at the genesis */
  readonly checkpoint?: Checkpoint | undefined
  /** Checkpoints of recoveries that the reader accepts. Trust begins at the last one that the file passes. */
  readonly recoveries?: readonly Checkpoint[] | undefined
  /** Unix ms */
  readonly now: number
  /**
   * The trusting period, from an epoch that the reader already trusts. The default is that of the checkpoint if the file
   * has the state that the checkpoint names, and otherwise 14 days, as in a genesis.
   */
  readonly trustingMs?: number | undefined
  readonly verify?: Verifier | undefined
}

/** What an exported epoch says, and why that is believed. */
export interface VerifiedExport extends Signed {
  readonly trust: 'genesis' | 'checkpoint'
  /** the mesh's name and id, as its genesis has them */
  readonly name: string
  readonly mesh: Uint8Array
  /** The heights of the verified path, from the genesis (0) or the checkpoint to the epoch. */
  readonly path: readonly number[]
  /** The breaks on that path, and the last one before it, oldest first. Empty for a chain that was never recovered. */
  readonly recoveries: readonly VerifiedRecovery[]
  /** The CID of the header. */
  readonly cid: Uint8Array
  readonly header: EpochHeader
  /** the file's content: the block's lists, and the state if it has one, belong to the header */
  readonly content: ExportBytes
}

/**
 * Verifies an exported epoch by what the reader trusts. The file itself is not trusted.
 *
 * @throws {CodedError} E_LIGHT_FILE: it is no exported epoch. Else it proves nothing: E_LIGHT_UNTRUSTED | E_LIGHT_MESH
 *   | E_LIGHT_CHECKPOINT | E_LIGHT_TRUST_EXPIRED | E_LIGHT_CLOCK | E_LIGHT_CHAIN | E_LIGHT_CERTIFICATE |
 *   E_LIGHT_OVERLAP | E_LIGHT_RECOVERY
 */
export function verifyExport(bytes: Uint8Array, trust: ExportTrust): VerifiedExport {
  const content = decodeExport(bytes)
  const target = readEpoch(content)
  const mesh = cidOf(content.genesis)
  if (trust.mesh === undefined && trust.checkpoint === undefined) throw untrusted(mesh)
  if (trust.mesh !== undefined && !equalBytes(mesh, trust.mesh)) throw foreign(mesh, trust.mesh)
  const genesis = readGenesis(content.genesis)
  const hops = content.path.map(readHop)
  const checkpoint = checkpointOf(trust, [...hops, target])
  const policy = {
    now: trust.now,
    trustingMs: trust.trustingMs ?? periodAt(checkpoint, hops, content) ?? DEFAULT_TRUSTING_MS,
    verify: trust.verify ?? verifyStrict,
  }
  const walk = checkpoint === undefined ? fromGenesis : fromCheckpoint(checkpoint)
  const { signed, path, passed } = walk({ mesh, genesis, hops }, target, policy)
  const { cid, header } = target
  const kind = checkpoint === undefined ? 'genesis' : 'checkpoint'
  const recoveries = recoveriesOn([...passed, target], checkpoint)
  return { trust: kind, name: genesis.name, mesh, path, recoveries, cid, header, content, ...signed }
}

/** The file cannot choose the period: the reader's checkpoint names the header, and the header names the state. */
function periodAt(
  checkpoint: Checkpoint | undefined,
  [first]: readonly Hop[],
  { firstState }: ExportBytes,
): number | undefined {
  if (checkpoint === undefined || first === undefined || firstState === undefined) return undefined
  const isNamed = equalBytes(first.cid, checkpoint.cid) && equalBytes(first.header.state, cidOf(firstState))
  return isNamed ? trustingMsIn(firstState) : undefined
}

/** The reader's checkpoint, or a later recovery in the file that the reader accepts. */
function checkpointOf({ checkpoint, recoveries = [] }: ExportTrust, epochs: readonly Target[]): Checkpoint | undefined {
  const isInFile = ({ height, cid }: Checkpoint): boolean =>
    epochs.some((epoch) => epoch.header.height === height && equalBytes(epoch.cid, cid))
  const later = recoveries.filter((one) => one.height > (checkpoint?.height ?? 0) && isInFile(one))
  return later.toSorted((a, b) => a.height - b.height).at(-1) ?? checkpoint
}

function recoveriesOn(passed: readonly Target[], checkpoint: Checkpoint | undefined): VerifiedRecovery[] {
  return passed.flatMap(({ header, cid }): VerifiedRecovery[] => {
    const isRoot = header.height === checkpoint?.height
    if (header.recovery === undefined || !(isRoot || isRecovery(header))) return []
    const acceptedBy = isRoot ? 'checkpoint' : 'signers'
    return [{ ...header.recovery, cid: isRecovery(header) ? cid : undefined, acceptedBy }]
  })
}

interface Walk {
  readonly signed: Signed
  readonly path: readonly number[]
  /** The epochs of the file's path that were verified or trusted. */
  readonly passed: readonly Hop[]
}

/** What a file says besides its epoch. */
interface TrustPath {
  readonly mesh: Uint8Array
  readonly genesis: LightGenesis
  readonly hops: readonly Hop[]
}

function fromGenesis({ mesh, genesis, hops }: TrustPath, target: Target, policy: TrustPolicy): Walk {
  const next = readSet(encodeSet(foundingSet(genesis.operators)))
  return along({ mesh, height: 0, time: genesis.created, cid: mesh, next }, hops, target, policy)
}

/** The file's path may begin before the checkpoint. That part is not checked. */
function fromCheckpoint(checkpoint: Checkpoint) {
  return ({ mesh, hops }: TrustPath, target: Target, policy: TrustPolicy): Walk => {
    if (!equalBytes(target.header.mesh, mesh)) throw foreign(target.header.mesh, mesh)
    if (target.header.height === checkpoint.height) {
      requireSame(checkpoint, target.cid)
      return { signed: verifyTarget(target, policy), path: [checkpoint.height], passed: [] }
    }
    const at = hops.findIndex(({ header }) => header.height === checkpoint.height)
    const first = hops[0] ?? target
    if (at < 0 && isRecovery(first.header) && first.header.height > checkpoint.height)
      throw unaccepted(first, `the file has no path from the checkpoint ${checkpoint.height} to the epoch`)
    if (at < 0) throw notPassed(checkpoint, target.header.height)
    requireSame(checkpoint, hops[at]!.cid)
    return { ...along(trustedFrom(hops[at]!), hops.slice(at + 1), target, policy), passed: hops.slice(at) }
  }
}

type Hop = Target & { readonly next: ValidatorSet }

export function along(root: Trusted, hops: readonly Hop[], target: Target, policy: TrustPolicy): Walk {
  let trusted = root
  const path = [root.height]
  const recoveries = [...hops, target].map(({ header }) => header).filter(isRecovery)
  for (const hop of hops) {
    const isRewound = recoveries.some(({ height, time }) => height > hop.header.height && time < hop.header.time)
    verifySkip(trusted, { ...hop, isRewound }, policy)
    trusted = trustedFrom(hop)
    path.push(trusted.height)
  }
  return { signed: verifySkip(trusted, target, policy), path: [...path, target.header.height], passed: hops }
}

/** Turns a verified epoch or a checkpoint into the trusted starting point for the next hop. */
export function trustedFrom({ header: { mesh, height, time, recovery }, cid, next }: Hop): Trusted {
  return { mesh, height, time, cid, next, recovered: recovery?.height }
}

function requireSame(checkpoint: Checkpoint, cid: Uint8Array): void {
  if (equalBytes(checkpoint.cid, cid)) return
  throw new CodedError(
    'E_LIGHT_CHECKPOINT',
    `epoch ${checkpoint.height} of the file is ${cidText(cid)}, and the checkpoint says ${cidText(checkpoint.cid)}`,
    {
      hint: 'the file and the checkpoint belong to different histories; confirm the checkpoint with several people whom you trust',
    },
  )
}

function notPassed({ height }: Checkpoint, target: number): CodedError {
  if (target < height) {
    return new CodedError(
      'E_LIGHT_CHECKPOINT',
      `epoch ${target} is before the checkpoint ${height}, and a checkpoint vouches only for later epochs`,
      {
        hint: `ask somebody you trust for a checkpoint at epoch ${target} or before it`,
      },
    )
  }
  return new CodedError('E_LIGHT_CHECKPOINT', `the path in the file does not pass the checkpoint ${height}`, {
    hint: suggest`export a file that begins at the checkpoint: ${quoted(elsewhere('epoch export', [`${target}`, '--from', `${height}`]), '')}`,
  })
}

function untrusted(mesh: Uint8Array): CodedError {
  return new CodedError(
    'E_LIGHT_UNTRUSTED',
    `the file claims to belong to the mesh ${cidText(mesh)}, but nothing trusted was given to check that against`,
    {
      hint: 'give --genesis with the genesis file or the mesh id that you got from the operators of that mesh, or give --checkpoint',
    },
  )
}
