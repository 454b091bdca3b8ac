import { requestOf } from '../../../consensus/cell-state/index.ts'
import { command, suggest, type Command } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { includesCell, MESH, type Shared } from '../../base/host/audience.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { knownCells } from '../membership/index.ts'
import { ALL, MAX_CELLS, shareNarrow, shares } from './commands.ts'

/** Takes a cell out of every audience that names it, so that a later cell of that name inherits nothing. */
export async function endSharesWith({ cellState }: NodeContext, cell: string, signal: AbortSignal): Promise<void> {
  await cellState!.read()
  for (const [key, { audience }] of shares.entries(cellState!.tree)) {
    signal.throwIfAborted()
    if (audience.includes(cell)) await cellState!.submit(requestOf(shareNarrow, { key, without: [cell] }))
  }
}

/** Returns the command that ends a share for some cells only, or null if it has none. */
export function endingFor({ kind, name, end }: Shared, cells: readonly string[]): Command | null {
  const subject = kind === ALL.kind ? [kind] : [kind, name]
  return end === undefined ? command('share rm', [...subject, '--from', cells.join(',')]) : null
}

function otherCells(node: NodeContext): string[] {
  const { self, former } = node.membership
  return knownCells(node).filter((cell) => cell !== self.cell && !former.has(cell))
}

const isIn = ({ audience }: Shared, cell: string, cells: readonly string[]): boolean =>
  audience.includes(cell) || (cells.includes(cell) && includesCell(audience, cell))

/** @throws {CodedError} E_SHARE_UNKNOWN unless each cell of `from` is in the audience of one of the shares */
export function requireInAudience(node: NodeContext, meant: Shared[], what: string, from: readonly string[]): void {
  const cells = otherCells(node)
  const stranger = from.find((cell) => cell === MESH[0] || !meant.some((one) => isIn(one, cell, cells)))
  if (stranger === undefined) return
  throw new CodedError('E_SHARE_UNKNOWN', `found no cell ${stranger} in the audience of ${what}`, {
    hint: `give the names of cells; it is shared with ${meant.flatMap(({ audience }) => audience).join(', ')}`,
  })
}

/** Returns the shares whose audience has one of these cells. */
export function sharedWith(node: NodeContext, all: Shared[], from: readonly string[]): Shared[] {
  const cells = otherCells(node)
  return all.filter((one) => from.some((cell) => isIn(one, cell, cells)))
}

/**
 * Takes cells out of the audiences of some shares. An audience of `mesh` becomes the other cells that there are now.
 *
 * @param all - everything that leaves the cell, of which `meant` is a part
 * @returns the shares that have ended, each with the cells that it has ended for
 * @throws {CodedError} E_SHARE_UNKNOWN; E_INVALID_INPUT if one of the cells can still read it in another way
 */
export async function narrow(
  node: NodeContext,
  { meant, all, what, from }: { meant: Shared[]; all: Shared[]; what: string; from: readonly string[] },
  signal: AbortSignal,
): Promise<Shared[]> {
  requireInAudience(node, meant, what, from)
  const cells = otherCells(node)
  const others = cells.filter((cell) => !from.includes(cell))
  const isAffected = (one: Shared): boolean => from.some((cell) => isIn(one, cell, cells))
  const ended = meant.filter((one) => one.end === undefined && isAffected(one))
  if (others.length > MAX_CELLS && ended.some(({ audience }) => audience.includes(MESH[0]!)))
    throw new CodedError('E_INVALID_INPUT', `${what} is shared with the whole mesh, which has too many cells to list`, {
      hint: `give --share with the names of up to ${MAX_CELLS} cells`,
    })
  for (const { kind, name, onNarrowed } of ended) {
    const fields = { key: `${kind}/${name}`, without: [...from], ...(others.length <= MAX_CELLS && { others }) }
    await node.cellState!.submit(requestOf(shareNarrow, fields))
    await onNarrowed?.(from, signal)
  }
  const coversIt = (one: Shared): boolean =>
    ['pin', 'name', 'signal', 'space'].includes(meant[0]!.kind) &&
    (one.kind === ALL.kind || one.name === meant[0]!.name)
  const left = all.find((one) => (meant.includes(one) || coversIt(one)) && !ended.includes(one) && isAffected(one))
  if (left === undefined)
    return ended.map((one) => ({ ...one, audience: from.filter((cell) => isIn(one, cell, cells)) }))
  const end = left.end === undefined ? endingFor(left, from) : left.end
  throw new CodedError('E_INVALID_INPUT', `the cell still shares ${what} with ${left.audience.join(', ')}`, {
    hint: end === null ? 'this share cannot be ended' : suggest`run ${end}`,
  })
}
