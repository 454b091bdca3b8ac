import { CodedError } from '../../protocols/shared/errors.ts'
import { editDistance } from '../config/keys.ts'
import type { Route } from '../http/route.ts'
import type { Right } from './rights.ts'

/** All actions in sorted order. The value says whether a right for the action can have a prefix. */
export type Actions = ReadonlyMap<string, boolean>

/** @param declared - the actions that features declare besides those of their routes */
export function actionsOf(routes: readonly Route[], declared: readonly string[]): Actions {
  const scoped = new Set([
    ...declared,
    ...routes.flatMap(({ action, resources, takesNoPrefix }) => (resources && !takesNoPrefix && action) || []),
  ])
  const all = new Set([...declared, ...routes.flatMap(({ action }) => action ?? [])])
  return new Map([...all].sort().map((action) => [action, scoped.has(action)]))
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
  if (prefix !== '' && !takesPrefix)
    throw new CodedError('E_INVALID_INPUT', `${action} cannot be limited to a prefix`, {
      hint: `write ${action} alone to allow it everywhere`,
    })
}
