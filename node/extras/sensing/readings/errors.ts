import { invalid, io, refused, unhealthy, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_NOT_KEPT: invalid('The readings of this signal are not kept.', 404),
  E_READINGS_INVALID: invalid('Readings, their index or their signed root are not valid.'),
  E_READINGS_CHANGED: refused('The kept readings have changed meanwhile.'),
  E_READINGS_FULL: io('The backlog of a site, or its allowance in the cell, has no room for more readings.', 507),
  E_READINGS_SERIES: invalid('A series is not valid, or its signal has reached its limit of series.'),
  E_READINGS_EXPIRED: refused('Readings have expired, and their sums are too coarse for this step or erasure.'),
  E_READINGS_NONE: invalid('There are no kept readings of this site or in this span.', 404),
  E_READINGS_SPAN: invalid('The span of readings is empty, or too large for a proof.'),
  E_READINGS_PARTIAL: refused('A part of the span has expired, or is with a site or a cell that does not answer.'),
  E_READINGS_UNPROVEN: unhealthy('No epoch attests the readings yet.'),
  E_READINGS_PROOF: refused('The file does not prove its readings: a part is changed, missing or added.'),
}
