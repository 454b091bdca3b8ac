import { invalid, refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_TALLY_UNKNOWN: invalid('There is no such tally, or it has expired.', 404),
  E_TALLY_INVALID: refused('A key, contribution or decryption of the tally failed its check.'),
  E_TALLY_REFUSED: refused('The tally is closed or full, its name is taken, or the node has already contributed.'),
  E_TALLY_TOO_FEW: refused('A tally needs three contributions, from at least two operators other than its opener.'),
}
