import { equalBytes } from '../light/bytes.ts'
import { openAttestation, type OpenedAttestation } from './attestation-codec.ts'
import { problemOf, withOperator, type Draft } from './draft.ts'
import { DOMAIN, type Signatures } from './signed-bytes.ts'
import { countsSites, isVersion9 } from './sites.ts'
import type { Attestation, Operator } from './types.ts'
import { includesKey } from './validators.ts'

const SET_CODES = { last: 'E_ATTESTATION_LAST', full: 'E_ATTESTATION_FULL' }

/** Applies a cell's attestation. @returns a code when it is refused */
export function applyAttestation(draft: Draft, bytes: Uint8Array, signatures: Signatures): string | undefined {
  const opened = openAttestation(draft.before.mesh, bytes)
  if (typeof opened === 'string') return opened
  const { attestation } = opened
  const operator = draft.operator(attestation.cell)
  if (operator === undefined) return 'E_ATTESTATION_CELL'
  if (attestation.generation !== operator.generation) return 'E_ATTESTATION_GENERATION'
  if (attestation.cell <= draft.lastAttested) return 'E_EPOCH_ORDER'
  if (attestation.epoch >= draft.height) return 'E_ATTESTATION_EPOCH'
  if (!isNewer(attestation, operator)) return 'E_ATTESTATION_STALE'
  const { epoch, index, root, t, members, validators, sites, hasSites } = attestation
  const { sites: _former, hasSites: _had, ...kept } = operator
  const next: Operator = {
    ...kept,
    members,
    validators,
    ...(sites && { sites }),
    ...(hasSites && { hasSites }),
    attested: { epoch, index, root, t },
  }
  return (
    problemOfSites(draft, attestation) ??
    problemOfKeys(draft, attestation, operator, signatures) ??
    problemOf(withOperator(draft.operators, next), SET_CODES) ??
    problemOfSigners(opened, operator, signatures) ??
    take(draft, next, attestation)
  )
}

function take(draft: Draft, next: Operator, { cell, revoked }: Attestation): undefined {
  draft.operators = withOperator(draft.operators, next)
  draft.revoke(cell, revoked)
  draft.lastAttested = cell
}

function isNewer({ epoch, index }: Attestation, { attested }: Operator): boolean {
  return attested === undefined || epoch > attested.epoch || (epoch === attested.epoch && index > attested.index)
}

function problemOfSites({ policy, before }: Draft, { members, sites, hasSites }: Attestation): string | undefined {
  if (hasSites && !isVersion9(before.policy)) return 'E_ATTESTATION_SITES'
  if (sites === undefined) return undefined
  const isValid = countsSites(policy) && sites.length > 0 && sites.every((key) => includesKey(members, key))
  return isValid ? undefined : 'E_ATTESTATION_SITES'
}

function problemOfKeys(
  draft: Draft,
  { cell, members, validators, revoked }: Attestation,
  operator: Operator,
  { isKey }: Signatures,
): string | undefined {
  if (validators.length > (operator.weight === 0 ? 0 : draft.policy.maxValidators)) return 'E_ATTESTATION_VALIDATORS'
  if (!validators.every((key) => includesKey(members, key))) return 'E_ATTESTATION_VALIDATORS'
  for (const key of members) {
    if (draft.isOut(key) || draft.isRevoked(key, cell) || includesKey(revoked, key)) return 'E_ATTESTATION_REVOKED'
    const owner = draft.ownerOf(key)
    if (owner !== undefined && owner.cell !== cell) return 'E_ATTESTATION_TAKEN'
    // A single key that the engine rejects would halt the mesh.
    if (!includesKey(operator.members, key) && !isKey(key)) return 'E_ATTESTATION_KEY'
  }
  return undefined
}

/** More than half of the members that the chain has now, even if the attestation replaces them. */
function problemOfSigners(
  { body, signatures }: OpenedAttestation,
  { members }: Operator,
  { verify }: Signatures,
): string | undefined {
  if (!signatures.every(([key]) => members.some((member) => equalBytes(member, key)))) return 'E_ATTESTATION_STRANGER'
  if (signatures.length * 2 <= members.length) return 'E_ATTESTATION_MAJORITY'
  const areValid = signatures.every(([key, signature]) => verify(key, DOMAIN.attestation, body, signature))
  return areValid ? undefined : 'E_ATTESTATION_SIGNATURE'
}
