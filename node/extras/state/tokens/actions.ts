import { CodedError } from '../../../../protocols/shared/errors.ts'
import { editDistance } from '../../../base/config/keys.ts'
import type { Route } from '../../../base/http/route.ts'
import type { Right } from '../../../base/http/right-list.ts'
import { FETCH } from '../../../base/http/url-right.ts'

/** All actions in sorted order. The value says whether a right for the action can have a prefix, or names the only one. */
export type Actions = ReadonlyMap<string, boolean | string>

/** @param declared - the actions that features declare besides those of their routes; only `fetch` takes a prefix */
export function actionsOf(routes: readonly Route[], declared: readonly string[]): Actions {
  const actions = new Map<string, boolean | string>(declared.map((action) => [action, action === FETCH]))
  for (const { action, resources, takesNoPrefix, onlyPrefix, otherActions = [] } of routes) {
    for (const other of otherActions) actions.set(other, true)
    if (action === undefined || actions.get(action) === true) continue
    const prefix = onlyPrefix ?? (resources !== undefined && !takesNoPrefix)
    actions.set(action, prefix || (actions.get(action) ?? false))
  }
  return new Map([...actions].sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** @throws {CodedError} E_INVALID_INPUT for a right that could never allow anything */
export function checkAction(actions: Actions, { action, prefix }: Right): void {
  const takesPrefix = actions.get(action)
  if (takesPrefix === undefined) {
    const all = [...actions.keys()]
    const near = all.find((known) => editDistance(known, action) <= 2)
    const hint = `${near === undefined ? '' : `did you mean ${near}? `}the actions are ${all.join(', ')}`
    throw new CodedError('E_INVALID_INPUT', `there is no action ${action}`, { hint })
  }
  if (prefix === '' || takesPrefix === true || takesPrefix === prefix) return
  const exception = takesPrefix === false ? '' : ` other than "${takesPrefix}"`
  throw new CodedError('E_INVALID_INPUT', `${action} cannot be limited to a prefix${exception}`, {
    hint: `write ${action} alone to allow it everywhere`,
  })
}
