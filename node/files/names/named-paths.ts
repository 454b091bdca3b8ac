import { isNamed, isNameOrLabel } from '../../../protocols/shared/content-path.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import type { Authorizer } from '../../base/http/dispatcher.ts'
import { demand } from '../../base/http/rights.ts'
import { demandToRead } from './history.ts'
import { isSetName, nameIn } from './model.ts'
import { readingsOf } from './spelling.ts'

const TAKES_PATHS = /^(pin|content|glyph|name)\./
const PATH_PARAMETERS = ['path', 'cid', 'from', 'to', 'replaces']
/** These parameters are names themselves, whose rights their handlers check. */
const OF_NAMES = ['/api/v1/names/resolve', '/api/v1/names/mv']

type Node = Pick<NodeContext, 'membership' | 'cellState'>

/** `CELL/NAME` is another spelling of the cell's own name, which must not get past a prefix or the policy. */
function demandName(caller: Caller, cell: string, name: string): void {
  demand(caller, 'name.read', name)
  if (name.startsWith(`${cell}/`)) demand(caller, 'name.read', name.slice(cell.length + 1))
}

/**
 * A name may stand wherever a CID may, and resolving it reveals its value. The resolver checks the right for that too,
 * but a handler may resolve a path in work that has no caller, or pass it on to a full node.
 */
export function demandNameIn(caller: Caller, { membership, cellState }: Node, path: string): void {
  if (!isNameOrLabel(path)) return
  const tree = cellState?.tree
  const known = tree && readingsOf(path).find(({ name }) => isSetName(tree, name) || nameIn(tree, name) !== undefined)
  if (known !== undefined) demandToRead(caller, isSetName(tree!, known.name) ? 'set' : 'added', known.name)
  else if (isNamed(path)) demandName(caller, membership.self.cell, path.trim().replace(/^@/, ''))
  else if (tree === undefined) demandToRead(caller, 'added', path)
}

export function authorizeNames(node: Node): Authorizer {
  return ({ action = '', path }, { caller, params }) => {
    if (caller.may === undefined || !TAKES_PATHS.test(action) || OF_NAMES.includes(path)) return
    // A light node resolves the paths of content itself, and only then knows which kind of name it has.
    const isResolvedHere = node.cellState === undefined && action.startsWith('content.')
    for (const value of PATH_PARAMETERS.map((parameter) => params[parameter]))
      if (typeof value === 'string' && !isResolvedHere) demandNameIn(caller, node, value)
    const [{ name }, { cell }] = [params, node.membership.self]
    if (path.startsWith('/api/v1/names/') && typeof name === 'string' && name.replace(/^@/, '').startsWith(`${cell}/`))
      demandName(caller, cell, name.replace(/^@/, ''))
  }
}
