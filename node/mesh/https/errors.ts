import { refused, type ErrorTable } from '../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_NO_HTTPS: refused('No node of the cell serves HTTPS to the public.'),
}
