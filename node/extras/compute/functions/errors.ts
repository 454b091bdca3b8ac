import { refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_FUNCTION_UNKNOWN: refused('The cell has no function with this name, or no such version of it.', 404),
  E_FUNCTION_CHANGED: refused('Somebody else has changed the function meanwhile; repeat the command.'),
  E_FUNCTION_FULL: refused('The cell has no room for more functions or their code; remove one.', 507),
  E_FUNCTION_OFF: refused('This node runs no functions.'),
}
