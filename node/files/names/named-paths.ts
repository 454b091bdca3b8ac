import { isNamed } from '../../../protocols/shared/content-path.ts'
import type { Caller } from '../../base/http/caller.ts'
import type { Authorizer } from '../../base/http/dispatcher.ts'
import { demand } from '../../base/http/rights.ts'

const TAKES_PATHS = /^(pin|content|glyph|name)\./
const PATH_PARAMETERS = ['path', 'cid', 'from', 'to', 'replaces']

/** `CELL/NAME` is another spelling of the cell's own name, which must not get past a prefix or the policy. */
function demandName(caller: Caller, cell: string, name: string): void {
  demand(caller, 'name.read', name)
  if (name.startsWith(`${cell}/`)) demand(caller, 'name.read', name.slice(cell.length + 1))
}

/** `@NAME` may stand wherever a CID may, and resolving it reveals the name's value. A token needs `name.read` for that. */
export function demandNameIn(caller: Caller, cell: string, path: string): void {
  if (isNamed(path)) demandName(caller, cell, path.trim().replace(/^@/, ''))
}

export function authorizeNames(cell: string): Authorizer {
  return ({ action = '', path }, { caller, params }) => {
    if (caller.may === undefined || !TAKES_PATHS.test(action)) return
    for (const value of PATH_PARAMETERS.map((parameter) => params[parameter]))
      if (typeof value === 'string') demandNameIn(caller, cell, value)
    const { name } = params
    if (path.startsWith('/api/v1/names/') && typeof name === 'string' && name.includes('/'))
      demandName(caller, cell, name.replace(/^@/, ''))
  }
}
