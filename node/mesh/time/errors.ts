import { invalid, refused, unhealthy, type ErrorTable } from '../../base/host/error-kinds.ts'

export const errors: ErrorTable = {
  E_CLOCK_UNTRUSTED: refused('The clock of this machine has jumped, and nobody has confirmed the new time.'),
  E_CLOCK_AHEAD: refused('The cell has recorded a time that lies in the future, because a clock was once wrong.'),
  E_STAMP_QUORUM: unhealthy('Too few validators are reachable and in step to sign a time stamp.'),
  E_STAMP_FILE: invalid('The file is not a time stamp: it is truncated, damaged, or of another type.'),
  E_STAMP_INVALID: refused('The time stamp is for other content, or it lacks the signatures of a quorum.'),
}
