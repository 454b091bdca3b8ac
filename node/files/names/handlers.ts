// The routes that read names.
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import { ALL_RESOURCES, mayAccess } from '../../base/http/rights.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { shareOf, sharing } from '../../mesh/shares/index.ts'
import { markedPin, namesOf, plainName } from '../pins/index.ts'
import type { CellNames } from './cell-names.ts'
import { keepText, mayRead, rowOf, visibleTo, type History } from './history.ts'
import type { Ipns } from './ipns/service.ts'
import type { NameProofs } from './proofs.ts'
import type { Resolver } from './resolver.ts'
import type * as routes from './routes.ts'
import { KIND } from './sharing.ts'
import { usualName } from './spelling.ts'

export interface NameParts {
  node: NodeContext
  /** @throws {CodedError} E_NOT_IN_ROLE */
  inCell: () => CellNames
  proofs: NameProofs
  resolver: Resolver
  ipns: Pick<Ipns, 'about' | 'onSet'>
}

export function authorsOf({ membership }: NodeContext, rows: readonly { by: string }[]): Record<string, string> {
  return namesOf(new Set(rows.map(({ by }) => by)), (peerId) => membership.member(peerId)?.name ?? peerId)
}

/** Describes a name by its newest version. */
export function entryOf({ ipns }: NameParts, { name, kind, count, keep, versions }: History) {
  return { name, kind, count, ...keepText(keep), ...rowOf(versions().next().value!), ...ipns.about(name) }
}

export function reading(route: typeof routes, parts: NameParts): Handler[] {
  const { node, inCell, proofs, resolver, ipns } = parts
  return [
    listing(route, parts),
    serve(route.resolveName, ({ params: { path: text, ...how }, asker }) =>
      resolver.resolve({ text, ...how, ...asker }),
    ),
    serve(route.getName, async (call) => {
      const { name, ...how } = call.params
      const { versions, next: _next, ...about } = await resolver.history(name, { ...how, limit: 1 }, call.asker)
      return {
        ...about,
        ...versions[0]!,
        ...ipns.about(name.includes('/') && about.kind === 'set' ? resolver.called(name) : about.name),
        names: authorsOf(node, versions),
      }
    }),
    serve(route.showNameHistory, async (call) => {
      const { name, ...paging } = call.params
      const page = await resolver.history(name, paging, call.asker)
      return { ...page, names: authorsOf(node, page.versions) }
    }),
    serve(route.proveName, async function* ({ params: { name, from }, signal }) {
      yield await proofs.file(...resolver.parts(name), signal, from)
    }),
    serve(route.exportNames, async function* ({ params, caller }) {
      const { exportRows } = await import('./transfer.ts')
      if (params.stale !== true) await inCell().cell.read()
      for (const row of exportRows(inCell().cell.tree, mayRead(caller, 'added', '')))
        if (mayRead(caller, row.kind ?? 'set', row.name)) yield row
    }),
  ]
}

/** The shared names have rows of their own, and the list already names the cells that are silent. */
async function listReceivedFiles(node: NodeContext, caller: Caller, signal: AbortSignal) {
  if (!mayAccess(caller, 'share.read', ALL_RESOURCES)) return undefined
  const { rows, partial } = await (await node.load(sharing)).list(caller, signal)
  const files = rows.filter(({ kind }) => kind === 'pin' || kind === 'folder')
  return files.length === 0 ? undefined : { rows: files, partial, silent: [] }
}

function listing(route: typeof routes, parts: NameParts): Handler {
  const { node, inCell } = parts
  return serve(route.listNames, async ({ params, caller, signal, asker }) => {
    const { cell, own } = inCell()
    if (params.stale !== true) await cell.read()
    const start = params.start && usualName(params.start)
    const { found, next } = await own.page({ ...params, start }, (kind, name) => mayRead(caller, kind, name), asker)
    const listed = found.map((history) => entryOf(parts, visibleTo(caller, history)))
    const isMarked = params.copies && mayAccess(caller, 'pin.read', ALL_RESOURCES)
    const marked = isMarked ? listed.map((row) => markedPin(node, row)) : listed
    const entries = params.copies ? await (await import('./shared-names.ts')).withTotals(node, marked, signal) : marked
    if (params.sharing !== true) return { entries, next, names: authorsOf(node, entries) }
    const { sharedBy, withTotal } = await import('./shared-names.ts')
    const isShared = ({ name, kind }: (typeof entries)[0]): boolean =>
      kind === 'set' && shareOf(cell.tree, KIND, name) !== undefined
    const asksOthers = next === null && (start?.length ?? 0) <= 64 && caller.refusal?.('name.read') === undefined
    const asksFiles = asksOthers && !start && node.chain.state.operators.length > 1
    const [{ rows, silent, partial }, received] = await Promise.all([
      sharedBy(node, asksOthers ? undefined : [], signal, start),
      asksFiles ? listReceivedFiles(node, caller, signal) : undefined,
    ])
    const shared = rows.filter(({ name }) => mayAccess(caller, 'name.read', plainName(name)))
    return {
      entries: await Promise.all(entries.map((row) => (isShared(row) ? withTotal(node, row, signal) : row))),
      ...(shared.length > 0 && { shared }),
      ...(silent.length > 0 && { silent }),
      ...(partial.length > 0 && { partial }),
      ...(received && { received }),
      next,
      names: authorsOf(node, [...entries, ...shared]),
    }
  })
}
