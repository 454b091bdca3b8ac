import { execute } from '../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { consents, FORGOTTEN, MAX_FORGOTTEN_AT_ONCE, MAX_RECORDS, planForget } from './commands.ts'

/** Other members may be joining plans at the same moment. */
const SPARE_RECORDS = 64

/**
 * Forgets old plans when the map of consents is nearly full. Call this before `learn-join`, which charges the budget even if
 * the map then refuses the consent. Forgetting never returns a charge, and a plan that is joined again is charged again.
 *
 * @throws {CodedError} E_FEATURE_FULL
 */
export async function makeRoomForConsent(
  cell: Pick<CellState, 'tree' | 'submit'>,
  isCurrent: (plan: string) => boolean,
  maxRecords = MAX_RECORDS,
): Promise<void> {
  const count = (): number => consents.use(cell.tree).keys
  if (count() < maxRecords - SPARE_RECORDS) return
  const over = consents.keys(cell.tree).filter((plan) => !plan.startsWith(FORGOTTEN) && !isCurrent(plan))
  try {
    await execute(cell, planForget, { plans: [...over.take(MAX_FORGOTTEN_AT_ONCE)] })
  } catch (error) {
    if (count() >= maxRecords) throw error
  }
  if (count() >= maxRecords)
    throw new CodedError(
      'E_FEATURE_FULL',
      `this cell already takes part in ${maxRecords} unfinished plans, which is the limit`,
      {
        hint: 'try again when the deadline for joining one of them has passed',
      },
    )
}
