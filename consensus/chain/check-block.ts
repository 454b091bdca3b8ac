import { encode } from '../../protocols/shared/dag-cbor.ts'
import type { CommitCertificate } from '../../wasm/bft/types.ts'
import { equalBytes } from '../light/bytes.ts'
import { checkChain, type OpenedBlock } from './block.ts'
import { checkCertificate, isExtended, medianTime, witnessesOf, type Witness } from './certificate.ts'
import { hasEarlyClocks, judgeClocks } from './clocks.ts'
import {
  checkReports,
  namedBy,
  recompute,
  type Agree,
  type IncludedReport,
  type OpenReport,
  type Recomputed,
} from './reports.ts'
import type { Signatures, Verify } from './signed-bytes.ts'
import { transition } from './transition.ts'
import type { ComplexQ30, EpochHeader, MeshState } from './types.ts'
import { includesKey, proposerOf } from './validators.ts'

/** What checking and building need from outside; each answers the same on every machine. */
export interface EpochPorts extends Signatures {
  readonly openReport: OpenReport
  readonly agree: Agree
}

/**
 * Whether a block may follow on the state: recomputed bit for bit from the state and the block alone, cheap checks
 * first.
 *
 * @param held - the last epoch's certificate as this node has verified it; its signatures are not verified again
 * @returns the code of the first rule that it breaks
 */
export function checkBlock(
  state: MeshState,
  block: OpenedBlock,
  ports: EpochPorts,
  held: CommitCertificate | null = null,
): string | undefined {
  const { header } = block
  const chain = checkChain(state, header)
  if (chain !== undefined) return chain
  if (!equalBytes(header.proposer, proposerOf(state.validators, header.height, header.round))) return 'E_EPOCH_PROPOSER'
  const witnesses = readPrecommits(state, block)
  if (typeof witnesses === 'string') return witnesses
  if (header.time !== timeAfter(state, witnesses)) return 'E_EPOCH_TIME'
  const signed = checkPrecommits(state, block, ports, held)
  if (signed !== undefined) return signed
  const included = readReports(state, block, witnesses, ports)
  if (typeof included === 'string') return included
  const wrong = differing(header, recompute(state, included, ports.agree))
  if (wrong !== undefined) return wrong
  const { clocks = null } = judgeClocks(state, witnesses)
  if (!equalBytes(encode(header.clocks ?? null), encode(clocks))) return 'E_EPOCH_DECISION'
  const after = transition(state, block, ports)
  return typeof after === 'string' ? after : undefined
}

/** Later than the epoch before, whatever the clocks say. */
export function timeAfter(state: MeshState, witnesses: readonly Witness[]): number {
  return Math.max(state.time + 1, medianTime(witnesses))
}

function readPrecommits(state: MeshState, { precommits }: OpenedBlock): Witness[] | string {
  if (state.lastValidators.length === 0) return precommits === null ? [] : 'E_EPOCH_PRECOMMITS'
  if (precommits === null) return 'E_EPOCH_PRECOMMITS'
  const witnesses = witnessesOf(precommits, state.lastValidators, state.reporters.length)
  return witnesses === undefined || hasEarlyClocks(witnesses, state.policy) ? 'E_EPOCH_EXTENSION' : witnesses
}

function checkPrecommits(
  state: MeshState,
  { precommits }: OpenedBlock,
  ports: Signatures,
  held: CommitCertificate | null,
): string | undefined {
  if (precommits === null) return undefined
  const unchecked = signersBeyond(precommits, held)
  const verify: Verify = (key, ...claim) => !includesKey(unchecked, key) || ports.verify(key, ...claim)
  const of = { height: state.height, value: state.head }
  const code = checkCertificate({ mesh: state.mesh, validators: state.lastValidators }, precommits, of, verify)
  return code ?? (isExtended(state.mesh, precommits, verify) ? undefined : 'E_EPOCH_EXTENSION')
}

/** Returns the signers whose precommit, with its extension, is not in the held certificate byte for byte. */
function signersBeyond(
  { height, round, value, signatures }: CommitCertificate,
  held: CommitCertificate | null,
): Uint8Array[] {
  const known = held?.height === height && held.round === round && equalBytes(held.value, value) ? held.signatures : []
  const isKnown = ({ validator, signature, extension }: CommitCertificate['signatures'][number]): boolean => {
    const own = known.find((one) => equalBytes(one.validator, validator))
    if (own?.extension === undefined || extension === undefined || !equalBytes(own.signature, signature)) return false
    return equalBytes(own.extension.bytes, extension.bytes) && equalBytes(own.extension.signature, extension.signature)
  }
  return signatures.filter((one) => !isKnown(one)).map(({ validator }) => validator)
}

function readReports(
  state: MeshState,
  { reports }: OpenedBlock,
  witnesses: readonly Witness[],
  { openReport }: EpochPorts,
): IncludedReport[] | string {
  const named = namedBy(witnesses, state)
  return checkReports(reports, named, state, openReport)
}

function differing(header: EpochHeader, { t, median, decision, ...verdict }: Recomputed): string | undefined {
  const isSame = (a: ComplexQ30, b: ComplexQ30): boolean => a[0] === b[0] && a[1] === b[1]
  if (!isSame(header.t, t)) return 'E_EPOCH_T'
  if (!isSame(header.median, median)) return 'E_EPOCH_MEDIAN'
  const fields = ['collapsed', 'agreeingWeight', 'reportingWeight', 'totalWeight'] as const
  if (!fields.every((field) => header.decision[field] === decision[field])) return 'E_EPOCH_DECISION'
  const bytesOf = ({ reference, frequency, dissent, event, split }: typeof verdict): Uint8Array =>
    encode([reference ?? null, frequency ?? null, dissent ?? null, event ?? null, split ?? null])
  return equalBytes(bytesOf(header), bytesOf(verdict)) ? undefined : 'E_EPOCH_DECISION'
}
