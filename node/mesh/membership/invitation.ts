import { parseTicket } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { shellWord } from '../../base/cli/text.ts'

/** An email may have wrapped the text, quoted it or put it in quotation marks. */
function partsOf(pasted: string): RegExpExecArray | null {
  const joined = pasted.replace(/[\s"'`“”„‘’«»<>|*=\u00ad\u200b]+/g, '')
  return /(kairos1[a-z2-7]+)(?:\/([a-z2-7]+))?/.exec(joined.toLowerCase())
}

/** Extracts the ticket from a pasted ticket or link. */
export function ticketIn(pasted: string): string {
  return partsOf(pasted)?.[1] ?? pasted
}

/** Extracts the label from a pasted link, if it has one. */
export function labelIn(pasted: string): string | undefined {
  return partsOf(pasted)?.[2]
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
    throw new CodedError('E_INVALID_INPUT', 'the cell, the rights or the addresses are not valid for a ticket', {
      hint: 'a cell name has up to 32 characters from a–z, 0–9 and -',
      cause,
    })
  }
}

export function mayNotInvite(name: string): CodedError {
  return new CodedError(
    'E_TICKET_RIGHTS',
    'this node may not invite, because it is not a voter and lacks the right `issue`',
    {
      hint: `invite from a voter, or have the cell grant the right with ${kairos(`member grant ${shellWord(name)} issue`)}`,
    },
  )
}
