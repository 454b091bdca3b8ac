import type { Action } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf, type ErrorDetails } from '../../../protocols/shared/errors.ts'
import { readDetails } from '../../../protocols/shared/released-texts.ts'
import type { ErrorKind, ErrorTable, ExitCode } from './error-kinds.ts'
import { CORE_ERRORS } from './error-table.ts'

const known: Record<string, ErrorKind> = { ...CORE_ERRORS }

/** The error codes that this process knows: those of the core, and those that `addErrors` was given. */
export const ERRORS: ErrorTable = known

export function addErrors(table: ErrorTable): void {
  Object.assign(known, table)
}

/** What the operating system reports when storage fails. */
const IO_CODES = new Set(
  (
    'EACCES EPERM EROFS ENOENT ENOTDIR EISDIR ENOSPC EDQUOT ' +
    'EIO EMFILE ENFILE EEXIST ENOTEMPTY ELOOP ENAMETOOLONG EFBIG'
  ).split(' '),
)

export interface ErrorDocument {
  code: string
  message: string
  hint?: string
  actions?: Action[]
  details?: ErrorDetails
}

export interface ErrorBody {
  error: ErrorDocument
}

/** @returns the row of an error's code; storage errors of the system are `E_IO`, unknown ones `E_INTERNAL` */
export function kindOf(error: unknown): ErrorKind {
  return ERRORS[ownCode(codeOf(error))] ?? ERRORS['E_INTERNAL']!
}

/** @param code - a code from this table, or from the operating system */
export function exitCodeOf(code: string): ExitCode {
  return (ERRORS[ownCode(code)] ?? ERRORS['E_INTERNAL']!).exit
}

/** The one shape of an error that leaves the process: the API's body, the `--json` line on stderr. */
export function errorBody(error: unknown): ErrorBody {
  const { hint, actions, details: own } = error instanceof CodedError ? error : {}
  const body = { code: ownCode(codeOf(error)), message: messageOf(error) }
  // A peer's refusal arrives without details.
  const details = own ?? readDetails(body)
  return {
    error: { ...body, ...(hint !== undefined && { hint }), ...(actions && { actions }), ...(details && { details }) },
  }
}

/** An error in a row of a stream that goes on. */
export function errorDocument(error: unknown): ErrorDocument {
  return { code: codeOf(error), message: messageOf(error) }
}

/** A code of another release stays as it is: whoever reads it may know it. */
function ownCode(code: string): string {
  if (code.startsWith('E_')) return code
  return IO_CODES.has(code) ? 'E_IO' : 'E_INTERNAL'
}
