import { failed, refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_PAGE_OUTDATED: refused('The item has changed since the page showed it, so nothing was done.'),
  E_PAGE_MISSING: failed('The page’s files are missing; `npm install` builds them.'),
  E_FILE_TOO_LARGE: refused('The file is too large for a browser node to hold in memory.', 413),
}
