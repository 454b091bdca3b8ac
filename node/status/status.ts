import { version, PROTOCOL_VERSION } from '../host/version.ts'
import { cellReasons, cellSummaries } from '../cell/operations.ts'
import { recordReasons } from '../chain/operations.ts'
import { signalOmega } from '../coherence/ingest/index.ts'
import type { CoherenceValue } from '../coherence/schemas.ts'
import { signalConfig } from '../coherence/settings.ts'
import type { Parts } from '../host/node-context.ts'
import type { Refusal } from '../network/refusals.ts'
import type { NodeDocument, ReadinessDocument, StatusDocument } from './schemas.ts'
import { twinTexts } from './twin-text.ts'

/** Fewer operators than this, and one that lies decides. */
const OPERATORS_FOR_ONE_FAULT = 4
/** Relative; a period in seconds does not give the last bits of ω. */
const OMEGA_TOLERANCE = 1e-9

export function identityOf({ membership, network }: Parts): NodeDocument {
  const { peerId, name, role, cell } = membership.self
  const rights = membership.rights
  return {
    peerId,
    name,
    role,
    cell,
    rights,
    meshId: membership.meshId,
    addresses: network.libp2p.getMultiaddrs().map(String),
    protocolVersion: PROTOCOL_VERSION,
  }
}

export async function statusOf(parts: Parts, uptimeSeconds: number): Promise<StatusDocument> {
  const { network, pool } = parts
  const { ready, reasons } = readinessOf(parts)
  const chain = parts.mesh.summary()
  const { sync, emissary, master } = parts.coherence.document()
  return {
    ...identityOf(parts),
    version: version().version,
    uptimeSeconds,
    ready,
    reasons,
    peers: network.peerCounts(),
    network: network.reachSummary(),
    operators: { total: chain.operators, toleratedFaults: chain.toleratedFaults },
    coherence: sync === null ? (emissary ?? master) : valueOf(sync),
    global: pool.global(),
    cells: cellSummaries(parts),
    pins: (await parts.pins?.summary()) ?? null,
    chain,
    memory: { rssBytes: process.memoryUsage.rss() },
    warnings: [...twinTexts(parts), ...warningsOf(parts, chain.operators)],
  }
}

/** The value alone, without what only the sync layer has. */
function valueOf({ t, magnitudeSquared, collapsed, nEff, falseAlarm }: CoherenceValue): CoherenceValue {
  return { t, magnitudeSquared, collapsed, nEff, falseAlarm }
}

function warningsOf({ coherence, refusals, membership, config }: Parts, operators: number): string[] {
  const warnings = refusals.ofThisNode().map(refused)
  if (operators < OPERATORS_FOR_ONE_FAULT) {
    warnings.push(`a mesh of ${operators} operator${operators === 1 ? '' : 's'} tolerates no liar; four tolerate one`)
  }
  const own = signalOmega(signalConfig(config))
  const shared = membership.genesis.omega
  if (operators > 1 && coherence.signal.state !== 'none' && Math.abs(own - shared) > OMEGA_TOLERANCE * shared) {
    warnings.push(`this node listens at ω = ${own} rad/s and the mesh at ${shared}: their directions do not compare`)
  }
  const { state, error, badSamples } = coherence.signal
  if (state === 'ended') warnings.push('the signal has ended: this node reports no coherence')
  if (state === 'running' && !coherence.isLive) warnings.push('the signal is silent: this node reports no coherence')
  if (error !== undefined) warnings.push(`the signal failed: ${error.message} (${error.hint ?? error.code})`)
  if (badSamples > 0) warnings.push(`${badSamples} samples could not be read and count as lost`)
  return warnings
}

function refused({ peerId, code, message }: Refusal): string {
  return `${peerId ?? 'a peer'} refused this node: ${message} (${code})`
}

/** Ready for what others want of it: on the network, and heard where it has something to say. */
export function readinessOf(parts: Parts): ReadinessDocument {
  const { network, membership, config, refusals } = parts
  const reasons = [...cellReasons(parts), ...recordReasons(parts)]
  if (network.libp2p.status !== 'started') reasons.push('the network is not up')
  const alone = network.libp2p.getPeers().length === 0
  const refusal = refusals.ofThisNode().at(-1)
  const others = membership.genesis.operators.length > 1 || config.network.bootstrap.length > 0
  if (alone && others) reasons.push(`no peer is connected${refusal === undefined ? '' : `: ${refused(refusal)}`}`)
  return { ready: reasons.length === 0, reasons }
}
