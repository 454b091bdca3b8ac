import { invalid, refused, type ErrorTable } from '../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_BACKUP_DAMAGED: invalid('The file is not a backup, is truncated, or does not match its checksums or signature.'),
  E_BACKUP_FOREIGN: refused('The backup belongs to another mesh, cell or node than the directory or the key.'),
}
