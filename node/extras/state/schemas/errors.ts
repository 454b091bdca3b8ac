import { invalid, refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_SCHEMA_INVALID: invalid('The schema is not valid, exceeds a limit, or uses a keyword that is not supported.'),
  E_SCHEMA_UNKNOWN: refused('The cell has no such schema, version or binding.', 404),
  E_SCHEMA_INCOMPATIBLE: refused('The new version is not compatible with an earlier one; nothing was changed.'),
  E_SCHEMA_CHANGED: refused('Another change of the schema came first; try again.'),
  E_SCHEMA_BOUND: refused('The prefix is bound to another schema, or the schema is still bound.'),
  E_SCHEMA_MISMATCH: invalid('The value does not match the schema that is bound to its key or topic.', 422),
  E_SCHEMA_COSTLY: refused('The check of a schema was stopped because it took too long.', 422),
}
