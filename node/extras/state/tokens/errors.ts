import { invalid, refused, unhealthy, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_TOKEN_INVALID: invalid('The text is not a capability token, or the token exceeds a limit.'),
  E_TOKEN_UNKNOWN: refused('The cell has no token with this subject or id.', 404),
  E_TOKEN_NOT_RENEWABLE: refused('The token was narrowed, has ended, or may not be renewed any further.'),
  E_TOKEN_BUSY: unhealthy('The token has been renewed too often in a short time.'),
  E_POLICY_INVALID: invalid('The policy is not valid Cedar for this API, or it exceeds a limit.'),
}
