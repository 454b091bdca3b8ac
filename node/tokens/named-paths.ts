import { isNamed } from '../../protocols/shared/content-path.ts'
import type { Caller } from '../http/caller.ts'
import type { Authorizer } from '../http/dispatcher.ts'
import { demand } from '../http/rights.ts'

const TAKES_PATHS = /^(pin|content|glyph|name)\./
const PATH_PARAMETERS = ['path', 'cid', 'from', 'to', 'replaces']

/**
 * `@NAME` may stand wherever a CID may, and resolving it reveals the name's value. A token therefore needs `name.read`
 * for it. `CELL/NAME` is another spelling of the cell's own name, which must not get past a prefix or the policy.
 */
export function authorizeNames(cell: string): Authorizer {
  const demandName = (caller: Caller, name: string): void => {
    demand(caller, 'name.read', name)
    if (name.startsWith(`${cell}/`)) demand(caller, 'name.read', name.slice(cell.length + 1))
  }
  return ({ action = '', path }, { caller, params }) => {
    if (caller.may === undefined || !TAKES_PATHS.test(action)) return
    for (const value of PATH_PARAMETERS.map((parameter) => params[parameter]))
      if (typeof value === 'string' && isNamed(value)) demandName(caller, value.trim().replace(/^@/, ''))
    const { name } = params
    if (path.startsWith('/api/v1/names/') && typeof name === 'string' && name.includes('/'))
      demandName(caller, name.replace(/^@/, ''))
  }
}
