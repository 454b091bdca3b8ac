import type { Ed25519PrivateKey, PeerId } from '@libp2p/interface'
import type { Verdict } from '../../protocols/shared/verdict.ts'
import type { AttestingState, CellService } from '../cell/types.ts'
import type { NodeClock } from '../clock/node-clock.ts'
import type { History } from '../coherence/history.ts'
import type { ReportPool } from '../coherence/reports.ts'
import type { CoherenceService } from '../coherence/service.ts'
import type { Paths } from '../config/paths.ts'
import type { Config } from '../config/schema.ts'
import type { Content } from '../content/index.ts'
import type { EventLog } from './events.ts'
import type { MeshService } from '../chain/types.ts'
import type { ApiCall } from '../http/app.ts'
import type { Admit } from '../http/guard.ts'
import type { Membership } from '../membership/membership.ts'
import type { Network } from '../network/types.ts'
import type { PinService } from '../pins/open.ts'
import type { Refusals } from '../network/refusals.ts'
import type { Operations } from '../operations.ts'
import type { Sublevel } from '../storage/sublevel.ts'
import type { NodeLog } from '../telemetry/log.ts'
import type { Metrics } from '../telemetry/metrics.ts'

/** The services of a running node. */
export interface Parts {
  config: Config
  paths: Paths
  clock: NodeClock
  membership: Membership
  network: Network
  coherence: CoherenceService
  pool: ReportPool
  history: History
  refusals: Refusals
  /** Undefined in roles that take no part in a cell. */
  cell: CellService | undefined
  /** The agreed state of that cell: to read, to change by commands, and to follow. */
  cellState: AttestingState | undefined
  mesh: MeshService
  content: Content
  /** Undefined in roles that keep none. */
  pins: PinService | undefined
  events: EventLog
  log: NodeLog
  stop: () => void
}

/** What a feature gets of the node that it runs in. */
export interface NodeContext extends Parts {
  /** What the node can be asked, by whoever embeds it; the documents are those of the API. */
  operations: Operations
  metrics: Metrics
  /** The key that this node is. */
  privateKey: Ed25519PrivateKey
  /** Told of each call of the API that was to change something. */
  onCall(listener: (call: ApiCall) => void): void
  /** Lets those call the API whom `knows` knows, and who do not give the token of the node. */
  admit(knows: Admit): void
  /** Puts the CID of a head into this node's phase reports, asked for each time. */
  announceHead(head: () => Uint8Array | undefined): void
  /** A part of the node's database of its own; written with `sync`, it is on the disk. */
  store(name: string): Sublevel
  /** Counts what a peer did against the rules of a protocol; enough of it is a ban. */
  judge(peer: PeerId, verdict: Verdict): void
  /** The disk can no longer be trusted: stops the node, so that nothing more is acknowledged. */
  fatal(error: unknown): void
}
