import type { CommitCertificate } from '../../../wasm/bft/types.ts'
import { equalBytes } from '../../light/bytes.ts'
import { powersOf } from '../../light/powers.ts'
import type { OpenedBlock } from '../block.ts'
import { buildBlock } from '../build-block.ts'
import { checkCertificate } from '../certificate.ts'
import { certificateCodec } from '../certificate-codec.ts'
import type { EpochPorts } from '../check-block.ts'
import { bytes, defineCanonical, tuple } from '../fields.ts'
import { survivingMotions } from '../governance.ts'
import { MAX_STATE_BYTES } from '../limits.ts'
import { cidOfSet } from '../set-codec.ts'
import { voteBody } from '../signed-bytes.ts'
import { encodedState, stateCodec } from '../state-codec.ts'
import type { MeshState, Operator, RecoveryRecord } from '../types.ts'
import { proposerOf } from '../validators.ts'

/** A certificate of 64 validators without vote extensions. */
const MAX_SIGNATURES_BYTES = 8192
const NOTHING = { reports: [], attestations: [], governance: [], evidence: [] }

/** What the validators of a recovery sign: a state with the new validator set, and the empty epoch that follows on it. */
export interface Statement {
  readonly state: MeshState
  readonly record: RecoveryRecord
  readonly block: OpenedBlock
  readonly blockBytes: Uint8Array
}

/** A statement that all of its validators have signed. */
export interface Recovery {
  readonly statement: Statement
  readonly certificate: CommitCertificate
  /** As it is stored and sent. */
  readonly bytes: Uint8Array
}

const recoveryCodec = defineCanonical(
  'recovery',
  MAX_STATE_BYTES + MAX_SIGNATURES_BYTES + 16,
  tuple<readonly [state: Uint8Array, certificate: Uint8Array]>(
    bytes(1, MAX_STATE_BYTES),
    bytes(1, MAX_SIGNATURES_BYTES),
  ),
)

/**
 * The state that a recovery epoch follows on. Revocations, the policy and the keys that were put out are kept.
 *
 * @param last - the state after the last final epoch
 */
export function recoveredState(
  last: MeshState,
  { operators, time, ...recovery }: RecoveryRecord & { operators: readonly Operator[]; time: number },
): MeshState {
  const validators = powersOf(operators)
  return {
    ...last,
    height: recovery.height - 1,
    time,
    operators,
    lastValidators: [],
    validators,
    nextValidators: validators,
    reporters: [],
    motions: survivingMotions(last, recovery.height - last.height),
    recovery,
  }
}

/** @param state - one that `recoveredState` has made */
export function statementOf(state: MeshState, ports: EpochPorts): Statement {
  const record = state.recovery!
  const by = { round: 0, proposer: proposerOf(state.validators, record.height, 0) }
  const { block, bytes: blockBytes } = buildBlock(state, NOTHING, null, by, ports)
  return { state, record, block, blockBytes }
}

/** A signature of a statement is a precommit of its epoch. @returns what is signed under `DOMAIN.vote` */
export function signedBody({ state, record, block }: Statement): Uint8Array {
  return voteBody(state.mesh, { height: record.height, round: 0, kind: 'precommit', value: block.value })
}

export function sealRecovery(statement: Statement, signatures: CommitCertificate['signatures']): Recovery {
  const certificate = { height: statement.record.height, round: 0, value: statement.block.value, signatures }
  const encoded = recoveryCodec.encode([encodedState(statement.state).bytes, certificateCodec.encode(certificate)])
  return { statement, certificate, bytes: encoded }
}

/**
 * Checks that the bytes are a recovery of this mesh that all of its validators have signed. Anybody can make such a
 * recovery with keys of their own, so the caller must also have a reason to follow it.
 *
 * @returns undefined when they are not
 */
export function openRecovery(mesh: Uint8Array, encoded: Uint8Array, ports: EpochPorts): Recovery | undefined {
  try {
    const [stateBytes, certificateBytes] = recoveryCodec.decode(encoded)
    const [state, certificate] = [stateCodec.decode(stateBytes), certificateCodec.decode(certificateBytes)]
    if (!equalBytes(state.mesh, mesh) || !isRecovered(state)) return undefined
    const statement = statementOf(state, ports)
    const epoch = { height: statement.record.height, value: statement.block.value }
    const isUnanimous = certificate.signatures.length === state.validators.length
    if (!isUnanimous || checkCertificate(state, certificate, epoch, ports.verify) !== undefined) return undefined
    return { statement, certificate, bytes: encoded }
  } catch {
    return undefined
  }
}

function isRecovered({ recovery, height, operators, lastValidators, validators, nextValidators }: MeshState): boolean {
  if (recovery?.height !== height + 1 || recovery.after >= height || lastValidators.length > 0) return false
  const set = cidOfSet(powersOf(operators))
  return validators.length > 0 && equalBytes(set, cidOfSet(validators)) && equalBytes(set, cidOfSet(nextValidators))
}
