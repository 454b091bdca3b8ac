import type { Tree } from '../../../consensus/cell-state/index.ts'
import { isNamed, isNameOrLabel } from '../../../protocols/shared/content-path.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import type { Authorizer } from '../../base/http/dispatcher.ts'
import { demand } from '../../base/http/rights.ts'
import { demandAsSpelt, demandToRead, mayRead } from './history.ts'
import { unnumberedValues } from './migration/values.ts'
import { isSetName, nameIn, versionsOf } from './model.ts'
import { unknownName } from './own-names.ts'
import { isExplicit, readingsOf, segmentsOf, type Reading } from './spelling.ts'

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
export function demandNameIn(caller: Caller, node: Node, path: string): void {
  if (!isNameOrLabel(path)) return
  const { membership, cellState } = node
  const [tree, { cell }, [first, ...below]] = [cellState?.tree, membership.self, segmentsOf(path)]
  const isOfCell =
    isExplicit(path) &&
    below.length > 0 &&
    !(tree && isSetName(tree, first)) &&
    membership.members().some((member) => member.cell === first)
  const known =
    tree && !isOfCell
      ? readingsOf(path).find(({ name }) => isSetName(tree, name) || nameIn(tree, name) !== undefined)
      : undefined
  if (known !== undefined) return demandKnown(caller, tree!, path, known)
  if (isNamed(path)) demandName(caller, cell, path.trim().replace(/^@/, ''))
  else if (tree === undefined) demandToRead(caller, 'added', path)
  if (isOfCell && first === cell) demandNameIn(caller, node, `@${below.join('/')}`)
}

/** A caller without the right to pins gets the same refusal as for a name that does not exist. */
function demandKnown(caller: Caller, tree: Tree, path: string, { name, back }: Reading): void {
  const kind = isSetName(tree, name) ? 'set' : 'added'
  if (mayRead(caller, 'added', name)) return demandToRead(caller, kind, name)
  if (!mayRead(caller, kind, name)) demandAsSpelt(caller, path)
  if (kind === 'added') throw unknownName(name, [])
  demandToRead(caller, kind, name)
  const earlier = back - unnumberedValues(tree, name).length
  if (back > 0 && earlier >= 0 && versionsOf(tree, name).drop(earlier).next().value?.isSet === false)
    demandToRead(caller, 'added', name)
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
