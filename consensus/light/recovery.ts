import { CodedError } from '../../protocols/shared/errors.ts'
import type { Break, EpochHeader } from '../chain/types.ts'
import { powerAmong, sum, type Signed } from './certificate.ts'
import { cidText } from './text.ts'

/** A break in the chain: its operators continued it by hand after it had halted. */
export interface VerifiedRecovery extends Break {
  /** The CID of the recovery epoch; undefined where trust begins after it. */
  readonly cid: Uint8Array | undefined
  /**
   * `signers`: validators with more than half of the power that was trusted before it have signed it.
   * `checkpoint`: the reader has supplied its checkpoint, or that of a later epoch.
   */
  readonly acceptedBy: 'signers' | 'checkpoint'
}

export function isRecovery({ height, recovery }: EpochHeader): boolean {
  return recovery?.height === height
}

/**
 * Two groups that cannot reach each other may each recover the chain in good faith. Only one of them has more than half.
 *
 * @throws {CodedError} E_LIGHT_RECOVERY unless more than half of the trusted power has signed the recovery epoch
 */
export function requireSigners(
  trusted: Signed['signers'],
  { header, cid }: { header: EpochHeader; cid: Uint8Array },
  { signers }: Signed,
): void {
  const [known, whole] = [powerAmong(trusted, signers), sum(trusted)]
  if (known * 2 > whole) return
  const share = `${Math.floor((100 * known) / whole)} %`
  throw unaccepted(
    { header, cid },
    `validators with only ${share} of the earlier power signed the recovery; without --checkpoint, more than half must have signed`,
  )
}

export function unaccepted({ header, cid }: { header: EpochHeader; cid: Uint8Array }, why: string): CodedError {
  return new CodedError(
    'E_LIGHT_RECOVERY',
    `the chain has a break: it halted after epoch ${header.recovery!.after} and was recovered at epoch ${header.height}, and ${why}`,
    {
      hint: `ask an operator whom you trust whether the recovery is genuine; if it is, add --checkpoint ${header.height}:${cidText(cid)}`,
    },
  )
}

/** A break in JSON. */
export interface RecoveryRow extends Omit<VerifiedRecovery, 'cid'> {
  readonly cid: string | null
}

export function recoveryRow({ cid, ...recovery }: VerifiedRecovery): RecoveryRow {
  return { ...recovery, cid: cid === undefined ? null : cidText(cid) }
}

/** One sentence for people. */
export function recoveryText({ height, after, acceptedBy }: Omit<VerifiedRecovery, 'cid'>): string {
  const reason =
    acceptedBy === 'signers'
      ? 'more than half of the earlier power signed the recovery'
      : 'the recovery is accepted because of a checkpoint'
  return `the chain halted after epoch ${after} and was recovered at epoch ${height}; ${reason}`
}
