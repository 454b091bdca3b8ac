import { elsewhere, suggest } from '../../protocols/shared/advice.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import type { CommitCertificate, Validator } from '../../wasm/bft/types.ts'
import type { EpochHeader } from '../chain/types.ts'
import { equalBytes } from './bytes.ts'
import { powerAmong, sum, verifyCertificate, type Signed } from './certificate.ts'
import { isRecovery, requireSigners } from './recovery.ts'
import type { Verifier } from './strict.ts'
import { cidText } from './text.ts'

/** A set, with the CID that headers name it by. */
export interface ValidatorSet {
  readonly cid: Uint8Array
  readonly validators: readonly Validator[]
}

/** The latest trusted point: the genesis (height 0), a checkpoint, or a verified epoch. */
export interface Trusted {
  readonly mesh: Uint8Array
  readonly height: number
  /** Unix ms */
  readonly time: number
  /** The CID of the header, or of the genesis. */
  readonly cid: Uint8Array
  /** who decides `height + 1` */
  readonly next: ValidatorSet
  /** The height of the last recovery up to it, if there was one. */
  readonly recovered?: number | undefined
}

/** An epoch that is to be verified. */
export interface Target {
  readonly header: EpochHeader
  /** The CID of the header's bytes. */
  readonly cid: Uint8Array
  /** who decided it */
  readonly validators: ValidatorSet
  readonly certificate: CommitCertificate
  /** A later recovery on the path has an earlier time, so this epoch may lie in the future. */
  readonly isRewound?: boolean
}

export interface TrustPolicy {
  /** How long a former set's signatures are trusted, in ms. Within this time, liars can still be held to account. */
  readonly trustingMs: number
  /** Unix ms */
  readonly now: number
  readonly verify: Verifier
}

/** How long former validators are trusted unless the policy says otherwise: 14 days. */
export const DEFAULT_TRUSTING_MS = 14 * 86_400_000
/** How much a validator's clock may be ahead of this one. */
export const MAX_CLOCK_AHEAD_MS = 10_000

/**
 * Moves trust from one epoch to a later one, over any number between: more than 1/3 of the trusted power (so at least
 * one honest validator of it) and more than 2/3 of the target's own set have signed the target (docs/internals/consensus.md,
 * "What a stranger can verify"). The next epoch must have the very set that the trusted one names. A recovery epoch
 * needs more than half of the trusted power.
 *
 * @throws {CodedError} E_LIGHT_MESH | E_LIGHT_CHAIN | E_LIGHT_CLOCK | E_LIGHT_TRUST_EXPIRED | E_LIGHT_CERTIFICATE | E_LIGHT_OVERLAP |
 *   E_LIGHT_RECOVERY
 */
export function verifySkip(trusted: Trusted, target: Target, policy: TrustPolicy): Signed {
  const { header } = target
  requireFresh(trusted, policy)
  // A recovery may bring the time back.
  if (header.height <= trusted.height || (header.time <= trusted.time && !isRecovery(header))) {
    throw broken(header.height, `its height or its time is not later than that of epoch ${trusted.height}`)
  }
  if (!equalBytes(header.mesh, trusted.mesh)) throw foreign(header.mesh, trusted.mesh)
  if (isRecovery(header)) {
    const signed = verifyTarget(target, policy)
    requireSigners(trusted.next.validators, target, signed)
    return signed
  }
  if (header.recovery?.height !== trusted.recovered) {
    throw broken(header.height, `a recovery lies between it and epoch ${trusted.height}, and the path does not show it`)
  }
  const isNext = header.height === trusted.height + 1
  if (isNext && !equalBytes(header.previous, trusted.cid)) {
    throw broken(header.height, `it does not link to the trusted epoch ${trusted.height}`)
  }
  if (isNext && !equalBytes(header.validators, trusted.next.cid)) {
    throw broken(header.height, `its validators are not those that epoch ${trusted.height} names`)
  }
  const signed = verifyTarget(target, policy)
  if (!isNext) requireOverlap(trusted, header.height, signed)
  return signed
}

/**
 * Checks the rules that an epoch must satisfy by itself, whatever the root of trust.
 *
 * @throws {CodedError} E_LIGHT_CHAIN | E_LIGHT_CLOCK | E_LIGHT_CERTIFICATE
 */
export function verifyTarget(target: Target, { now, verify }: TrustPolicy): Signed {
  const { header, cid, validators, certificate, isRewound = false } = target
  const { height, mesh, time } = header
  if (time > now + MAX_CLOCK_AHEAD_MS && !isRewound) throw fromTheFuture(height, time, now)
  if (!equalBytes(header.validators, validators.cid)) throw broken(height, 'the attached validator set does not match')
  if (certificate.height !== height || !equalBytes(certificate.value, cid)) {
    throw new CodedError(
      'E_LIGHT_CERTIFICATE',
      `the certificate attached to epoch ${height} belongs to another epoch (height ${certificate.height}, value ${cidText(certificate.value)})`,
      { hint: 'the parts of the file do not belong together; get the epoch from another node' },
    )
  }
  return verifyCertificate(validators.validators, certificate, mesh, verify)
}

/** @throws {CodedError} E_LIGHT_TRUST_EXPIRED when keys of that time may have been sold since */
export function requireFresh({ height, time }: Trusted, { trustingMs, now }: TrustPolicy): void {
  if (now - time <= trustingMs) return
  const root = height === 0 ? 'the genesis' : `epoch ${height}`
  const [age, limit] = [now - time, trustingMs].map((ms) => `${Number((ms / 86_400_000).toPrecision(3))} days`)
  throw new CodedError(
    'E_LIGHT_TRUST_EXPIRED',
    `${root} is ${age} old, but its validators are trusted for only ${limit}, because their keys could since have signed another history`,
    {
      hint: 'give --checkpoint HEIGHT:CID from somebody you trust: either the checkpoint that was printed when the proof was made, or a recent epoch that the file was exported from',
    },
  )
}

export function requireOverlap(trusted: Trusted, height: number, { signers }: Signed): void {
  const [known, whole] = [powerAmong(trusted.next.validators, signers), sum(trusted.next.validators)]
  if (known * 3 > whole) return
  throw new CodedError(
    'E_LIGHT_OVERLAP',
    `the validators of epoch ${trusted.height} that signed epoch ${height} have only ${known} of ${whole} of the power, but more than a third is needed`,
    {
      hint: 'use the checkpoint that the export printed, or export the epoch again on a node that has the epochs between them',
    },
  )
}

export function broken(height: number, why: string): CodedError {
  return new CodedError('E_LIGHT_CHAIN', `epoch ${height} does not belong to this chain: ${why}`, {
    hint: 'the certificate was forged or altered; get the epoch from another node',
  })
}

export function foreign(mesh: Uint8Array, expected: Uint8Array): CodedError {
  return new CodedError('E_LIGHT_MESH', `it belongs to the mesh ${cidText(mesh)}, not to ${cidText(expected)}`, {
    hint: 'compare the mesh ids, and give the genesis of the mesh that you mean',
  })
}

function fromTheFuture(height: number, time: number, now: number): CodedError {
  const ahead = Math.round((time - now) / 1000)
  return new CodedError('E_LIGHT_CLOCK', `epoch ${height} is ${ahead} s ahead of the clock of this machine`, {
    hint: suggest`check the clock of this machine. If it is right, do not trust the epoch, because the validators’ clocks were ahead; their operators can correct that with ${elsewhere('time reset', [], { on: 'cells' })}`,
  })
}
