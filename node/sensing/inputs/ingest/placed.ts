import { CodedError } from '../../../../protocols/shared/errors.ts'
import { MAX_LINE_CHARS } from './lines.ts'
import { SKIP_BAD } from './remedies.ts'

/** The error with the number of its line, and what to do about it. */
export function placedAt(line: number, error: unknown): unknown {
  if (!(error instanceof CodedError)) return error
  return new CodedError(error.code, `line ${line}: ${error.message}`, {
    hint: error.hint ?? `correct the line, or ${SKIP_BAD} to skip it`,
    cause: error,
  })
}

export function tooLong(hint?: string, maxChars = MAX_LINE_CHARS): CodedError {
  return new CodedError('E_INPUT_LINE', `longer than ${maxChars} characters`, hint === undefined ? {} : { hint })
}
