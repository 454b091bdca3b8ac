import { kairos } from '../../../../protocols/shared/advice.ts'
import { invalid, refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_DATA_UNKNOWN: invalid('This node has no data set of that name.', 404),
  E_DATA_MALFORMED: invalid('The data file cannot be read, or some of its rows are malformed.'),
  E_BUDGET_SPENT: refused('The plan costs more than is left of the privacy budget.'),
  E_BUDGET_FROZEN: refused(`The privacy budget is frozen after a restore or recovery until ${kairos('data confirm')}.`),
  E_PLAN_UNKNOWN: invalid('This node knows no such plan.', 404),
  E_PLAN_JOINED: refused('The cell has already joined this plan.'),
  E_PLAN_ENDED: refused('The plan has ended.'),
  E_ENCRYPTED_OFF: refused('The operator of the node has not turned encrypted predictions on.'),
}
