import { timeOf } from '../../../consensus/cell-state/index.ts'
import { createCellOperations } from '../../mesh/cell/operations.ts'
import { createChainOperations } from '../../mesh/chain/operations.ts'
import { requireTrustedTime } from '../../mesh/time/verdicts.ts'
import type { Diagnosis, RunningFeature } from '../../base/host/feature.ts'
import type { Operations, Parts } from '../../base/host/node-context.ts'
import { version } from '../../base/host/version.ts'
import { peerIdNamed } from '../../mesh/membership/named-peer.ts'
import { invite } from '../../mesh/membership/invite.ts'
import { withoutDeparted } from '../../mesh/membership/index.ts'
import { connectTo, peersOf, ping } from '../../mesh/network/operations.ts'
import { pinningContent } from '../../files/pins/add/add-pinned.ts'
import { NO_PINS } from '../../files/pins/unavailable.ts'
import { askMesh } from '../../ops/query/ask.ts'
import { identityOf, readinessOf, statusOf } from '../../ops/status/status.ts'

export type { LogOperations, Operations } from '../../base/host/node-context.ts'
export type { Change, Policy } from '../../../consensus/chain/types.ts'
export type {
  CellDocument,
  CellMemberRow,
  CellStatusDocument,
  CellSummary,
  DrainDocument,
  LabelDocument,
  LeaderDocument,
  LeaveOptions,
  LeaveRow,
  RemovalDocument,
} from '../../mesh/cell/schemas.ts'
export type { CellOperations } from '../../mesh/cell/types.ts'
export type { MotionOptions } from '../../mesh/chain/routes.ts'
export type {
  ChainSummary,
  EpochDocument,
  EpochRow,
  MeshCounters,
  ValidatorsDocument,
} from '../../mesh/chain/schemas.ts'
export type {
  ChangeDocument,
  MeshOperations,
  MotionDocument,
  MotionRow,
  RecordOperations,
} from '../../mesh/chain/types.ts'
export type {
  CoherenceDocument,
  CoherencePoint,
  CoherenceValue,
  GlobalCoherence,
  ReportRow,
  SignalDocument,
} from '../../sensing/coherence/schemas.ts'
export type { AddRow, GcRow, LsRow, RepoStatDocument, StatDocument, VerifyRow } from '../../files/content/schemas.ts'
export type { AddEntry, AddOptions, ContentOperations, RepoOperations, WalkEntry } from '../../files/content/types.ts'
export type { ErrorDocument } from '../../base/host/errors.ts'
export type { NodeEvent } from '../../base/host/events.ts'
export type { Finding } from '../../base/host/findings.ts'
export type { InviteDocument, InviteRequest } from '../../mesh/membership/routes.ts'
export type { PeerRow, PingRow } from '../../mesh/network/schemas.ts'
export type { PinFilter, PinPage } from '../../files/pins/routes.ts'
export type {
  AddPinRow,
  PinCopy,
  PinDocument,
  PinExportRow,
  PinImportRow,
  PinListDocument,
  PinMode,
  PinOptions,
  PinProgress,
  PinReason,
  PinRefusedRow,
  PinRewrite,
  PinStatus,
  PinStatusDocument,
  PinStatusListDocument,
  PinSummary,
  PinWait,
  RepairMove,
  RepairPlanDocument,
} from '../../files/pins/schemas.ts'
export type {
  Named,
  PinImportLine,
  PinningAddOptions,
  PinningContentOperations,
  PinOperations,
} from '../../files/pins/types.ts'
import { withoutHidden } from '../../files/pins/hidden-pins.ts'
export type { QueryFilter, QueryParams, QueryRow, QueryTarget, QueryTopic } from '../../ops/query/routes.ts'
export type { NodeDocument, ReadinessDocument, StatusDocument, VersionDocument } from '../../ops/status/schemas.ts'
import { withPlan } from './doctor-plan.ts'

/**
 * Assembles every answer from the services, and decides nothing itself.
 *
 * @param features - the running features, including those that start later; `doctor` asks each of them
 * @param wakeForQuery - starts the feature of a query's topic if it is loaded on demand
 * @param loadDiagnosis - is called only when a check has found an accident
 */
export function createOperations(
  parts: Parts,
  features: readonly RunningFeature<unknown>[],
  wakeForQuery?: (topic: string) => Promise<void>,
  loadDiagnosis?: () => Promise<Diagnosis>,
): Operations {
  const { membership, network, history, content, pins, events, log } = parts
  const started = performance.now()
  /** Converts a name to its peer id. Other text, such as an address, is left unchanged. */
  const meant = (text: string): string => peerIdNamed(membership.members(), text) ?? text
  const operations: Operations = {
    id: () => identityOf(parts),
    version,
    status: () => statusOf(parts, features, (performance.now() - started) / 1000),
    readiness: () => readinessOf(parts, features),
    doctor: async () =>
      withPlan(
        (await Promise.all(features.flatMap(({ checks, waiting }) => [checks?.() ?? [], waiting?.() ?? []]))).flat(),
        loadDiagnosis,
      ),
    peers: async () => withoutDeparted(parts, await peersOf(parts)),
    ping: (peer, count, signal) => ping(network, meant(peer), { count, signal }),
    connect: (address, signal) => connectTo(parts, meant(address), signal),
    query(what, given, signal, params = {}, filter = {}) {
      const peer = 'peer' in given ? meant(given.peer) : undefined
      const target = peer === undefined ? given : peer === membership.self.peerId ? { local: true as const } : { peer }
      return askMesh(operations, parts, { ...filter, what, target, signal, params })
    },
    async *answersOf(topic, params = {}, asker = { signal: new AbortController().signal }) {
      await wakeForQuery?.(topic)
      for (const { answers } of features) yield* answers?.[topic]?.(params, asker) ?? []
    },
    coherence: parts.coherenceNow,
    coherenceHistory: (options) => history.points(options),
    async invite(request) {
      requireTrustedTime(parts.clock, parts.cellState === undefined ? 0 : timeOf(parts.cellState.tree))
      return invite(parts, request)
    },
    cell: createCellOperations(parts),
    mesh: createChainOperations(parts),
    content: pinningContent(parts),
    pins: pins?.operations ?? NO_PINS,
    repo:
      pins === undefined
        ? content.repo
        : {
            ...content.repo,
            stat: async () => withoutHidden(await content.repo.stat(), await pins.countHidden?.()),
            gc: (signal) => pins.gc(signal),
          },
    log: {
      level: (level, component) => ({ levels: log.setLevel(level, component) }),
      recent: () => log.recent(),
      tail: (signal) => log.tail(signal),
    },
    stop: parts.stop,
    events: (cursor, signal) => events.watch(cursor, signal),
  }
  return operations
}
