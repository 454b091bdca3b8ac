import { html, nothing, type TemplateResult } from 'lit'
import type { ApiError } from './api.ts'

/** What is wrong, and what to do. */
export function problem(error: ApiError | undefined): TemplateResult | typeof nothing {
  if (error === undefined) return nothing
  return html`<div class="problem" role="alert">
    <p>${sentence(error.message)}</p>
    ${error.hint === undefined ? nothing : html`<p class="quiet">${withCommands(sentence(error.hint))}</p>`}
  </div>`
}

/** Text of the node in which commands stand between backticks. */
export function withCommands(text: string): (string | TemplateResult)[] {
  return text.split('`').map((part, index) => (index % 2 === 1 ? html`<code>${part}</code>` : part))
}

/** A subject without an article is a name, unless it is a pronoun. */
const NAME_FIRST =
  /^(?!(it|th(is|at|ere)|no(thing|body|ne)) )\S+ (is|was|has|does|may|can(not)?|runs|votes|leads|keeps|belongs|still|refused) /

/** Turns a message of the node into a sentence. The node words its messages to end a line. A path, an id or a name keeps its case. */
export function sentence(text: string): string {
  const first = text.charAt(0)
  return ended(
    `${/^\S*([.:/_]\S|\d)/.test(text) || NAME_FIRST.test(text) ? first : first.toUpperCase()}${text.slice(1)}`,
  )
}

/** Adds a full stop without capitalising, because the text may begin with a name. */
export const ended = (text: string): string => `${text}${/[.!?:`]$/.test(text) ? '' : '.'}`
