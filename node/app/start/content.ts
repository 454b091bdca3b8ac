import type { CID } from 'multiformats/cid'
import { pinOf } from '../../../consensus/cell-state/index.ts'
import { someOf } from '../../base/cli/text.ts'
import { NO_CONTENT } from '../../files/content/disabled.ts'
import type { Content } from '../../files/content/index.ts'
import { holds, requireRight } from '../../base/host/member-limit.ts'
import { ROLES } from '../../base/host/roles.ts'
import { isOfCell } from '../../mesh/membership/of-cell.ts'
import { names } from '../../files/names/feature.ts'
import type { PinService } from '../../files/pins/open.ts'
import { LevelDatastore } from '../../base/storage/datastore.ts'
import { optionalService } from '../../base/host/feature.ts'
import type { Agreeing } from './consensus.ts'
import type { Runtime } from './runtime.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'

const folderHome = optionalService<{ isSharedWith(peerId: string, cid: CID): Promise<boolean> }>('folder-home')

/** Opens the block store. A relay keeps no content and gets a stand-in that refuses every call. */
export async function startContent(runtime: Runtime, services: Agreeing): Promise<Content> {
  const { config, log, pinCounts } = runtime
  const { database, membership, network } = services
  runtime.late.content = await runtime.life.start('content', async () => {
    if (ROLES[membership.self.role].content === 'forward') return NO_CONTENT
    const { createContent } = await import('../../files/content/content.ts')
    return createContent({
      libp2p: network.libp2p,
      datastore: new LevelDatastore(database.sublevel('helia')),
      blocksPath: runtime.paths.blocks,
      pinIndex: database.sublevel('local-pins'),
      healthRecords: database.sublevel('block-health'),
      // A backup with secrets includes the stores that have this prefix.
      builtIndex: database.sublevel('feature-built-roots'),
      limits: { quotaBytes: config.content.quota_bytes, maxBlockBytes: config.content.max_block_bytes },
      log,
      now: services.clock.system,
      provide: (root) => network.provide(root),
      describeAbsence: (root) => describeAbsence(services, root),
      resolveName: (path, signal) => runtime.features.use(names).resolvePath(path, signal),
      members: {
        mayPush: (peer) => isOfCell(membership, peer, ['full', 'light']),
        authorize: (peer, wish) =>
          requireRight(membership.limitOf(peer), wish === 'fetch' ? ['content.read', 'folder.sync'] : ['content.add']),
        filterFor: (peer) =>
          holds(membership.limitOf(peer), ['content.read'])
            ? undefined
            : async (cid) =>
                membership.self.role === 'full' &&
                (await runtime.features.load(folderHome)).isSharedWith(peer.toString(), cid),
        judge: services.judge,
        refused: (_peer, code) => pinCounts.refused('blocks', code),
        transferred: (what, blocks, bytes) => pinCounts.transferred(what, blocks, bytes),
      },
      onFatal: runtime.fatal,
    })
  })
  return runtime.late.content
}

/** Tells content that nobody has from content whose holder is away. */
function describeAbsence({ cell, membership, network }: Agreeing, root: CID): string {
  const present = new Set([membership.self.peerId, ...network.libp2p.getPeers().map(String)])
  const name = (peerIds: readonly string[]): string => someOf(peerIds.map((one) => membership.recall(one)?.name ?? one))
  const holders = (cell && pinOf(cell.state.tree, root.toV1().toString())?.allocations) ?? []
  const absent = holders.filter((one) => !present.has(one))
  if (absent.length > 0) return `it is pinned on ${name(absent)}, which ${absent.length > 1 ? 'are' : 'is'} away`
  const others = membership.members().filter(({ peerId, role }) => !present.has(peerId) && /full|light/.test(role))
  if (others.length === 0) return 'no node of the mesh has it'
  return `no connected node has it, and ${name(others.map(({ peerId }) => peerId))} cannot be asked`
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
  if (cell === undefined) return pins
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
