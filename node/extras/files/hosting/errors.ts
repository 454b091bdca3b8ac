import { denied, invalid, refused, unhealthy, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_HOST_BUSY: unhealthy('The host is busy with other requests of this cell.', 429),
  E_HOST_DENIED: denied('The other operator does not host this cell.'),
  E_HOST_FAILED: unhealthy('A host could not fetch a copy, or failed its audit.'),
  E_HOST_FULL: refused('The allowance at a host is used up. The host keeps what it has.', 507),
  E_HOST_STALE: refused('The host has a newer head of the folder, or one under another access list.'),
  E_HOST_UNKNOWN: invalid('No other cell, or no tenant, has this name.', 404),
}
