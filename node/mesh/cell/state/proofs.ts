import { randomBytes } from 'node:crypto'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { deriveProvable, hasProofSecret, type Mark, type Provable } from '../../../../consensus/cell-state/index.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../types.ts'

/** This many steps take a few milliseconds. */
const STEPS_AT_ONCE = 256

type Cell = Pick<CellState, 'tree' | 'submit'>

const byMark = new WeakMap<Mark, Promise<Provable>>()
const newestOf = new WeakMap<Cell, Promise<Provable | undefined>>()

/** Returns the tree that a cell attests for a state. It is derived once, from the one before. */
export function provableAt(cell: Cell, mark: Mark): Promise<Provable> {
  const known = byMark.get(mark)
  if (known !== undefined) return known
  const derived = derive(mark, newestOf.get(cell))
  byMark.set(mark, derived)
  newestOf.set(
    cell,
    derived.catch(() => undefined),
  )
  return derived
}

async function derive({ tree }: Mark, before: Promise<Provable | undefined> | undefined): Promise<Provable> {
  const steps = deriveProvable(tree, await before)
  for (let count = 1; ; count++) {
    const step = steps.next()
    if (step.done) return step.value
    if (count % STEPS_AT_ONCE === 0) await nextTurn()
  }
}

/** @returns false while a member runs a release that attests the state itself */
export async function beginSalting(cell: Cell): Promise<boolean> {
  try {
    if (!hasProofSecret(cell.tree)) await cell.submit({ type: 'proof-secret', secret: randomBytes(32) })
    return true
  } catch (error) {
    if (codeOf(error) === 'E_MEMBER_OUTDATED') return false
    throw error
  }
}

/**
 * Call this before a proof leaves the node. A cell of an earlier release begins to salt only here, because it cannot go
 * back to that release afterwards.
 *
 * @throws {CodedError} E_NAME_UNPROVEN if the proof would show other entries, and the cell can do better
 */
export async function requireSalted(cell: Cell, { state }: Provable): Promise<void> {
  if (hasProofSecret(state) || !(await beginSalting(cell))) return
  throw new CodedError('E_NAME_UNPROVEN', 'the cell is about to attest its state in a new form', {
    hint: 'try again in a moment',
  })
}
