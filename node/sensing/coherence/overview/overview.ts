import { isQuorum, totalPower } from '../../../../consensus/chain/validators.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { EarlyContext } from '../../../base/host/node-context.ts'
import { countLock } from '../../../mesh/chain/index.ts'
import { clocks, type ClockRow } from '../../clocks/index.ts'
import { dequantise } from '../../phase/index.ts'
import type { HeardSites } from '../outlook.ts'
import type { CoherenceDocument } from '../schemas.ts'
import type { SignedSync, SyncOverview, SyncRow, UnsignedSync } from './schema.ts'
import { listSiteRows } from './site-rows.ts'

const MAX_ROWS = 64
const MAX_NAMED = 8
const NO_SENSOR = { lag: null, frequencyHz: null, leftS: null, falseAlarm: null }
/** When rows must be left out, those that ask for attention stay. */
const URGENCY = { 'out-of-step': 0, silent: 0, unknown: 1, warming: 2, 'in-step': 3, none: 4 }

export interface OverviewInit {
  node: EarlyContext
  document: CoherenceDocument
  /** The ω of this node's signal that feeds the chain. */
  omega: number | undefined
  sites: HeardSites | undefined
}

type Part = Pick<SyncOverview, 'reference' | 'signal' | 'rhythmHz' | 'lagBehind'> & {
  /** This node comes first. */
  rows: SyncRow[]
  outcome: SignedSync | UnsignedSync
}

/** Chooses what people see: the sensors where any feeds the chain, and otherwise the clocks. */
export function overviewOf(init: OverviewInit, wanted?: SyncOverview['source']): SyncOverview {
  const { node, document, sites } = init
  const { state, last } = node.chain
  const feedsChain =
    init.omega !== undefined ||
    document.reports.length + document.cells.length > 0 ||
    state.operators.some((operator) => operator.sites !== undefined) ||
    (last?.block.header.decision.reportingWeight ?? 0) > 0
  const source = wanted ?? (feedsChain ? 'sensors' : 'clocks')
  const clockRows = node.use(clocks).rows()
  const { rows, outcome, ...part } = source === 'clocks' ? describeClocks(node, clockRows) : describeSensors(init)
  const halt = findHalt(node, clockRows)
  const listed = rows.filter(({ reason }) => reason !== 'role' && reason !== 'no-sensor')
  const rank = (row: SyncRow): number => (row.isSelf ? -1 : 2 * URGENCY[row.state] + Number(!row.counts))
  const nodes = listed.toSorted((a, b) => rank(a) - rank(b)).slice(0, MAX_ROWS)
  // A mesh that signs no clocks would not sign them with its validators either.
  const result = 'reason' in outcome && outcome.reason !== 'pending' ? outcome : (halt ?? outcome)
  return {
    time: document.time,
    source,
    hasSensors: feedsChain || sites?.hasSignals() === true,
    feedsChain,
    ...part,
    lockedFrom: Math.sqrt(dequantise(state.policy.collapseThreshold)),
    self: rows[0]!,
    signed: 'reason' in result ? null : result,
    unsigned: 'reason' in result ? result : null,
    nodes: nodes.sort((a, b) => a.name.localeCompare(b.name)),
    moreNodes: listed.length - nodes.length,
  }
}

function describeClocks(node: EarlyContext, rows: readonly ClockRow[]): Part {
  const validators = node.chain.state.operators.flatMap((operator) => operator.validators)
  return {
    reference: validators.length === 1 ? 'median' : 'mesh-time',
    signal: null,
    rhythmHz: null,
    lagBehind: null,
    rows: rows.map((row) => ({ ...row, ...NO_SENSOR })),
    outcome: readSignedClocks(node) ?? explainUnsigned(node, rows),
  }
}

function readSignedClocks({ chain }: EarlyContext): SignedSync | undefined {
  const { clocks: signed, height: epoch, time } = chain.summary()
  if (signed === undefined || !chain.isCurrent) return undefined
  const { tGlobal, isLocked, weightInStep, count } = signed
  return { tGlobal, isLocked, weightInStep, count, frequencyHz: null, epoch, time: time! }
}

function explainUnsigned(node: EarlyContext, rows: readonly ClockRow[]): UnsignedSync {
  if (rows.every(({ state }) => state === 'none')) return { reason: 'alone', nodes: [] }
  return { reason: node.chain.state.policy.clocks ? 'pending' : 'off', nodes: [] }
}

function describeSensors(init: OverviewInit): Part {
  const { node, document, sites } = init
  const isCompared = document.reference === 'mesh'
  const comparison = isCompared ? sites?.compare() : undefined
  const omega = document.global.rhythm ?? init.omega
  return {
    reference: isCompared ? 'sites' : 'oscillator',
    signal: document.signalName ?? null,
    rhythmHz: omega === undefined ? null : Math.abs(omega) / (2 * Math.PI),
    lagBehind: comparison?.reference ?? null,
    rows: listSiteRows(init, comparison),
    outcome: readSignedSensors(node) ?? { reason: 'pending', nodes: [] },
  }
}

function readSignedSensors({ chain }: EarlyContext): SignedSync | undefined {
  if (chain.last === undefined || !chain.isCurrent) return undefined
  const { block } = chain.last
  const { t, decision, frequency, height, time } = block.header
  return {
    tGlobal: Math.hypot(...t.map(dequantise)),
    isLocked: decision.collapsed,
    weightInStep: decision.agreeingWeight / Math.max(1, decision.totalWeight),
    count: countLock(block, chain.state) ?? null,
    frequencyHz: frequency?.hz ?? null,
    epoch: height,
    time: new Date(time).toISOString(),
  }
}

/** The last epoch of a halted chain says nothing about the present. A sole validator needs nobody. */
function findHalt(node: EarlyContext, rows: readonly ClockRow[]): UnsignedSync | undefined {
  const { chain, network, membership } = node
  const validators = chain.state.validators.map((one) => ({ ...one, peerId: peerIdOf(one.key) }))
  const others = validators.filter(({ peerId }) => peerId !== membership.self.peerId)
  const silent = new Set(rows.flatMap(({ peerId, state }) => (state === 'silent' ? peerId : [])))
  const total = totalPower(validators)
  const gone = others.filter(({ peerId }) => silent.has(peerId))
  if (others.length === 0 || (isQuorum(total - totalPower(gone), total) && !chain.contact.isCutOff)) return undefined
  // Only a validator connects to all the others, so another node cannot tell which of several are absent.
  const knowsAll = others.length < validators.length || others.length === 1
  const absent = knowsAll ? others.filter(({ peerId }) => network.status(peerId) === undefined) : gone
  const peerIds = absent.map(({ peerId }) => peerId)
  return { reason: 'halted', nodes: nameSome(node, peerIds) }
}

function nameSome({ membership }: EarlyContext, peerIds: readonly string[]): string[] {
  return peerIds.slice(0, MAX_NAMED).map((peerId) => membership.recall(peerId)?.name ?? peerId)
}
