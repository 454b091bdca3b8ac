import type { ErrorDetails } from '../../../../../protocols/shared/errors.ts'
import { t } from './words.ts'

interface Refusal {
  code: string
  message: string
  hint?: string
  details?: ErrorDetails
}

/** A command between backticks is kept whole. Outside of one, a flag is taken for the field of the same name. */
const FLAG = /`[a-z][^`]*`|`?(?<![\w-])--([a-z][a-z-]*)`?/g
const CLAUSE_END = /(?<=[.;]) (?=(?:[^`]*`[^`]*`)*[^`]*$)/
const NOT_OF_THE_PAGE = /(?<![\w-])--[a-z]|\/api\/v1|^parameters:/

/** The node words its refusals for the command line and the API. This rewords one for somebody who sees the page. */
export function inPageWords({ code, message, hint, details }: Refusal): { message: string; hint?: string | undefined } {
  if (details?.kind === 'not-admitted') return { message: t('This cell starts when the operators have admitted it.') }
  if (code === 'E_NO_QUORUM')
    return {
      message: t('Too few nodes of the cell answer, so nothing was changed or read.'),
      hint: t('Start the nodes that the room Mesh shows as not connected, and try again.'),
    }
  if (code === 'E_MEMBER_ONLY_COPY')
    return { message, hint: t('It was not removed. Let it run and save that data, or give the data up.') }
  if (code === 'E_KV_CHANGED' || code === 'E_REG_CHANGED')
    return { message: t('The key has a value that was not shown here, so nothing was changed.') }
  if (details?.kind === 'unknown-parameter' || details?.kind === 'unknown-route')
    return { message: t('The page and its node are of different releases.'), hint: t('Reload the page') }
  if (details?.kind === 'invalid-parameter') {
    const { subject = '' } = details
    const rest = inWords(message.slice(subject.length)).replace(/^:(?= (is|must|has|holds) )/, '')
    return {
      message:
        nameOf(subject.split('.').findLast(labelOf) ?? subject.split('.')[0]!) +
        rest.replace(/\b[a-z]+[A-Z]\w+/g, nameOf),
    }
  }
  return { message: message.replace(FLAG, (all, flag?: string) => (flag ? nameOf(flag) : all)), hint: adviceOf(hint) }
}

/** Rewords the validator's own messages. */
function inWords(rest: string): string {
  const [, sign, orEqual, limit, unit = ''] = /^: Too \w+: expected \w+ to \w+ ([<>])(=?)(\S+)( \w+)?$/.exec(rest) ?? []
  // oxlint-disable-next-line kairos/no-english-match -- zod writes this text
  if (sign === undefined) return /^: Invalid input: .* undefined$/.test(rest) ? ' is missing' : rest
  const bound = sign === '<' ? (orEqual ? 'at most' : 'less than') : orEqual ? 'at least' : 'more than'
  return ` must ${unit ? 'have' : 'be'} ${bound} ${limit}${unit}`
}

/** Leaves out the clauses about flags and routes for which the page has no field. */
function adviceOf(hint = ''): string | undefined {
  const clauses = hint.replace(FLAG, (all, flag?: string) => (flag && labelOf(flag)) || all).split(CLAUSE_END)
  const kept = clauses.filter((clause) => !NOT_OF_THE_PAGE.test(clause.replace(/`[a-z][^`]*`/g, '')))
  return kept.join(' ').replace(/;$/, '') || undefined
}

function nameOf(parameter: string): string {
  return labelOf(parameter) ?? `“${parameter.replace(/-|(?=[A-Z])/g, ' ').toLowerCase()}”`
}

/** The label of the field that has the name of a parameter or of its flag. Dialogs come last in the document. */
function labelOf(parameter: string): string | undefined {
  const name = parameter.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())
  const field = [...(globalThis.document?.getElementsByName(name) ?? [])].at(-1) as HTMLInputElement | undefined
  const texts = [...(field?.labels?.[0]?.childNodes ?? [])].filter(({ nodeType }) => nodeType === Node.TEXT_NODE)
  const label = field?.getAttribute('aria-label') ?? texts.map(({ textContent }) => textContent).join('')
  return label.trim() === '' ? undefined : `“${label.trim()}”`
}
