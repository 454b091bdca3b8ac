import { refused, type ErrorTable } from '../host/error-kinds.ts'

export const errors: ErrorTable = {
  E_CLOCK_UNTRUSTED: refused('The clock of this machine has jumped, and nobody has confirmed the new time.'),
  E_CLOCK_AHEAD: refused('The cell has recorded a time that lies in the future, because a clock was once wrong.'),
}
