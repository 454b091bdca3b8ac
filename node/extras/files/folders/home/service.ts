import { featureMapKeys } from '../../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../../../base/host/feature.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { ScheduledTasks } from '../../../../base/host/scheduler.ts'
import { servePeer } from '../../../../base/http/peer-route.ts'
import type { CellState } from '../../../../mesh/cell/index.ts'
import { askKept, createClient } from './client.ts'
import { folderRoles, folders } from './commands.ts'
import { noteCells, pruneCells } from './device-cells.ts'
import { DeviceReports } from './device-reports.ts'
import { foldersOpenTo } from './guests.ts'
import { HostedVersions } from './hosted.ts'
import { Links } from './links.ts'
import * as routes from './peer-routes.ts'
import { Pruning } from './pruning.ts'
import { openForMove, openForRecovery } from './recovery-route.ts'
import { checkOrphans, checkRemovedMembers } from './restored.ts'
import type { FolderRequest } from './schemas.ts'
import { HomeServer } from './server.ts'
import { SharedBlocks } from './shared-blocks.ts'
import type { FolderHome } from './types.ts'
import { Upkeep } from './upkeep.ts'

const UPKEEP_EVERY_MS = 2000

export function create(node: NodeContext): RunningFeature<FolderHome> {
  if (node.cellState !== undefined) return onFullNode(node, node.cellState)
  return {
    provides: {
      ...createClient(node, undefined),
      hosted: async () => [],
      kept: (...call) => askKept(node, undefined, ...call),
      mayFetch: async () => false,
    },
    answers: { async *folders() {}, async *'hosted-folders'() {} },
  }
}

const ownParts = (node: NodeContext, versions: HostedVersions): Pick<FolderHome, 'hosted' | 'kept'> => ({
  hosted: (keys, signal) => versions.find(keys, undefined, signal),
  kept: (...call) => askKept(node, versions, ...call),
})

/** A failure does no harm, because the next request of a device stores its cell too. */
function noteListedCells(node: NodeContext, { tree }: CellState): void {
  const devices = Array.from(folderRoles.entries(tree), ([, roles]) => Object.values(roles)).flat(2)
  Promise.all([noteCells(node, 'home', devices), pruneCells(node, 'home', devices)]).catch(() => undefined)
}

function onFullNode(node: NodeContext, cell: CellState): RunningFeature<FolderHome> {
  const { membership } = node
  const versions = new HostedVersions(node)
  const stopped = new AbortController()
  const shared = new SharedBlocks(node, stopped.signal)
  const isSharedWith = shared.isSharedWith.bind(shared)
  const mayFetch: FolderHome['mayFetch'] = async (reader, cid) =>
    (await isSharedWith(reader.peerId, cid)) || (reader.role === 'full' && shared.isHostedBy(reader.cell, cid))
  const links = new Links(node, shared)
  const reports = new DeviceReports(node)
  const server = new HomeServer({ node, isShared: isSharedWith }, stopped.signal, links, reports, shared)
  const [upkeep, pruning] = [new Upkeep(node, (id) => links.sweep(id)), new Pruning(node)]
  let [tasks, unsubscribe]: [ScheduledTasks | undefined, () => void] = [undefined, () => undefined]
  const scheduleUpkeep = (): void => {
    const task = { name: 'maintain folders', everyMs: UPKEEP_EVERY_MS, run: () => upkeep.begin(stopped.signal) }
    if (folders.use(cell.tree).keys > 0) tasks ??= node.scheduler.schedule([task])
    else {
      void tasks?.stop()
      tasks = undefined
    }
  }
  return {
    provides: { ...createClient(node, server), ...ownParts(node, versions), mayFetch, pruning, links },
    handlers: [
      servePeer(openForRecovery, ({ params, signal }, { peerId }) =>
        versions.open(params, peerId, signal).then(() => null),
      ),
      servePeer(openForMove, ({ params, signal }, { peerId }) => versions.openToOwner(params.id, peerId, signal)),
      ...Object.entries(routes).map(([op, route]) =>
        servePeer(route, ({ params, signal }, peer) =>
          server.answer({ ...params, op } as FolderRequest, peer.peerId, signal),
        ),
      ),
    ],
    async start() {
      const [prefix, ofRoles] = [featureMapKeys('folders'), featureMapKeys('folder-roles')]
      unsubscribe = cell.subscribe((keys) => {
        if (keys.some((key) => key.startsWith(prefix))) scheduleUpkeep()
        if (keys.some((key) => key.startsWith(ofRoles))) noteListedCells(node, cell)
      }, scheduleUpkeep)
      scheduleUpkeep()
    },
    async stop() {
      stopped.abort(new CodedError('E_STOPPING', 'the node is stopping'))
      unsubscribe()
      await tasks?.stop()
      await upkeep.idle()
    },
    answers: {
      async *'hosted-folders'({ key, further }, { peer, signal }) {
        if (key !== undefined) yield* await versions.find([key, further].map(String), peer?.toString(), signal)
      },
      async *folders(_params, { peer }) {
        yield* foldersOpenTo(node, peer?.toString() ?? membership.self.peerId)
      },
    },
    checks: () => [...upkeep.checks(), ...checkOrphans(node), ...checkRemovedMembers(node)],
  }
}
