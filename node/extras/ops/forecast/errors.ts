import { invalid, refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_NO_SERIES: invalid('The node watches no series with this name.', 404),
  E_SHORT_HISTORY: refused('A forecast needs a history that is three times as long as its horizon.'),
}
