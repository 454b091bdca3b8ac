import { invalid, refused, unhealthy, type ErrorTable } from '../../base/host/error-kinds.ts'

/** Names of content. */
export const ERRORS: ErrorTable = {
  E_NAME_UNKNOWN: refused('The cell has no such name.', 404),
  E_NAME_CHANGED: refused('The name does not have the expected value; nothing was changed.'),
  E_NAME_GUARDED: refused('The change would most likely replace a version by mistake; nothing was changed.'),
  E_VERSION_UNKNOWN: refused('The name has no such version.', 404),
  E_NAME_NOT_FOLLOWED: refused('No pin follows the name.', 404),
  E_NAME_NOT_PUBLISHED: refused('The name is not published as an IPNS name.', 404),
  E_IPNS_UNKNOWN: refused('No node of the mesh has a valid record of the IPNS name.', 404),
  E_IPNS_RECORD: invalid('The record belongs to another IPNS name, or is damaged or expired.'),
  E_IPNS_OLD: refused('A newer record of the IPNS name is known; nothing was changed.'),
  E_CELL_UNKNOWN: refused('The mesh has no such cell.', 404),
  E_NAME_UNPROVEN: unhealthy('No member of the other cell could prove the values of its names.'),
}
