import type { Ed25519PrivateKey, PeerId } from '@libp2p/interface'
import type { Verdict } from '../../../protocols/shared/verdict.ts'
import type { Paths } from '../config/paths.ts'
import type { Config } from '../config/schema.ts'
import type { Admit } from '../http/caller.ts'
import type { ApiCall } from '../http/dispatcher.ts'
import type { FeatureApi } from '../http/server.ts'
import type { Sublevel } from '../storage/sublevel.ts'
import type { NodeLog } from '../telemetry/log.ts'
import type { Metrics } from '../telemetry/metrics.ts'
import type { EventLog, NodeEvent } from './events.ts'
import type { Feature } from './feature.ts'
import type { KeptMeshTime, MeshRounds } from './mesh-time.ts'
import type { Scheduler } from './scheduler.ts'

/**
 * What the `early` part of a feature gets: the node before content, pins and the API have started. The services that
 * `app/start` opens, such as `network` and `cell`, add their fields by declaration merging where their types are defined.
 */
export interface EarlyContext {
  config: Config
  paths: Paths
  /** The time that the nodes of the mesh share, for comparing events between sites. */
  meshTime: KeptMeshTime
  meshRounds: MeshRounds
  /** For periodic work that begins and ends while the node runs. Other periodic work belongs in `tasks`. */
  scheduler: Scheduler
  /** The key of this node's identity. */
  privateKey: Ed25519PrivateKey
  events: EventLog
  log: NodeLog
  metrics: Metrics
  /**
   * Returns the service that another feature provides. In `create` and `start`, only the features in
   * `needs` are sure to be available. In a route's handler, all are.
   *
   * @throws {CodedError} E_NOT_IN_ROLE if this node's role does not run the feature
   */
  use<Provided>(feature: Feature<Provided>): Provided
  /**
   * Like `use`, but first starts a feature that is loaded on demand. In `create` and `start`, load only features in
   * `needs` or `wants`, so that two features never wait for each other.
   */
  load<Provided>(feature: Feature<Provided>): Promise<Provided>
  /** Returns the service of a feature that runs already, and loads nothing. */
  ifRunning<Provided>(feature: Feature<Provided>): Provided | undefined
  /** Returns a separate part of the node's database. */
  store(name: string): Sublevel
  /** Returns the space of a store's deleted rows between two keys to the file system. */
  compact(store: Sublevel, from: Uint8Array, to: Uint8Array): Promise<void>
  /** Records a peer's violation of a protocol. Repeated violations lead to a ban. */
  judge(peer: PeerId, verdict: Verdict): void
  /** Stops the node because its disk can no longer be trusted, so that no further write is acknowledged. */
  fatal(error: unknown): void
  /** Begins an orderly stop of the node. */
  stop: () => void
}

/** The services of a running node. */
export interface Parts extends EarlyContext {}

/** What a feature's `service` gets. */
export interface NodeContext extends Parts {
  /** The interface for programs that embed a node. It returns the same documents as the API. */
  operations: Operations
  /** Resolves when the whole node has started, and never if the start fails. Do not await it in `create` or `start`. */
  started: Promise<void>
  /** Calls routes within the process, authorises calls, and creates further listeners. */
  api: FeatureApi
  /** Registers a listener for every API call that may change something. */
  onCall(listener: (call: ApiCall) => void): void
  /** Registers another authenticator, for callers that do not present the node's token. */
  admit(authenticator: Admit): void
}

/**
 * The operations of a running node, as used by the HTTP API, the local mesh and tests. One method per verb of the
 * command line; the documents are the ones that `--json` prints. Errors are `CodedError`s. Features add their
 * own methods, as they do to `EarlyContext`.
 */
export interface Operations {
  log: LogOperations
  /** Resolves when the stop has begun; the process ends when it is done. */
  stop(): void
  /** Every change that a watcher may want, oldest first, from `cursor` (exclusive) if it is still kept. */
  events(cursor: number | undefined, signal: AbortSignal): AsyncIterable<NodeEvent>
}

export interface LogOperations {
  level(level: string, component?: string): { levels: Record<string, string> }
  /** The last lines, oldest first. */
  recent(): Record<string, unknown>[]
  tail(signal: AbortSignal): AsyncIterable<Record<string, unknown>>
}
