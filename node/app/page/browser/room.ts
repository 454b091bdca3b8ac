import { html, nothing, type PropertyDeclarations, type TemplateResult } from 'lit'
import { isAway, type ApiError } from './api.ts'
import { t } from './words.ts'
import { PageElement } from './element.ts'

/** One view of the page. Its element exists only while it is shown. */
export abstract class Room extends PageElement {
  static override properties: PropertyDeclarations = { canChange: { attribute: false }, subpath: { attribute: false } }
  /** Whether the signed-in user may change things. */
  declare canChange: boolean
  /** What follows the room's path in the address, such as `/pin/CID` or `?q=words`. */
  declare subpath: string
}

/** Whether the node's role or the limits of its invitation exclude what was asked for. That is no fault. */
export function isExcluded(error: ApiError | undefined): boolean {
  return error?.code === 'E_NOT_IN_ROLE' || error?.details?.kind === 'limited-node'
}

/** A placeholder for data that is not known yet. It shows the error, or that the data is loading. */
export function missing(error: ApiError | undefined): TemplateResult | typeof nothing {
  if (isExcluded(error))
    return html`<p class="empty excluded">
      ${t('This node’s role and rights do not include this part. The page of a full node shows it.')}
    </p>`
  return error === undefined ? html`<p class="asking">${t('Asking the node…')}</p>` : problem(error)
}

/** What is wrong, and what to do. */
export function problem(error: ApiError | undefined): TemplateResult | typeof nothing {
  if (error === undefined) return nothing
  return html`<div class="problem" role="alert">
    <p>${sentence(error.message)}</p>
    ${error.hint === undefined ? nothing : html`<p class="quiet">${withCommands(sentence(error.hint))}</p>`}
  </div>`
}

/** For a part that is left out while it is empty. A role without that part is no problem, and the frame reports an absent node. */
export function problemOfPart(error: ApiError | undefined): TemplateResult | typeof nothing {
  return isAway(error) || isExcluded(error) ? nothing : problem(error)
}

/** In place of an empty list: the command with which to begin. */
export function noneYet(command: string): TemplateResult {
  return html`<p class="none">${withCommands(t('There are none yet. Begin with `{0}`.', command))}</p>`
}

/** Text of the node in which commands stand between backticks. */
export function withCommands(text: string): (string | TemplateResult)[] {
  return text.split('`').map((part, index) => (index % 2 === 1 ? html`<code>${part}</code>` : part))
}

/** Turns a message of the node into a sentence. The node words its messages to end a line. */
export function sentence(text: string): string {
  const first = text.charAt(0)
  return ended(`${/^\S*[.:/_]\S/.test(text) ? first : first.toUpperCase()}${text.slice(1)}`)
}

/** Adds a full stop without capitalising, because the text may begin with a name. */
export const ended = (text: string): string => `${text}${/[.!?:`]$/.test(text) ? '' : '.'}`
