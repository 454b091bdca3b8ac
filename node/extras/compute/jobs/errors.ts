import { failed, invalid, refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_JOB_ENDED: refused('The job has already ended.'),
  E_JOB_FAILED: failed('The job failed, was cancelled, or has a disputed result.'),
  E_JOB_REFUSED: refused('The node does not run this job for another operator.'),
  E_JOB_UNKNOWN: invalid('The cell has no such job.'),
}
