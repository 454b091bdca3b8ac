import { html, nothing, type PropertyDeclarations, type TemplateResult } from 'lit'
// This shares a file of the build with the rooms’ other parts, as element.ts explains.
import './action.ts'
import { isAway, type ApiError } from './api.ts'
import { problem, withCommands } from './problem.ts'
import { t } from './words.ts'
import { PageElement } from './element.ts'

export { ended, problem, sentence, withCommands } from './problem.ts'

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

/** For a part that is left out while it is empty. A role without that part is no problem, and the frame reports an absent node. */
export function problemOfPart(error: ApiError | undefined): TemplateResult | typeof nothing {
  return isAway(error) || isExcluded(error) ? nothing : problem(error)
}

/** In place of an empty list: the command with which to begin. */
export function noneYet(command: string): TemplateResult {
  return html`<p class="none">${withCommands(t('There are none yet. Begin with `{0}`.', command))}</p>`
}
