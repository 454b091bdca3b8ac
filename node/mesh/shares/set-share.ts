import { isDeepStrictEqual } from 'node:util'
import { requestOf } from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { someOf } from '../../base/cli/text.ts'
import { joinAudiences, MESH, PRIVATE, type Audience } from '../../base/host/audience.ts'
import type { CellState } from '../cell/index.ts'
import type { Membership } from '../membership/index.ts'
import { shareOf, shares, shareSet, type Share } from './commands.ts'
import { confirmCells } from './restored.ts'

/**
 * Reads the words of `--share`. A misspelled cell is refused, because a later cell of that name would get access.
 *
 * @throws {CodedError} E_INVALID_INPUT
 */
export function parseAudience(membership: Pick<Membership, 'self' | 'members'>, words: readonly string[]): Audience {
  if (words.length === 1 && words[0] === 'none') return PRIVATE
  const own = membership.self.cell
  const others = [...new Set(membership.members().map(({ cell }) => cell))].filter((cell) => cell !== own).sort()
  const unknown = words.find((word) => ![...MESH, ...others].includes(word))
  if (unknown === undefined) return joinAudiences(words)
  const problem = unknown === own ? `${own} is this node’s own cell` : `this node knows no cell "${unknown}"`
  const known = others.length === 0 ? 'the mesh has no other cell yet' : `the other cells are ${someOf(others)}`
  throw new CodedError('E_INVALID_INPUT', `${problem}, so nothing was shared`, {
    hint: `${known}; give their names, \`mesh\` for all of them, or \`none\` alone`,
  })
}

/** Records an audience, or ends the share if it is empty. The caller has read the cell's state. */
export async function setShare(
  cell: Pick<CellState, 'tree' | 'submit'>,
  { kind, name, audience, ...terms }: { kind: string; name: string; audience: Audience } & Omit<Share, 'audience'>,
): Promise<void> {
  const share = { audience: [...audience], ...terms }
  const key = `${kind}/${name}`
  const isDone =
    audience.length === 0
      ? shares.get(cell.tree, key) === undefined
      : isDeepStrictEqual(shareOf(cell.tree, kind, name), share)
  if (!isDone) await cell.submit(requestOf(shareSet, { key, share }))
  await confirmCells(cell, audience)
}
