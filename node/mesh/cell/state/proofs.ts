import { randomBytes } from 'node:crypto'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { deriveProvable, hasProofSecret, type Mark, type Provable } from '../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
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

export async function beginSalting(cell: Cell): Promise<void> {
  if (!hasProofSecret(cell.tree)) await cell.submit({ type: 'proof-secret', secret: randomBytes(32) })
}

/**
 * Call this before a proof leaves the node. A cell that an earlier release has founded begins to salt here.
 *
 * @throws {CodedError} E_NAME_UNPROVEN if the proof would show other entries
 */
export async function requireSalted(cell: Cell, { state }: Provable): Promise<void> {
  if (hasProofSecret(state)) return
  await beginSalting(cell)
  throw new CodedError('E_NAME_UNPROVEN', 'the cell is about to attest its state in a new form', {
    hint: 'try again in a moment',
  })
}
