import { stripRefusalMark } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { version, PROTOCOL_VERSION } from '../../base/host/version.ts'
import { cellReasons, cellSummaries, isOutOfMesh, namesOf } from '../../mesh/cell/index.ts'
import { chainReasons } from '../../mesh/chain/index.ts'
import type { CoherenceValue, SyncOverview } from '../../sensing/coherence/index.ts'
import type { Parts } from '../../base/host/node-context.ts'
import type { Refusal } from '../../mesh/network/index.ts'
import { expectsPeers } from './expects-peers.ts'
import type { NodeDocument, ReadinessDocument, StatusDocument } from './schemas.ts'
import { twinTexts } from './twin-text.ts'

const MAX_OUT_OF_STEP = 3
const RECOVER_WARNING = `if machines are lost for good, ${kairos('recover')} finds the way out`

type Features = readonly RunningFeature<unknown>[]

export function identityOf({ membership, network }: Parts): NodeDocument {
  const { peerId, name, role, cell, allow } = membership.self
  const rights = membership.rights
  return {
    peerId,
    name,
    role,
    cell,
    rights,
    ...(allow && { allow }),
    meshId: membership.meshId,
    addresses: network.libp2p.getMultiaddrs().map(String),
    protocolVersion: PROTOCOL_VERSION,
  }
}

export async function statusOf(parts: Parts, features: Features, uptimeSeconds: number): Promise<StatusDocument> {
  const { network, headline } = parts
  const { ready, reasons } = readinessOf(parts, features)
  const lines = features.flatMap((feature) => feature.status?.() ?? [])
  const waiting = features.flatMap((feature) => feature.waiting?.() ?? [])
  const chain = parts.chain.summary()
  const { sync, emissary, master } = parts.coherence.document()
  return {
    ...identityOf(parts),
    version: version().version,
    uptimeSeconds,
    ready,
    reasons,
    ...(!ready && isRemoved(parts) && { isRemoved: true as const }),
    ...(isOutOfMesh(parts) && { hasLeftMesh: true as const }),
    peers: network.peerCounts(),
    network: network.reachSummary(),
    operators: { total: chain.operators, toleratedFaults: chain.toleratedFaults },
    coherence: sync === null ? (emissary ?? master) : valueOf(sync),
    global: headline.sensors(),
    ...headline.values(),
    overview: briefOf(parts.overviewNow()),
    cells: cellSummaries(parts),
    pins: (await parts.pins?.summary()) ?? null,
    chain,
    memory: { rssBytes: process.memoryUsage.rss() },
    warnings: [
      ...twinTexts(parts),
      ...(needsRecovery(parts, chain.problem?.code) && !waiting.some(({ check }) => check === 'request')
        ? [RECOVER_WARNING]
        : []),
      ...parts.refusals.ofThisNode().map((refusal) => refused(parts, refusal)),
      ...listCaveats(chain),
      ...features.flatMap((feature) => feature.warnings?.() ?? []),
    ],
    caveats: listCaveats(chain),
    ...(lines.length > 0 && { lines }),
    ...(waiting.length > 0 && { waiting }),
  }
}

/** Returns the status for the mesh. Lines, warnings and the messages of errors may have names of data, and paths. */
export function withoutDetails({ lines: _lines, waiting: _waiting, ...status }: StatusDocument): StatusDocument {
  const { chain, cells, caveats = [] } = status
  const told = { ...status, warnings: caveats }
  const brief = <Part extends Pick<typeof chain, 'problem'>>(part: Part): Part => {
    if (part.problem === null) return part
    const [{ code, message }, withheld] = [part.problem, 'its operator can see the details']
    told.reasons = told.reasons.map((reason) => reason.replace(message, withheld))
    return { ...part, problem: { code, message: withheld } }
  }
  // The reasons for which a mesh halts name only members.
  const parts = { chain: chain.problem?.code.startsWith('E_MESH_') ? chain : brief(chain), cells: cells.map(brief) }
  return { ...told, ...parts }
}

/** Thousands of nodes may answer a query with their status, so it has no row for a node that is in step. */
function briefOf({ nodes, moreNodes, ...overview }: SyncOverview): SyncOverview {
  const named = nodes.filter(({ state }) => state === 'out-of-step' || state === 'silent').slice(0, MAX_OUT_OF_STEP)
  return { ...overview, nodes: named, moreNodes: moreNodes + nodes.length - named.length }
}

/** The value alone, without what only the sync layer has. */
function valueOf({ t, magnitudeSquared, collapsed, nEff, falseAlarm }: CoherenceValue): CoherenceValue {
  return { t, magnitudeSquared, collapsed, nEff, falseAlarm }
}

function isRemoved({ refusals }: Parts): boolean {
  return refusals.ofThisNode().some(({ code }) => code === 'E_CERT_REVOKED' || code === 'E_MEMBER_LEFT')
}

function needsRecovery(parts: Parts, chainProblem = ''): boolean {
  // A node that was removed sees no quorum either, although no machine is lost.
  if (isRemoved(parts) || isOutOfMesh(parts)) return false
  const { cell } = parts
  const hasNoQuorum = cell !== undefined && !cell.status.hasQuorum && cell.status.absent.length > 0
  return hasNoQuorum || /^E_(MESH_NO_QUORUM|MESH_HALTED|CHAIN_RECOVERED)$/.test(chainProblem)
}

function listCaveats({ operators, toleratedFaults }: StatusDocument['chain']): string[] {
  if (toleratedFaults > 0) return []
  return [
    `a mesh of ${operators} operator${operators === 1 ? '' : 's'} tolerates no Byzantine operator; four with a vote tolerate one`,
  ]
}

function refused(parts: Parts, { peerId, code, message }: Refusal): string {
  const reason = stripRefusalMark(message)
  return `${peerId === undefined ? 'a peer' : namesOf(parts)(peerId)} refused this node: ${reason} (${code})`
}

/** A node is ready when it is connected, its cell and chain are current, and no feature objects. */
export function readinessOf(parts: Parts, features: Features): ReadinessDocument {
  const { network, refusals } = parts
  const reasons = [...cellReasons(parts), ...chainReasons(parts)]
  if (network.libp2p.status !== 'started') reasons.push('the network is not up')
  const alone = network.libp2p.getPeers().length === 0
  const refusal = refusals.ofThisNode().at(-1)
  if (alone && expectsPeers(parts))
    reasons.push(`no peer is connected${refusal === undefined ? '' : `: ${refused(parts, refusal)}`}`)
  reasons.push(...features.flatMap((feature) => feature.notReady?.() ?? []))
  return { ready: reasons.length === 0, reasons }
}
