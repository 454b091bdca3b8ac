import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { notInCell } from '../../mesh/cell/index.ts'
import { hasLeftMesh } from '../../mesh/membership/index.ts'
import type { NameResolver } from '../content/index.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { acceptsStale, callerOf } from '../../base/http/call-signals.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import type { Handler } from '../../base/http/serve.ts'
import { listSharedNames } from './peer-routes.ts'
import { demandNameIn } from './named-paths.ts'
import { AttestedStates } from './attested-states.ts'
import { agreedNames, NAME } from './commands.ts'
import { createHandlers, rowOf } from './handlers.ts'
import { follows, whenAddedAs, type PinNames, type PinOperations } from '../pins/index.ts'
import { createFollowing, isForeignName } from './follow-service.ts'
import type { IpnsNames } from './ipns/lookup.ts'
import { createIpns } from './ipns/service.ts'
import { NameClaims } from './name-claims.ts'
import { OwnNames } from './own-names.ts'
import { NameProofs, partsOf, rootIn, type Question } from './proofs.ts'
import { Resolver } from './resolver.ts'
import type * as routes from './routes.ts'
import { mayReadName } from './sharing.ts'

/** What names provides to other features. */
export interface Names extends PinNames {
  /** Returns the blocks that prove an entry of a state which the cell has recently attested. */
  proveEntry: (key: string, root: Uint8Array) => Promise<Uint8Array[]>
  /** Asks the members of any cell for the blocks that prove an entry of its attested state. */
  pathIn(question: Question, signal: AbortSignal): Promise<readonly Uint8Array[]>
  /** Answers the query of such a question. */
  pathRows(key: string, root: unknown): AsyncIterable<unknown>
  ipns: IpnsNames
}

/** The names of this node's cell, and `@NAME` wherever a CID may stand. */
export function create(node: NodeContext): RunningFeature<Names> {
  const { membership, cellState } = node
  const { peerId: self, cell } = membership.self
  const nameOf = (peerId: string): string => membership.member(peerId)?.name ?? peerId
  const states = cellState && new AttestedStates(cellState)
  const proofs = new NameProofs(node, states)
  const known = cellState && new OwnNames(cellState, self, nameOf, (name) => proofs.isCell(name))
  const own = (): OwnNames => {
    if (known === undefined) throw notInCell(node)
    return known
  }
  const claims = cellState && new NameClaims(node, cellState)
  const ipns = createIpns(node, known)
  const resolver = new Resolver(cell, known, proofs, ipns.resolver, node.clock.now)
  const following = createFollowing(node, resolver, ipns.lookup, claims)
  async function* pathRows(key: string, root: unknown, isHidden = false): AsyncGenerator<unknown> {
    yield* partsOf((await states?.proveEntry(key, rootIn(root), isHidden)) ?? [])
  }
  let end = (): void => undefined
  return {
    provides: {
      proveEntry: async (key, root) => states?.proveEntry(key, root) ?? [],
      pathIn: (question, signal) => proofs.path(question, signal),
      pathRows,
      resolvePath: resolvingPaths(node, resolver),
      isForeign: (path) => isForeignName(cellState!.tree, resolver.nameIn(path)),
      ipns: ipns.lookup,
      ...forPins(node, known, proofs),
    },
    handlers: [...ipns.handlers, ...(cellState ? [serveShared(node)] : [])],
    tasks: [...following.tasks, ...(ipns.tasks ?? []), ...(claims ? [claims.task] : [])],
    async start() {
      end = states?.start() ?? end
      claims?.errands.start()
    },
    async stop() {
      end()
      await claims?.errands.stop()
    },
    onRewind: async (generation) => ipns.onRewind?.(generation),
    checks: async () => [...following.checks(), ...((await ipns.checks?.()) ?? [])],
    answers: {
      async *names({ name, root, limit, after, current }, { peer }) {
        const isVisible = (one: string): boolean => peer === undefined || mayReadName(node, peer.toString(), one)
        if (root === undefined)
          return yield* (known?.newest({ limit, after }, isVisible) ?? []).map((one) => rowOf(...one))
        const asked = String(name)
        if (current === true && isVisible(asked)) await states?.requireRecent(asked, rootIn(root), node.clock.now())
        yield* pathRows(agreedNames.keyOf(asked), root, !isVisible(asked))
      },
    },
    serveRoutes: (route: typeof routes) => [
      ...createHandlers(route, node, { own, claims, proofs, resolver, ipns, nameOf }),
      ...following.serveRoutes(route),
      ...ipns.serveRoutes(route),
    ],
  }
}

function forPins(
  node: NodeContext,
  own: OwnNames | undefined,
  proofs: NameProofs,
): Omit<PinNames, 'resolvePath' | 'isForeign' | 'ipns'> {
  return {
    checkNew(name) {
      own?.checkNew(name)
      if (NAME.test(name)) return
      throw new CodedError('E_INVALID_INPUT', `"${name}" cannot be the name of shared content`, {
        hint: 'give --name with up to 64 of a–z, 0–9, ".", "_" and "-"',
      })
    },
    async set(change, { caller, signal }) {
      await node.api.call((await import('./routes.ts')).setName, change, { caller, signal })
    },
    async untilReadable(name, signal) {
      // A light node cannot tell whether the attested version is the newest.
      if (own === undefined) return true
      return proofs.file(node.membership.self.cell, name, signal).then(
        () => true,
        () => false,
      )
    },
    sharedBy: async (cells, signal) => (await import('./shared-names.ts')).sharedBy(node, cells, signal),
  }
}

function serveShared(node: NodeContext): Handler {
  return servePeer(listSharedNames, async ({ params, signal }, { peerId }) =>
    (await import('./shared-names.ts')).sharedWith(node, peerId, params.start, signal),
  )
}

function refuseCutOff(path: string, cause: unknown): never {
  throw new CodedError('E_NO_QUORUM', `${path} may have a newer version, because ${messageOf(cause)}`, {
    hint: 'start the voters that are away; `cat`, `get`, `ls` and `stat` read the last known version with --stale',
  })
}

function resolvingPaths(node: NodeContext, resolver: Resolver): NameResolver {
  const { membership, cellState, operations } = node
  return async (path, signal) => {
    demandNameIn(callerOf(signal), membership.self.cell, path)
    // The name of another cell or of an IPNS key comes with a proof, whatever this node has missed of its own cell.
    if (cellState !== undefined && !acceptsStale(signal) && !resolver.nameIn(path).includes('/'))
      await cellState.requireCurrent()?.catch((cause) => refuseCutOff(path, cause))
    try {
      return await resolver.path(path, signal)
    } catch (error) {
      const isLastKnown = acceptsStale(signal) && codeOf(error) === 'E_NAME_UNPROVEN'
      const find = isLastKnown ? lastKept : pinCalled
      const found = (await find(operations.pins, path.trim(), signal)) ?? (await lastOfLeft(node, path.trim(), signal))
      return found ?? Promise.reject(error as Error)
    }
  }
}

/** Nobody can prove the name of a cell that has left, but this cell may have kept or followed it. */
async function lastOfLeft(node: NodeContext, path: string, signal: AbortSignal): Promise<string | undefined> {
  const [cell = '', name, ...below] = path.slice(1).split('/')
  if (!path.startsWith('@') || name === undefined || !hasLeftMesh(node, cell)) return undefined
  const held = node.cellState && follows.get(node.cellState.tree, `${cell}/${name}`)?.held
  const cid = (await lastKept(node.operations.pins, `@${cell}/${name}`, signal)) ?? held
  if (cid === undefined || acceptsStale(signal)) return cid && [cid, ...below].join('/')
  throw new CodedError('E_NAME_UNPROVEN', `the cell ${cell} has left the mesh, so ${name} gets no new versions`, {
    hint: `--stale reads the last version that this cell has, and \`kairos name set ${name} ${cid}\` continues it under a name of this cell`,
  })
}

/** A pin may be called by its own name, and that may begin with @ too, as those of npm packages do. */
async function pinCalled(pins: PinOperations, name: string, signal: AbortSignal): Promise<string | undefined> {
  const page = { limit: 2, order: 'name' } as const
  const found = await pins.list({ name }, page, signal).catch(() => ({ pins: [] }))
  const [pin, ...others] = found.pins.filter(
    (one) => one.name === name && !one.claims?.some(({ kind }) => kind === 'host'),
  )
  return others.length === 0 ? pin?.cid : undefined
}

/** A cell that keeps the copies of `@CELL/NAME` can read the last one while that cell is away. */
async function lastKept(pins: PinOperations, path: string, signal: AbortSignal): Promise<string | undefined> {
  const segments = path.split('/')
  const name = segments.splice(0, 2).join('/')
  const found = await pins.list({ name }, { limit: 1000, order: 'name' }, signal).catch(() => ({ pins: [] }))
  const versions = found.pins.filter((pin) => pin.name === name)
  const [last] = versions.sort((a, b) => (whenAddedAs(b, name) ?? 0) - (whenAddedAs(a, name) ?? 0))
  return last && [last.cid, ...segments].join('/')
}
