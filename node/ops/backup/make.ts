import { setImmediate as nextTurn } from 'node:timers/promises'
import { entries, pinCount, root, type Tree } from '../../../consensus/cell-state/index.ts'
import { KeyView } from '../../../consensus/kv/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { version } from '../../base/host/version.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import type { FetchOptions } from '../../files/content/index.ts'
import { genesisText, isOfCell } from '../../mesh/membership/index.ts'
import { openedAt } from '../../base/storage/database.ts'
import { readOptional } from '../../base/storage/files.ts'
import { FORMAT, fileRow, jsonFrame, type Header, type Summary } from './archive.ts'
import { withoutSecrets } from './config-file.ts'
import { encodeFrames, framesOf, RECORDED, type Frame, type Row } from './frames.ts'
import { pinnedBlocks } from './pinned-blocks.ts'
import { mergedConfig } from '../../base/config/node-config.ts'
import { placesOf } from './places.ts'
import type { makeBackup } from './routes.ts'
import { journal } from '../../records/journal/index.ts'

type Options = ParamsOf<typeof makeBackup> & Pick<FetchOptions, 'isForSending'>

/** Revocations, bans, addresses of peers and the node's last reports. The rest of the main database is rebuilt. */
const KEPT_SUBLEVELS = ['admission!', 'network!', 'phase!', 'pin-deferred!']
const FEATURE_SUBLEVELS = 'feature-'

/**
 * Streams a backup while writes go on. The agreed state is an immutable tree and each database is read from a snapshot,
 * so every part is of one moment, and no more than a frame is in memory.
 *
 * @throws {CodedError} E_NO_QUORUM unless `stale`
 */
export function backupOf(node: NodeContext, options: Options, signal: AbortSignal): AsyncIterable<Uint8Array> {
  return encodeFrames(paced(framesOfNode(node, options, signal), signal), node.privateKey)
}

async function* framesOfNode(node: NodeContext, options: Options, signal: AbortSignal): AsyncGenerator<Frame> {
  await node.ifRunning(journal)?.prepareBackup(options.content && !options.stale, signal)
  const { tree, index } = await agreedState(node, options)
  const pins = pinCount(tree) - ((await node.pins?.countHidden?.())?.agreed ?? 0)
  const places = placesOf(node.paths)
  yield jsonFrame('header', { ...headerOf(node, tree, options), index, pins: Math.max(0, pins) })
  yield* framesOf('files', filesOf(node))
  yield* framesOf(
    'state',
    entries(tree).map(([key, value]): Row => [Buffer.from(key), value]),
  )
  for (const prefix of [...KEPT_SUBLEVELS, ...(options.stores ? [FEATURE_SUBLEVELS] : [])])
    yield* framesOf('db', openedAt(places.db).rows(prefix))
  yield* framesOf('db', [[RECORDED, Uint8Array.of(1)] as Row])
  // After the state, so that the chain has every epoch that the state refers to.
  yield* framesOf('chain', openedAt(places.chain).rows())
  yield* framesOf('journal', openedAt(places.journal).rows())
  const summary: Summary = { blocks: 0, blockBytes: 0, incompletePins: 0, incomplete: [] }
  if (options.content) yield* framesOf('blocks', pinnedBlocks(node, tree, summary, signal, options.isForSending))
  yield jsonFrame('summary', summary)
}

async function agreedState({ cellState }: NodeContext, { stale }: Options): Promise<{ tree: Tree; index: number }> {
  const cell = cellState!
  try {
    if (!stale) await cell.read()
  } catch (cause) {
    if (codeOf(cause) !== 'E_NO_QUORUM') throw cause
    const hint = 'with --stale the backup has the state of this node, which may lack the latest writes'
    throw new CodedError('E_NO_QUORUM', messageOf(cause), { hint, cause })
  }
  if (cell.applied > 0) return cell.folded()
  throw new CodedError('E_NO_QUORUM', 'this node has not received the state of its cell yet', {
    hint: 'make the backup on another full node',
  })
}

function headerOf(
  { clock, membership, chain }: NodeContext,
  tree: Tree,
  { stale, content, stores }: Options,
): Omit<Header, 'index' | 'pins'> {
  const { cell, peerId } = membership.self
  // A restore compares the name with the configuration, which a renaming does not change.
  const name = membership.certifiedNameOf(peerId)!
  return {
    format: FORMAT,
    created: new Date(clock.now()).toISOString(),
    release: version().version,
    meshId: membership.meshId,
    cell,
    name,
    peerId,
    root: root(tree).toString(),
    keys: new KeyView(tree).meta.keys,
    height: chain.state.height,
    stale,
    content,
    stores,
  }
}

async function* filesOf({ paths, membership, network }: NodeContext): AsyncGenerator<Row> {
  yield fileRow('genesis', Buffer.from(genesisText(membership.genesis)))
  yield fileRow('addresses', Buffer.from(network.addresses().join('\n')))
  yield fileRow('members', Buffer.from((await listMemberAddresses({ membership, network })).join('\n')))
  const certificate = await readOptional(paths.certificate)
  const config = (await mergedConfig(paths.config)) ?? (await readOptional(paths.config))
  if (certificate !== undefined) yield fileRow('certificate', certificate)
  if (config !== undefined) yield fileRow('config', withoutSecrets(config, paths.config))
}

/** The state is read synchronously, so without a pause a fast reader would keep the node from all other work. */
async function* paced(frames: AsyncIterable<Frame>, signal: AbortSignal): AsyncGenerator<Frame> {
  for await (const frame of frames) {
    signal.throwIfAborted()
    yield frame
    await nextTurn()
  }
}

/** The stored addresses of peers may be half a minute old, and so lack a member that has just joined. */
async function listMemberAddresses({ membership, network }: Pick<NodeContext, 'membership' | 'network'>) {
  const known = await network.libp2p.peerStore.all()
  return known
    .filter(({ id }) => isOfCell(membership, id, ['full']))
    .flatMap(({ id, addresses }) => addresses.map(({ multiaddr }) => `${multiaddr}/p2p/${id}`))
}
