import { parseTicket } from '../../../protocols/admission/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

/** Extracts the ticket from pasted text. An email may have wrapped it, quoted it or put it in quotation marks. */
export function ticketIn(pasted: string): string {
  const joined = pasted.replace(/[\s"'`“”„‘’«»<>|*=\u00ad\u200b]+/g, '')
  return /kairos1[a-z2-7]+/i.exec(joined)?.[0].toLowerCase() ?? pasted
}

/** @throws {CodedError} E_INVALID_INPUT */
export function requireWhole(what: string, value: number, max: number): void {
  if (Number.isSafeInteger(value) && value >= 1 && value <= max) return
  throw new CodedError('E_INVALID_INPUT', `${what} must be a whole number from 1 to ${max}, not ${value}`)
}

/**
 * Checks that a new ticket can be parsed, because its cell and addresses come from users and from the network.
 *
 * @throws {CodedError} E_INVALID_INPUT
 */
export function readable(text: string): string {
  try {
    parseTicket(text)
    return text
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', 'no ticket can carry this cell, these rights or these addresses', {
      hint: 'a cell name has up to 32 characters from a–z, 0–9 and -',
      cause,
    })
  }
}
