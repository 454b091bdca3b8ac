import { unreachable, type ErrorTable } from '../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_QUERY_INCOMPLETE: unreachable('A strict query got no answer from at least one node.'),
}
