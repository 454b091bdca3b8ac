import { denied, invalid, refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_SPACE_UNKNOWN: refused('This node knows no such space.', 404),
  E_SPACE_EXISTS: refused('A space of this name exists with other writers.'),
  E_SPACE_READ_ONLY: denied('This node’s cell is not a writer of the space.'),
  E_SPACE_NOT_EMPTY: refused('The space holds values, so removing it needs --force.'),
  E_SPACE_FULL: refused('A space, or the number of spaces, has reached a limit.', 507),
  E_REG_UNKNOWN: refused('The register has no value.', 404),
  E_REG_CHANGED: refused('The register has changed since it was read; nothing was written.'),
  E_REG_UNRESOLVED: refused('An entangled register has several values and must be observed first.'),
  E_REG_RULE: refused('The rule cannot resolve these values.'),
  E_REG_TOO_LARGE: invalid('The values, or the number of entangled keys, exceed the limit.', 413),
  E_REG_SLOW: refused('The watcher read too slowly and was cut off.'),
}
