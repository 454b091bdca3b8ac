import { invalid, io, refused, unreachable, type ErrorTable } from '../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_NOT_KEPT: invalid('The readings of this signal are not kept.', 404),
  E_READINGS_INVALID: invalid('Readings, their index or their signed root are not valid.'),
  E_READINGS_CHANGED: refused('The kept readings have changed meanwhile.'),
  E_READINGS_FULL: io('The backlog of a site, or its allowance in the cell, has no room for more readings.', 507),
  E_READINGS_BROKEN: unreachable('An exchange of readings with another node broke off.'),
}
