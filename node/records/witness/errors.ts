import { denied, invalid, refused, type ErrorTable } from '../../base/host/error-kinds.ts'

/** The HTTP statuses are those of C2SP tlog-witness. */
export const ERRORS: ErrorTable = {
  E_WITNESS_REQUEST: invalid('The body is not a request to sign a log’s checkpoint.'),
  E_WITNESS_LOG: refused('The log is not listed in `witness.logs`.', 404),
  E_WITNESS_SIGNATURE: denied('The checkpoint is not signed by a known key of its log.'),
  E_WITNESS_REWRITTEN: refused('The log has signed another head of the same size before.', 422),
  E_WITNESS_PROOF: refused('The consistency proof does not show that the log is append-only.', 422),
}
