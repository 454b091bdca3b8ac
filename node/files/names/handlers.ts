import { isNamed, parsePath } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { includesCell, joinAudiences, MESH, type Audience } from '../../base/host/audience.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import { ALL_RESOURCES, demand, mayAccess } from '../../base/http/rights.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { audienceOf, parseAudience, shareOf } from '../../mesh/shares/index.ts'
import {
  publishingRisk,
  isWhollyPublic,
  namesOf,
  pinCidOf,
  publishesAll,
  requirePublishable,
  sharingRisk,
  timeOf,
  plainName,
} from '../pins/index.ts'
import type { Version } from './commands.ts'
import { changingAsLightClient } from './light-clients.ts'
import type { Ipns } from './ipns/service.ts'
import { requireModelRights } from './model-names.ts'
import type { NameClaims } from './name-claims.ts'
import type { OwnNames } from './own-names.ts'
import type { NameProofs } from './proofs.ts'
import type { Resolver } from './resolver.ts'
import { isForeignName } from './follow-service.ts'
import type * as routes from './routes.ts'
import { KIND } from './sharing.ts'

interface Names {
  /** @throws {CodedError} E_NOT_IN_ROLE */
  own: () => OwnNames
  /** Present wherever `own` does not throw. */
  claims: NameClaims | undefined
  proofs: NameProofs
  resolver: Resolver
  ipns: Pick<Ipns, 'about' | 'onSet'>
  nameOf: (peerId: string) => string
}

export function rowOf(name: string, [cid, by, time]: Version) {
  return { name, cid, by, time: timeOf(time) }
}

/** Routes of names. */
export function createHandlers(route: typeof routes, node: NodeContext, names: Names): Handler[] {
  // Of two handlers of a route, the later one counts.
  const asLightClient = node.membership.self.role === 'light' ? changingAsLightClient(route, node) : []
  return [listing(route, node, names), ...reading(route, names), ...changing(route, node, names), ...asLightClient]
}

function listing(route: typeof routes, node: NodeContext, { own, ipns, nameOf }: Names): Handler {
  return serve(route.listNames, async ({ params, caller, signal }) => {
    const isVisible = (name: string): boolean => mayAccess(caller, 'name.read', name)
    const { found, next } = await own().page(params, isVisible)
    const entries = found.map(([name, newest]) => ({ ...rowOf(name, newest), ...ipns.about(name) }))
    const authorsOf = (rows: { by: string }[]) => namesOf(new Set(rows.map(({ by }) => by)), nameOf)
    if (params.sharing !== true) return { entries, next, names: authorsOf(entries) }
    const { sharedBy, withTotal } = await import('./shared-names.ts')
    const isShared = (name: string): boolean => shareOf(node.cellState!.tree, KIND, name) !== undefined
    const { rows, silent } = await sharedBy(node, next === null ? undefined : [], signal, params.start)
    const shared = rows.filter(({ name }) => isVisible(name))
    return {
      entries: await Promise.all(entries.map((row) => (isShared(row.name) ? withTotal(node, row, signal) : row))),
      ...(shared.length > 0 && { shared }),
      ...(silent.length > 0 && { silent }),
      next,
      names: authorsOf([...entries, ...shared]),
    }
  })
}

function reading(route: typeof routes, { own, proofs, resolver, ipns, nameOf }: Names): Handler[] {
  return [
    serve(route.getName, async (call) => {
      const { name, stale } = call.params
      const [newest] = await resolver.read(name, call, stale)
      return {
        ...rowOf(plainName(name), newest),
        ...ipns.about(resolver.called(name)),
        names: namesOf([newest[1]], nameOf),
      }
    }),
    serve(route.showNameHistory, async ({ params: { name, stale }, signal }) => {
      const versions = await resolver.read(name, { signal }, stale)
      const rows = versions.map(([cid, by, time]) => ({ cid, by, time: timeOf(time) }))
      return { name: plainName(name), versions: rows, names: namesOf(new Set(rows.map(({ by }) => by)), nameOf) }
    }),
    serve(route.proveName, async function* ({ params: { name, from }, signal }) {
      yield await proofs.file(...resolver.parts(name), signal, from)
    }),
    serve(route.exportNames, async function* ({ params, caller }) {
      for await (const row of own().export(params.stale)) if (mayAccess(caller, 'name.read', row.name)) yield row
    }),
  ]
}

/** Each change is an event, and so in the journal of this node. */
function changing(route: typeof routes, node: NodeContext, { own, claims, ipns, nameOf, resolver }: Names): Handler[] {
  const { cellState, clock, content, events, membership } = node
  const { peerId: self } = membership.self
  const ownAudience = (name: string) => shareOf(cellState!.tree, KIND, name)?.audience ?? []
  return [
    serve(route.setName, async ({ params: { name, cid: path, was, share, with: hosts }, caller, signal }) => {
      const by = caller.peer?.peerId ?? self
      own().checkNew(name)
      const keepers = hosts && parseKeepers(membership, hosts)
      const readers = share && parseAudience(membership, share)
      const wanted = keepers ? joinAudiences(readers ?? [], keepers) : readers
      const cid = pinCidOf(await content.resolve(path, signal))
      await checkFollowers(node, caller, [[name, cid]], signal)
      if ((wanted ?? ownAudience(name)).length > 0) await requireShareable(node, resolver, path, signal)
      let heldBack: string | undefined
      if (publishesAll(cellState!.tree, `@${name}`) && !isWhollyPublic(cellState!.tree, cid)) {
        // The follower sees only the CID, and not the directory of a stranger that may have led to it.
        const plain = isNamed(path) ? await resolver.path(path, signal) : path
        if (parsePath(plain).segments.length > 0) await requirePublishable(node, plain, signal)
        else heldBack = await publishingRisk(node, cid, signal)
      }
      const set = async (): Promise<string | null> => {
        // The cells that lose access must not see the new version, and a refused change must not widen the audience.
        const kept = wanted && ownAudience(name).filter((cell) => includesCell(wanted, cell))
        if (kept) await own().share(name, kept)
        const replaced = await own().set(name, cid, was === 'none' ? null : was && cidIn(was), by)
        if (wanted) await own().share(name, wanted)
        await ipns.onSet(name)
        return replaced
      }
      const before = await claims!.around(name, cid, set, signal, keepers)
      const version = own()
        .get(name)
        ?.find((one) => one[0] === cid) ?? [cid, by, clock.now()]
      if (before !== cid) events.publish('name', { change: 'set', name, cid, was: before, by })
      const audience = [...audienceOf(cellState!.tree, KIND, name)]
      const about = { ...ipns.about(name), ...(heldBack && { heldBack }), ...(audience.length > 0 && { audience }) }
      return { ...rowOf(name, version), ...about, names: namesOf([version[1]], nameOf), was: before }
    }),
    serve(route.removeName, async ({ params: { name, was }, caller, signal }) => {
      const names = own()
      const version = await claims!.around(name, undefined, () => names.remove(name, was && cidIn(was)), signal)
      events.publish('name', { change: 'removed', name, was: version[0], by: caller.peer?.peerId ?? self })
      return { ...rowOf(name, version), ...ipns.about(name), names: namesOf([version[1]], nameOf) }
    }),
    serve(route.importNames, async ({ params: { rows }, caller, signal }) => {
      const names = own()
      const changes = rows.map(({ name, versions }) => [name, versions[0]!.cid] as const)
      await checkFollowers(node, caller, changes, signal)
      const document = await names.import(rows)
      await claims!.adopt(rows.map(({ name }) => name))
      const refused = new Set(document.refused.map(({ name }) => name))
      for (const { name, versions } of rows)
        if (!refused.has(name)) events.publish('name', { change: 'set', name, cid: versions[0]!.cid, by: self })
      return document
    }),
  ]
}

/** @throws {CodedError} E_INVALID_INPUT */
function parseKeepers(membership: NodeContext['membership'], words: readonly string[]): Audience {
  if (!words.includes(MESH[0]!)) return parseAudience(membership, words)
  throw new CodedError('E_INVALID_INPUT', '--with takes the names of cells, so nothing was shared', {
    hint: 'name the cells that should keep a copy; to let all cells read the content, use --share mesh',
  })
}

/** @throws {CodedError} E_INVALID_INPUT */
async function requireShareable(
  node: NodeContext,
  resolver: Resolver,
  given: string,
  signal: AbortSignal,
): Promise<void> {
  const path = isNamed(given) ? await resolver.path(given, signal) : given
  if (isNamed(given) && isForeignName(node.cellState!.tree, resolver.nameIn(given)))
    throw new CodedError('E_INVALID_INPUT', `the shared name was not set: ${given} may lead to private content`, {
      hint: `check ${path}, and give that instead`,
    })
  const risk = await sharingRisk(node, path, signal)
  if (risk === undefined) return
  throw new CodedError('E_INVALID_INPUT', `the shared name was not set: ${risk}`, {
    hint: `check the content, and as the owner first run \`kairos pin add ${path} --share CELLS --confirm-share\``,
  })
}

/** A pin that follows a name gives up the old value, and publishes the new one if it is public. @throws {CodedError} E_FORBIDDEN */
async function checkFollowers(
  node: NodeContext,
  caller: Caller,
  changes: readonly (readonly [name: string, cid: string])[],
  signal: AbortSignal,
): Promise<void> {
  if (caller.may === undefined) return
  const cell = node.cellState!
  await cell.read()
  await requireModelRights(node, caller, changes, signal)
  // Whoever moves a shared name shares the new content.
  if (changes.some(([name]) => shareOf(cell.tree, KIND, name) !== undefined))
    demand(caller, 'share.write', ALL_RESOURCES)
  if (mayAccess(caller, 'pin.public', ALL_RESOURCES)) return
  for (const [name, cid] of changes)
    if (publishesAll(cell.tree, `@${name}`) && !isWhollyPublic(cell.tree, cid))
      throw new CodedError('E_FORBIDDEN', `a public pin follows ${name}, so this would make ${cid} public`, {
        hint: 'use a token that also allows pin.public, or make the content public first',
      })
}

/** @throws {CodedError} E_CID_INVALID */
function cidIn(text: string): string {
  return pinCidOf(parsePath(text).root)
}
