import { equalBytes } from '../light/bytes.ts'
import { powersOf } from '../light/powers.ts'
import { MAX_MEMBERS, MAX_OUT, MAX_REVOKED, MAX_VALIDATORS } from './limits.ts'
import type { MeshState, Motion, Operator, Policy, Resolution, Revocation } from './types.ts'

/** A working copy of the chain's state while one epoch is applied. */
export class Draft {
  readonly before: MeshState
  /** The height of the epoch that is being applied. */
  readonly height: number
  operators: readonly Operator[]
  policy: Policy
  motions: readonly Motion[]
  resolutions: readonly Resolution[] | undefined
  version: number | undefined
  revoked: readonly Revocation[]
  out: readonly Uint8Array[]
  /** The cell of the last attestation. A block has at most one per cell, in the order of the cells. */
  lastAttested = ''

  constructor(before: MeshState) {
    this.before = before
    this.height = before.height + 1
    this.operators = before.operators
    this.policy = before.policy
    this.motions = before.motions
    this.resolutions = before.resolutions
    this.version = before.version
    this.revoked = before.revoked
    this.out = before.out
  }

  operator(cell: string): Operator | undefined {
    return this.operators.find((operator) => operator.cell === cell)
  }

  /** Returns the operator that has this key as a member. */
  ownerOf(key: Uint8Array): Operator | undefined {
    return this.operators.find(({ members }) => members.some((member) => equalBytes(member, key)))
  }

  isOut(key: Uint8Array): boolean {
    return this.out.some((each) => equalBytes(each, key))
  }

  isRevoked(key: Uint8Array, cell: string): boolean {
    return this.revoked.some((each) => each.cell === cell && equalBytes(each.subject, key))
  }

  /** Whether the key is free to be a member of this cell: no other cell has it, and it was not put out. */
  mayBeMember(key: Uint8Array, cell: string): boolean {
    return (this.ownerOf(key)?.cell ?? cell) === cell && !this.isOut(key) && !this.isRevoked(key, cell)
  }

  putOut(key: Uint8Array): void {
    this.out = [...this.out, key].slice(-MAX_OUT)
  }

  revoke(cell: string, subjects: readonly Uint8Array[]): void {
    const fresh = subjects.filter((subject) => !this.isRevoked(subject, cell))
    if (fresh.length === 0) return
    const added = fresh.map((subject) => ({ subject, cell, height: this.height }))
    this.revoked = [...this.revoked, ...added]
    while (this.revoked.length > MAX_REVOKED) this.revoked = withoutOldest(this.revoked)
  }
}

/** Drops from the cell with the most revocations, so that no cell can push out those of other cells. */
function withoutOldest(revoked: readonly Revocation[]): Revocation[] {
  const counts = new Map<string, number>()
  for (const { cell } of revoked) counts.set(cell, (counts.get(cell) ?? 0) + 1)
  const most = [...counts].reduce((a, b) => (b[1] > a[1] ? b : a))[0]
  return revoked.toSpliced(
    revoked.findIndex(({ cell }) => cell === most),
    1,
  )
}

/** @returns the operators with this one in place of the one of its cell, or added; in the order of the cells */
export function withOperator(operators: readonly Operator[], operator: Operator): Operator[] {
  const others = operators.filter(({ cell }) => cell !== operator.cell)
  return [...others, operator].sort((a, b) => (a.cell < b.cell ? -1 : 1))
}

/** The error codes for the two ways in which a set of operators can be invalid. */
export interface OperatorSetErrorCodes {
  /** No validator would remain. */
  readonly last: string
  /** over the limit of members or validators */
  readonly full: string
}

/** @returns an error code if no validator would remain, or if a list exceeds its limit */
export function problemOf(operators: readonly Operator[], { last, full }: OperatorSetErrorCodes): string | undefined {
  if (!hasValidator(operators)) return last
  const members = operators.reduce((sum, operator) => sum + operator.members.length, 0)
  const validators = operators.reduce((sum, operator) => sum + operator.validators.length, 0)
  return members > MAX_MEMBERS || validators > MAX_VALIDATORS ? full : undefined
}

export function hasValidator(operators: readonly Operator[]): boolean {
  return operators.some(({ weight }) => weight > 0) && powersOf(operators).length > 0
}
