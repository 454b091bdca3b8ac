import { kairos } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { isNamed } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { rest } from '../../../protocols/shared/pause.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { warning, type Finding } from '../../base/host/findings.ts'
import { holds } from '../../base/host/member-limit.ts'
import { READERS } from '../../base/host/query-topic.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { NODE, type Asker } from '../../base/http/caller.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import type { Handler } from '../../base/http/serve.ts'
import { notInCell } from '../../mesh/cell/index.ts'
import { agreedNames, timeOf, type PinNames, type PinVersions } from '../pins/index.ts'
import { AttestedStates } from './attested-states.ts'
import { CellNames } from './cell-names.ts'
import { NAME } from './commands.ts'
import { createFollowing, isForeignName, type MakeSet } from './follow-service.ts'
import type { NameParts } from './handlers.ts'
import { mayRead, withoutPinRead } from './history.ts'
import type { IpnsNames } from './ipns/lookup.ts'
import { createIpns } from './ipns/service.ts'
import { isSetName } from './model.ts'
import type { OwnNames } from './own-names.ts'
import { askHistory, askState, findName, listSharedNames, signState } from './peer-routes.ts'
import { VersionsOfPins } from './pin-versions.ts'
import { ATTESTED_MS, NameProofs, partsOf, rootIn, type Question } from './proofs.ts'
import { Resolver } from './resolver.ts'
import type * as routes from './routes.ts'
import { mayReadName } from './sharing.ts'
import { REUSED_MS, StateReader } from './state-reader.ts'
import { StateSigner } from './state-signer.ts'

/** `doctor` names the old versions once the store has less than this share of its room left. */
const LEAST_FREE = 0.1

/** What names provides to other features. */
export interface Names extends PinNames {
  /** Returns the blocks that prove an entry of a state which the cell has recently attested. */
  proveEntry: (key: string, root: Uint8Array) => Promise<Uint8Array[]>
  /** Whether shared data has changed after that state so long ago that a reader should know a newer one. */
  isOverdue: (root: Uint8Array) => Promise<boolean>
  /** Asks the members of any cell for the blocks that prove an entry of its attested state. */
  pathIn(question: Question, signal: AbortSignal): Promise<readonly Uint8Array[]>
  /** Answers the query of such a question. */
  pathRows(key: string, root: unknown): AsyncIterable<unknown>
  /** Reads from the newest state that a majority of a cell has signed, which needs no epoch. */
  readState: StateReader['read']
  ipns: IpnsNames
}

/** The names of this node's cell, and a name wherever a CID may stand. */
export function create(node: NodeContext): RunningFeature<Names> {
  const { cellState } = node
  const { states, signer, reader, proofs } = createProving(node)
  const names = cellState && new CellNames(node, cellState, (name) => proofs.isCell(name))
  const inCell = (): CellNames => {
    if (names === undefined) throw notInCell(node)
    return names
  }
  const makeSet = makingSet(inCell)
  const ipns = createIpns(node, names?.own, makeSet)
  const resolver = new Resolver(node, names?.own, proofs, ipns.resolver)
  const following = createFollowing(node, resolver, ipns.lookup, makeSet)
  const versions = names && new VersionsOfPins(names)
  async function* pathRows(key: string, root: unknown, isHidden = false): AsyncGenerator<unknown> {
    yield* partsOf((await states?.proveEntry(key, rootIn(root), isHidden)) ?? [])
  }
  const ask = (text: string, asker: Asker, how = {}) => resolver.resolve({ text, ...asker, ...how })
  let end = (): void => undefined
  return {
    provides: {
      proveEntry: async (key, root) => states?.proveEntry(key, root) ?? [],
      isOverdue: async (root) => states?.isOverdue(root) ?? false,
      pathIn: (question, signal) => proofs.path(question, signal),
      pathRows,
      readState: (question) => reader.read(question),
      // Work that serves no call may have its text from a peer, so only `@` makes that a name.
      resolvePath: async (text, asker, at) =>
        isNamed(text) || asker.caller !== NODE ? (await ask(text, asker, { at })).path : text,
      async meant(text, asker) {
        const { path, name, kind } = await ask(text, asker, { mayBeOld: true })
        return { path, name: kind === 'foreign' ? undefined : name }
      },
      isForeign: (path) => isForeignName(cellState!.tree, resolver.nameIn(path)),
      ipns: ipns.lookup,
      versions,
      ...forPins(node, names?.own, { proofs, reader, signer }),
    },
    handlers: [...ipns.handlers, ...(signer ? servePeers(node, resolver, signer) : [])],
    tasks: [...following.tasks, ...(ipns.tasks ?? [])],
    async start() {
      end = states?.start() ?? end
      names?.start()
    },
    async stop() {
      end()
      await names?.stop()
    },
    onRewind: async (generation) => ipns.onRewind?.(generation),
    checks: async () => [
      ...following.checks(),
      ...(names?.migration.findings() ?? []),
      ...(await checkRoom(node, versions)),
      ...((await ipns.checks?.()) ?? []),
    ],
    answers: { names: answerNames(node, states, pathRows) },
    serveRoutes: (route: typeof routes) => serveAll(route, { node, inCell, proofs, resolver, ipns }, [following, ipns]),
  }
}

/** Every node can read another cell, and a full node also signs and proves its own. */
function createProving(node: NodeContext) {
  const { cellState, chain, membership } = node
  const onChain = () => chain.state.operators.find(({ cell }) => cell === membership.self.cell)?.attested?.index
  const states = cellState && new AttestedStates(cellState, onChain)
  const reader = new StateReader(node)
  const signer = states && new StateSigner(node, cellState, states)
  return { states, signer, reader, proofs: new NameProofs(node, states, reader) }
}

async function serveAll(
  route: typeof routes,
  parts: NameParts,
  others: { serveRoutes(route: typeof routes): Handler[] }[],
): Promise<Handler[]> {
  const [{ reading }, { changing }] = await Promise.all([import('./handlers.ts'), import('./changes.ts')])
  const isLight = parts.node.membership.self.role === 'light'
  // Of two handlers of a route, the later one counts.
  const asLightClient = isLight ? (await import('./light-clients.ts')).changingAsLightClient(route, parts.node) : []
  return [
    ...reading(route, parts),
    ...changing(route, parts),
    ...asLightClient,
    ...others.flatMap((one) => one.serveRoutes(route)),
  ]
}

/** Answers the query `names`: with a root it proves one name, and otherwise it lists the set names. */
function answerNames(
  node: NodeContext,
  states: AttestedStates | undefined,
  pathRows: (key: string, root: unknown, isHidden: boolean) => AsyncIterable<unknown>,
): NonNullable<RunningFeature['answers']>[string] {
  const { membership } = node
  return async function* ({ name, root, limit, after, current }, { peer }) {
    const isVisible = (one: string): boolean => peer === undefined || mayReadName(node, peer.toString(), one)
    if (root === undefined) return yield* setNames(node, { limit, after }, isVisible)
    const [asked, reader] = [String(name), peer && membership.member(peer)?.cell]
    const isEarly =
      reader && reader !== membership.self.cell && (await states?.isBeforeShare(asked, rootIn(root), reader))
    const isShown = isVisible(asked) && !isEarly
    if (current === true && isShown) await states?.requireRecent(asked, rootIn(root), node.clock.now())
    yield* pathRows(agreedNames.keyOf(asked), root, !isShown)
  }
}

function makingSet(inCell: () => CellNames): MakeSet {
  return async (name, asker) => {
    const { node, cell, own } = inCell()
    await cell.read()
    if (isSetName(cell.tree, name)) return
    const history = mayRead(asker.caller, 'added', name) ? await own.history(name, asker) : undefined
    const { cid } = history?.versions().next().value ?? own.refuse(name)
    requireSettable(name)
    await node.api.call((await import('./routes.ts')).setName, { name, cid, was: cid }, asker)
  }
}

function requireSettable(name: string): void {
  if (NAME.test(name)) return
  throw new CodedError('E_INVALID_INPUT', `"${name}" cannot be the name of shared, followed or published content`, {
    hint: `give it a name with up to 64 of a–z, 0–9, ".", "_" and "-", with --name or ${kairos('name mv')}`,
  })
}

/** One page of the set names as it was applied here. What a peer asks is brought into bounds. */
function setNames(
  { cellState }: NodeContext,
  { limit, after }: Record<string, unknown>,
  isVisible: (name: string) => boolean,
) {
  const most = Math.min(Math.max(1, Math.trunc(Number(limit ?? 100)) || 1), 1000)
  const all = cellState
    ? agreedNames.entries(cellState.tree, typeof after === 'string' ? after : undefined)
    : [].values()
  return all
    .filter(([name]) => isVisible(name))
    .take(most)
    .map(([name, [newest]]) => ({ name, cid: newest![0], by: newest![1], time: timeOf(newest![2]) }))
}

async function checkRoom({ content }: NodeContext, versions: PinVersions | undefined): Promise<Finding[]> {
  if (versions === undefined) return []
  const { freeBytes, totalBytes } = await content.space()
  const remedy = freeBytes < LEAST_FREE * totalBytes ? versions.adviseOnRoom() : undefined
  return remedy === undefined
    ? []
    : [warning('old versions', 'the store is nearly full, and keeps earlier versions of names', remedy)]
}

function forPins(
  node: NodeContext,
  own: OwnNames | undefined,
  { proofs, reader, signer }: { proofs: NameProofs; reader: StateReader; signer: StateSigner | undefined },
): Pick<PinNames, 'checkNew' | 'set' | 'untilReadable' | 'sharedBy'> {
  return {
    checkNew(name) {
      own?.checkNew(name)
      requireSettable(name)
    },
    async set(change, { caller, signal }) {
      return (await node.api.call((await import('./routes.ts')).setName, change, { caller, signal })).document.version
    },
    async untilReadable(name, signal) {
      // A light node cannot tell whether the cell can sign.
      if (signer === undefined) return true
      const { cell } = node.membership.self
      const signing = signer.newest(anySignal([signal, AbortSignal.timeout(ATTESTED_MS)]), false).catch(() => null)
      // A reader that has asked just before the change goes on using that answer for a moment.
      const [signed] = await Promise.all([signing, rest(REUSED_MS, signal)])
      if (signed !== null && reader.judge(cell, signed).refusal === undefined) return true
      return proofs.file(cell, name, signal).then(
        () => true,
        () => false,
      )
    },
    sharedBy: async (cells, signal) => (await import('./shared-names.ts')).sharedBy(node, cells, signal),
  }
}

function servePeers(node: NodeContext, resolver: Resolver, signer: StateSigner): Handler[] {
  return [
    servePeer(askState, ({ signal }) => signer.newest(signal, true)),
    servePeer(signState, ({ params, signal }) => signer.sign(params.index, signal)),
    servePeer(listSharedNames, async ({ params, signal }, { peerId }) =>
      (await import('./shared-names.ts')).sharedWith(node, peerId, params.start, signal),
    ),
    servePeer(
      findName,
      async ({ params: { withoutAdded, ...params }, caller, asker }) =>
        (await resolver.finder.find({ ...params, ...asker, caller: withoutAdded ? withoutPinRead(caller) : caller })) ??
        null,
    ),
    servePeer(askHistory, async ({ params: { withoutAdded, ...params }, caller: own, asker }, peer) => {
      const caller = withoutAdded ? withoutPinRead(own) : own
      const { name, proved: _proved, ...paging } = params
      const isOfCell = peer.cell === node.membership.self.cell && READERS.includes(peer.role)
      const copies = paging.copies === true && holds(peer.allow, ['pin.read'])
      if (isOfCell) return (await resolver.ofOwnCell(name, { ...paging, copies }, { ...asker, caller })) ?? null
      return holds(peer.allow, ['name.read'])
        ? (await import('./shared-names.ts')).historyFor(node, peer, params)
        : null
    }),
  ]
}
