// Audiences are part of the cell's state, so a light node asks a full node of its cell for them.
import type { Audience } from '../../base/host/audience.ts'
import { requireRight } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { callCell } from '../calls/index.ts'
import { audienceOf } from './commands.ts'
import type { LocalKind } from './peer-routes.ts'
import { parseAudience, setShare } from './set-share.ts'

/** A full node needs these routes only when a light node calls them. */
const loadRoutes = () => import('./peer-routes.ts')

/** @throws {CodedError} on a light node that cannot reach its cell. The caller must then share nothing. */
export async function askAudiences(
  node: NodeContext,
  kind: LocalKind,
  names: string[],
  signal: AbortSignal,
): Promise<Audience[]> {
  const tree = node.cellState?.tree
  if (tree === undefined) return callCell(node, (await loadRoutes()).readAudiences, { kind, names }, { signal })
  return names.map((name) => audienceOf(tree, kind, name))
}

/** Checks the words of `--share` before anything is changed. @throws {CodedError} */
export async function checkShare(
  node: NodeContext,
  words: readonly string[] | undefined,
): Promise<Audience | undefined> {
  if (words === undefined) return undefined
  requireRight(node.membership.self.allow, ['share.write'])
  return parseAudience(node.membership, words)
}

/** Like `setShare`, on a full or a light node. */
export async function recordShare(
  node: NodeContext,
  share: { kind: LocalKind; name: string; audience: Audience },
  signal: AbortSignal,
): Promise<void> {
  const { cellState: cell } = node
  if (cell === undefined)
    return void (await callCell(
      node,
      (await loadRoutes()).setAudience,
      { ...share, audience: [...share.audience] },
      { signal },
    ))
  await cell.read()
  await setShare(cell, share)
}
