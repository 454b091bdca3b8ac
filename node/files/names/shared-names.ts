// Lists the names that cells share with each other. A list only informs: reading a name still takes its proof.
import type { Member } from '../../../protocols/admission/types.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork } from '../../base/http/caller.ts'
import { callCell } from '../../mesh/calls/index.ts'
import { audienceOfAll, sharesOfKind } from '../../mesh/shares/index.ts'
import { firstVersionOf, firstVersions, timeOf, totalOf, type HistoryPage, type VersionRow } from '../pins/index.ts'
import { agreedNames } from '../pins/index.ts'
import { historyOf, pageOf, type Listed } from './history.ts'
import { unnumberedValues } from './migration/values.ts'
import { isSetName, newestOf, versionsOf } from './model.ts'
import { listSharedNames, MAX_LISTED, type askHistory } from './peer-routes.ts'
import type { SharedRow } from './schemas.ts'
import { KIND, mayReadName } from './sharing.ts'

/** A list does not wait longer for a holder, or for another cell. */
const HOLDER_WAIT_MS = 1000
const CELL_WAIT_MS = 3000

export async function withTotal<Row extends { cid: string }>(
  { operations }: NodeContext,
  row: Row,
  signal: AbortSignal,
): Promise<Row> {
  const status = operations.pins.status(row.cid, { local: false, waitMs: HOLDER_WAIT_MS }, ownWork(signal))
  return status.then(
    (found) => ({ ...row, total: totalOf(found) }),
    () => row,
  )
}

/** Versions with the same bytes have the same copies, so their holders are asked once. */
export async function withTotals<Row extends VersionRow>(
  node: NodeContext,
  rows: readonly Row[],
  signal: AbortSignal,
): Promise<Row[]> {
  const [left, totals] = [[...new Set(rows.map(({ cid }) => cid))], new Map<string, Pick<VersionRow, 'total'>>()]
  while (left.length > 0)
    for (const { cid, ...total } of await Promise.all(
      left.splice(0, 32).map((one) => withTotal(node, { cid: one }, signal)),
    ))
      totals.set(cid, total)
  return rows.map((row) => ({ ...row, ...totals.get(row.cid) }))
}

/** Returns the versions from the first that a cell may read up to the one that it has proved, or null if it may read none. */
export function historyFor(
  node: NodeContext,
  { peerId, cell }: Member,
  { name, proved, stale: _stale, copies: _copies, ...paging }: ParamsOf<typeof askHistory>,
): HistoryPage | null {
  const { tree } = node.cellState!
  if (!isSetName(tree, name) || !mayReadName(node, peerId, name) || unnumberedValues(tree, name).length > 0) return null
  const first = Math.min(firstVersionOf(firstVersions(tree, name), cell), newestOf(tree, name)!.number)
  const readable: Listed[] = []
  for (const { number, cid, by, time, bytes, files } of versionsOf(tree, name)) {
    if (number < first) break
    if (readable.length > 0 || (cid === proved?.cid && time === proved.time))
      readable.push({ number, cid, by, time, bytes, files })
  }
  if (readable.length === 0) return null
  // A refusal must spell the name as the other cell types it.
  return { ...pageOf(historyOf(`${node.membership.self.cell}/${name}`, 'set', readable), paging), name }
}

/** Answers another cell. */
export function sharedWith(
  node: NodeContext,
  peerId: string,
  start: string,
  signal: AbortSignal,
): Promise<SharedRow[]> {
  const { tree } = node.cellState!
  const candidates =
    audienceOfAll(tree).length > 0 ? agreedNames.keys(tree, start) : sharesOfKind(tree, KIND).map(({ name }) => name)
  const rows = candidates
    .filter((name) => name.startsWith(start) && mayReadName(node, peerId, name))
    .flatMap(
      (name) =>
        agreedNames
          .get(tree, name)
          ?.slice(0, 1)
          .map(([cid, by, time]) => ({ name, cid, by, time: timeOf(time) })) ?? [],
    )
  return Promise.all(rows.take(MAX_LISTED).map((row) => withTotal(node, row, signal)))
}

/** Asks other operators. The rows have the form `CELL/NAME`, and `start` is a prefix of that. */
export async function sharedBy(
  node: NodeContext,
  cells: readonly string[] | undefined,
  ended: AbortSignal,
  start = '',
) {
  const signal = anySignal([ended, AbortSignal.timeout(CELL_WAIT_MS)])
  const asked = node.chain.state.operators
    .map(({ cell }) => cell)
    .filter((cell) => cell !== node.membership.self.cell && (cells?.includes(cell) ?? true))
    .filter((cell) => `${cell}/`.startsWith(start) || start.startsWith(`${cell}/`))
    .sort()
  const ask = (cell: string) =>
    callCell(node, listSharedNames, { start: start.slice(cell.length + 1) }, { cell, signal }).catch(() => undefined)
  const answers = await Promise.all(asked.map(ask))
  return {
    rows: asked.flatMap((cell, at) => answers[at]?.map((row) => ({ ...row, name: `${cell}/${row.name}` })) ?? []),
    silent: asked.filter((_, at) => answers[at] === undefined),
    partial: asked.filter((_, at) => answers[at]?.length === MAX_LISTED),
  }
}
