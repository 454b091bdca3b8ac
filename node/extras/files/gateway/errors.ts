import { refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

/** The gateway. */
export const ERRORS: ErrorTable = {
  E_GATEWAY_OFF: refused('The node has no gateway, because gateway.port is not set.'),
  E_NOT_PUBLIC: refused('The gateway does not serve the content, because no public pin contains it.', 404),
}
