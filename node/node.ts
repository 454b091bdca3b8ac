// oxlint-disable-next-line import/no-unassigned-import -- it registers the features, which some routes read as they load
import './features.ts'
import { checkConfig } from './sensing/coherence/check-config.ts'
import { applyConfiguredPaths } from './base/config/paths.ts'
import { optionalService, type Diagnosis } from './base/host/feature.ts'
import type { Scheduler } from './base/host/scheduler.ts'
import type { NodeContext } from './base/host/node-context.ts'
import { loadCommands } from './mesh/cell/command-table.ts'
import { createOperations, type Operations } from './app/start/operations.ts'
import type { HeliaOptions, NodeHelia } from './app/library/helia/helia.ts'
import { Api } from './app/start/api.ts'
import { startCell, startChain } from './app/start/consensus.ts'
import { startContent, startPins } from './app/start/content.ts'
import { earlyContext, partsOf } from './app/start/context.ts'
import { startNetwork } from './app/start/network.ts'
import { Runtime, type NodeInit } from './app/start/runtime.ts'
import { openStorage, startMarks, startReserves } from './app/start/storage.ts'

export type { HeliaOptions, NodeHelia, NodeInit }

export interface RunningNode {
  readonly operations: Operations
  /** The URL of the node's API. */
  readonly api: string
  /**
   * The node's blocks, pins and libp2p as a Helia, for libraries such as `@helia/unixfs`. It is loaded at the first call.
   *
   * @throws {CodedError} E_NOT_IN_ROLE on a node that keeps no content; E_INVALID_INPUT if `share` differs from the first call's
   */
  helia(options?: HeliaOptions): Promise<NodeHelia>
  /** The routes and events within the process. @internal */
  readonly local: Pick<NodeContext, 'api' | 'events' | 'paths'>
  /** Runs the node's background work. */
  readonly scheduler: Pick<Scheduler, 'schedule'>
  /** Stops the services in the reverse of their start order. It is safe to call this more than once. */
  stop(): Promise<void>
  /** Resolves when the node has stopped. Rejects if the node had to stop, for example because its storage failed. */
  readonly stopped: Promise<void>
}

/**
 * Starts a node: storage and identity, the network, consensus, content, the features in `features.ts`, and last the API.
 * Each step is in `app/start/`. A new feature needs no change here (docs/internals/adding-a-feature.md).
 *
 * @throws {CodedError} the first failure, with the name of the service. Services that had started are stopped again.
 */
export async function startNode(init: NodeInit): Promise<RunningNode> {
  checkConfig(init.config)
  const runtime = new Runtime({ ...init, paths: applyConfiguredPaths(init.paths, init.config) }, await loadCommands())
  const { features } = runtime

  const stored = await openStorage(runtime, init.passphrase)
  const connected = { ...stored, ...(await startNetwork(runtime, stored)) }
  const inCell = { ...connected, ...(await startCell(runtime, connected)) }
  const agreeing = { ...inCell, chain: await startChain(runtime, inCell) }
  const early = earlyContext(runtime, agreeing)
  await features.startEarly(early)

  const content = await startContent(runtime, agreeing)
  const pins = await startPins(runtime, agreeing, early, content)
  const parts = partsOf(early, { content, pins })
  const operations = createOperations(
    parts,
    features.running,
    (topic) => features.wakeForQuery(topic),
    () => features.load(optionalService<Diagnosis>('recover')),
  )
  const api = new Api(runtime)
  const context: NodeContext = { ...parts, operations, ...api.hooks, started: runtime.started.promise }
  await features.start(context)
  await startMarks(runtime)
  await startReserves(runtime)

  const url = await api.start()
  await runtime.life.create('the counter of the TPM', async () => stored.sealing?.started())
  runtime.started.resolve()
  const { self, meshId } = stored.membership
  runtime.events.publish('node', { state: 'started' })
  runtime.main.info('node started', { peerId: self.peerId, mesh: meshId, role: self.role, cell: self.cell, api: url })
  const { stopped } = runtime
  let loaded: Promise<RunningNode['helia']> | undefined
  const helia: RunningNode['helia'] = async (options) =>
    (
      await (loaded ??= import('./app/library/helia/helia.ts').then(({ offerHelia }) =>
        offerHelia(context, runtime.life),
      ))
    )(options)
  const { scheduler } = runtime
  return { operations, api: url, local: context, helia, scheduler, stop: () => runtime.stop(), stopped }
}
