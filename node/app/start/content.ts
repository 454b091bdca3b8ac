import { CID } from 'multiformats/cid'
import { pinOf, pins as listPins } from '../../../consensus/cell-state/index.ts'
import { memberId } from '../../../protocols/shared/peer-id.ts'
import { someOf } from '../../base/cli/text.ts'
import { NO_CONTENT } from '../../files/content/disabled.ts'
import type { Content, DataGuard } from '../../files/content/index.ts'
import { callerWithin, requireRight } from '../../base/host/member-limit.ts'
import { READERS } from '../../base/host/query-topic.ts'
import { ownWork, type Caller } from '../../base/http/caller.ts'
import { ALL_RESOURCES, mayAccess } from '../../base/http/rights.ts'
import { kindsClosedTo } from '../../files/pins/claims/readers.ts'
import { ROLES } from '../../base/host/roles.ts'
import { circleOf, isOfCell, readsAllContent } from '../../mesh/membership/of-cell.ts'
import { names } from '../../files/names/feature.ts'
import type { PinService } from '../../files/pins/open.ts'
import { VERSION_WITH_PARTS, versionOnDemand } from '../../base/storage/database.ts'
import { LevelDatastore } from '../../base/storage/datastore.ts'
import { sharedContent } from '../../files/shared-content/feature.ts'
import { isForMesh, rootsChangedBy } from '../../files/pins/marks/grants.ts'
import type { Agreeing } from './consensus.ts'
import type { Runtime } from './runtime.ts'
import { keepReserves } from './storage.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'

/** A search dials at most this many nodes that might hold the content. */
const MAX_DIALLED = 16
/** Nearly all content is refused to a witness, so it says that soon. */
const WITNESS_SEARCH_MS = 5000

/** A refused reader waits this long for the members that a search dials. */
const DIAL_PATIENCE_MS = 3000
/** How long a light node waits to hear whether its cell has a pin, and how long that answer holds. */
const [ASK_PIN_MS, PIN_ANSWER_MS] = [2000, 500]

/** Opens the block store. A relay keeps no content and gets a stand-in that refuses every call. */
export async function startContent(runtime: Runtime, services: Agreeing): Promise<Content> {
  const { config, log, pinCounts } = runtime
  const { cell, database, membership, network } = services
  runtime.late.content = await runtime.life.start('content', async () => {
    if (ROLES[membership.self.role].content === 'forward') return NO_CONTENT
    const isPinned = pinnedTest(runtime, services)
    const { createContent } = await import('../../files/content/content.ts')
    return createContent({
      libp2p: network.libp2p,
      datastore: new LevelDatastore(database.sublevel('helia')),
      blocksPath: runtime.paths.blocks,
      pinIndex: database.sublevel('local-pins'),
      mayShareParts: versionOnDemand(database, VERSION_WITH_PARTS),
      healthRecords: database.sublevel('block-health'),
      // A backup with secrets includes the stores that have this prefix.
      builtIndex: database.sublevel('feature-built-roots'),
      limits: {
        quotaBytes: config.content.quota_bytes,
        maxBlockBytes: config.content.max_block_bytes,
        ...(membership.self.role === 'witness' && { blockTimeoutMs: WITNESS_SEARCH_MS }),
      },
      log,
      now: services.clock.system,
      provide: (root) => cell && isForMesh(cell.state.tree, `${root.toV1()}`) && network.provide(root),
      search: {
        circleOf: (peer) => circleOf(membership, `${peer}`),
        dialHolders: (all) => dialHolders(services, all),
        patienceMs: (root) => (isPinned(root) ? Infinity : patienceFor(services)),
      },
      describeAbsence: (root) => describeAbsence(services, root),
      resolveName: (path, asker, at) => runtime.features.use(names).resolvePath(path, asker, at),
      guardOf: (caller) => guardOf(runtime, caller),
      members: {
        mayPush: (peer) => isOfCell(membership, peer, ['full', 'light']),
        authorizePush: (peer) => requireRight(membership.limitOf(peer), ['content.add']),
        filterFor: (peer) => filterFor(runtime, membership, `${peer}`),
        judge: services.judge,
        refused: (_peer, code) => pinCounts.refused('blocks', code),
        transferred: (what, blocks, bytes) => pinCounts.transferred(what, blocks, bytes),
      },
      onFatal: runtime.fatal,
      useReserve: () => keepReserves(runtime),
    })
  })
  return runtime.late.content
}

/** Returns the test of the blocks that a peer may fetch, or undefined if it may fetch all. */
function filterFor(runtime: Runtime, membership: Agreeing['membership'], peerId: string) {
  const shared = () => runtime.features.load(sharedContent)
  if (!readsAllContent(membership, peerId))
    return async (cid: CID) => membership.self.role !== 'witness' && (await shared()).mayServe(peerId, cid)
  const limit = membership.limitOf(peerId)
  const reader = limit && { ...callerWithin(limit, peerId), peerId }
  if (reader === undefined || !READERS.includes(membership.self.role) || kindsClosedTo(reader).length === 0)
    return undefined
  return async (cid: CID) => (await shared()).featureData.mayRead(reader, cid)
}

/** Witnesses and relays accept no caller with limited rights. */
function guardOf(runtime: Runtime, caller: Caller): DataGuard | undefined {
  const isLimited = kindsClosedTo(caller).length > 0
  if (!isLimited && mayAccess(caller, 'content.read', ALL_RESOURCES)) return undefined
  const shared = () => runtime.features.load(sharedContent)
  const data = async () => (await shared()).featureData
  return {
    requireBlock: async (cid, signal) => (await data()).requireBlock(caller, cid, signal),
    requireBelow: async (root, options, signal) => (await data()).requireBelow(caller, root, options, signal),
    noteSent: async (cid, _signal, options) => (await data()).noteSent(caller, cid, options),
    isOwn: async (root, signal) => (await data()).isOwn(caller, root, signal),
    noteForeign: async (name, signal) => (isLimited ? (await shared()).markUnchecked(`@${name}`, signal) : undefined),
  }
}

/** Dials the full nodes, or in a large mesh those of the cell. A thorough search draws from all, and from its light nodes. */
function dialHolders({ membership, network: { libp2p } }: Agreeing, isThorough: boolean): void {
  const { self } = membership
  const connected = new Set([self.peerId, ...libp2p.getPeers().map(String)])
  const away = membership.members().filter(({ peerId }) => !connected.has(peerId))
  const full = away.filter(({ role }) => role === 'full')
  const absent = isThorough
    ? [...full, ...away.filter(({ role, cell }) => role === 'light' && cell === self.cell)]
    : full.filter(({ cell }) => full.length <= MAX_DIALLED || cell === self.cell)
  const some = absent.sort(() => Math.random() - 0.5).slice(0, MAX_DIALLED)
  for (const { peerId } of some) libp2p.dial(memberId(peerId)).catch(() => undefined)
}

/** A pin of this cell is on its way, so its readers wait. A light node asks its cell, and waits for the answer too. */
function pinnedTest({ late }: Runtime, { cell, membership }: Agreeing): (root: CID) => boolean {
  if (cell !== undefined) return (root) => pinOf(cell.state.tree, `${root.toV1()}`) !== undefined
  const answers = new Map<string, boolean>()
  async function ask(pins: PinService, root: string): Promise<void> {
    answers.set(root, true)
    answers.set(
      root,
      await pins.operations.get(root, ownWork(AbortSignal.timeout(ASK_PIN_MS))).then(Boolean, () => false),
    )
    setTimeout(() => answers.delete(root), PIN_ANSWER_MS).unref()
  }
  return (cid) => {
    const root = `${cid.toV1()}`
    if (membership.self.role === 'light' && late.pins !== undefined && !answers.has(root)) void ask(late.pins, root)
    return answers.get(root) === true
  }
}

/** In a large mesh only the DHT knows the holders, so its readers wait. */
function patienceFor({ membership, network }: Agreeing): number {
  if (network.isLarge) return Infinity
  const present = new Set([membership.self.peerId, ...network.libp2p.getPeers().map(String)])
  const isAway = ({ peerId }: { peerId: string }): boolean => !present.has(peerId) && !!circleOf(membership, peerId)
  return membership.members().some(isAway) ? DIAL_PATIENCE_MS : 0
}

/** Tells content that nobody has from content whose holder is away. */
function describeAbsence({ cell, membership, network }: Agreeing, root: CID): string {
  if (membership.self.role === 'witness')
    return 'a witness gets only epochs, releases, glyphs, snapshots and public content, so ask a full or light node'
  const present = new Set([membership.self.peerId, ...network.libp2p.getPeers().map(String)])
  const name = (peerIds: readonly string[]): string => someOf(peerIds.map((one) => membership.recall(one)?.name ?? one))
  const holders = (cell && pinOf(cell.state.tree, root.toV1().toString())?.allocations) ?? []
  const absent = holders.filter((one) => !present.has(one))
  if (absent.length > 0) return `it is pinned on ${name(absent)}, which ${absent.length > 1 ? 'are' : 'is'} away`
  const readers = membership.members().filter(({ role }) => /full|light/.test(role))
  const away = readers.map(({ peerId }) => peerId).filter((peerId) => !present.has(peerId))
  const unasked = away.length === 0 ? '' : `, and ${name(away)} cannot be asked`
  if (readers.every((one) => one.cell === membership.self.cell))
    return away.length === 0 ? 'no node of the mesh has it' : `no connected node has it${unasked}`
  return `no node offers it to this cell${unasked}; the content of another operator must be shared with --share`
}

/** Starts keeping pinned content. A member of a cell also keeps the content of the chain's epochs. */
export async function startPins(
  runtime: Runtime,
  { cell, chain, pinsetIndex, database }: Agreeing,
  node: EarlyContext,
  content: Content,
): Promise<PinService | undefined> {
  const { life, config, log, pinCounts } = runtime
  if (content === NO_CONTENT) return undefined
  const pins = await life.start('pins', async () => {
    const { openPins } = await import('../../files/pins/start.ts')
    return openPins(node, { content, database, pinsetIndex, counts: pinCounts })
  })
  runtime.late.pins = pins
  if (cell === undefined) return pins
  const announce = (keys: readonly string[]): void => {
    const { tree } = cell.state
    const ofSharing = keys.filter((key) => /^feature\/(shares|pin-public)\//.test(key))
    for (const cid of rootsChangedBy(tree, ofSharing) ?? listPins(tree).map((pin) => pin.cid))
      if (pinOf(tree, cid)?.allocations.includes(node.membership.self.peerId) && isForMesh(tree, cid))
        node.network.provide(CID.parse(cid))
  }
  cell.state.subscribe(announce, () => undefined)
  chain.useArchive(async function* (height) {
    const { pinnedEpochs } = await import('../../files/pins/epochs/pinned-epochs.ts')
    yield* pinnedEpochs({ index: pinsetIndex!, cell: cell.state, content }, height)
  })
  await life.start('epoch content', async () => {
    const { EpochContent } = await import('../../files/pins/epochs/epoch-content.ts')
    const agreed = (await import('../../files/pins/epochs/epoch-pins.ts')).agreedPins(pinsetIndex!, cell.state)
    const { quota_bytes, epoch_share } = config.content
    const parts = { chain, content, pins: pins.operations, agreed, cell: cell.state, scheduler: node.scheduler }
    return new EpochContent({ ...parts, budgetBytes: quota_bytes * epoch_share, log: log.forComponent('kairos:mesh') })
  })
  return pins
}
