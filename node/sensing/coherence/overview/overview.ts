import { readTGlobal, sourceOf } from '../../../../consensus/chain/headline.ts'
import type { EarlyContext } from '../../../base/host/node-context.ts'
import { countLock } from '../../../mesh/chain/index.ts'
import { clocks, type ClockRow } from '../../clocks/index.ts'
import { dequantise } from '../../phase/index.ts'
import type { HeardSites } from '../outlook.ts'
import type { Headline } from '../headline.ts'
import type { SensorsDocument } from '../schemas.ts'
import type { SignedSync, SyncOverview, SyncRow, UnsignedSync } from './schema.ts'
import { listSiteRows } from './site-rows.ts'

const MAX_ROWS = 64
const MAX_NAMED = 8
const NO_SENSOR = { lag: null, frequencyHz: null, leftS: null, falseAlarm: null }
/** When rows must be left out, those that ask for attention stay. */
const URGENCY = { 'out-of-step': 0, silent: 0, unknown: 1, warming: 2, 'in-step': 3, none: 4 }

export interface OverviewInit {
  node: EarlyContext
  headline: Headline
  document: SensorsDocument
  /** The ω of this node's signal that feeds the chain. */
  omega: number | undefined
  sites: HeardSites | undefined
}

type Part = Pick<SyncOverview, 'reference' | 'signal' | 'rhythmHz' | 'lagBehind'> & {
  /** This node comes first. */
  rows: SyncRow[]
  outcome: SignedSync | UnsignedSync
}

/** What people see: the source of the mesh's headline, or the one that they ask for. */
export function overviewOf(init: OverviewInit, wanted?: SyncOverview['source']): SyncOverview {
  const { node, document, sites } = init
  const { state, last } = node.chain
  const feedsChain = init.headline.hasSensors
  const headline = last === undefined ? 'clocks' : sourceOf(last.block.header)
  const source = wanted ?? headline
  const { rows, outcome, ...part } = source === 'clocks' ? describeClocks(node) : describeSensors(init)
  const absent = init.headline.findAbsent()
  const halt: UnsignedSync | undefined = absent && { reason: 'halted', nodes: nameSome(node, absent) }
  const listed = rows.filter(({ reason }) => reason !== 'role' && reason !== 'no-sensor')
  const rank = (row: SyncRow): number => (row.isSelf ? -1 : 2 * URGENCY[row.state] + Number(!row.counts))
  const nodes = listed.toSorted((a, b) => rank(a) - rank(b)).slice(0, MAX_ROWS)
  // A mesh that signs no clocks would not sign them with its validators either.
  const result = 'reason' in outcome && outcome.reason !== 'pending' ? outcome : (halt ?? outcome)
  return {
    time: document.time,
    source,
    headline,
    hasSensors: feedsChain || sites?.hasSignals() === true,
    feedsChain,
    ...part,
    lockedFrom: Math.sqrt(dequantise(state.policy.collapseThreshold)),
    self: rows[0]!,
    signed: 'reason' in result ? null : result,
    sensors: (source === 'clocks' && halt === undefined && readSignedSensors(init)) || null,
    unsigned: 'reason' in result ? result : null,
    nodes: nodes.sort((a, b) => a.name.localeCompare(b.name)),
    moreNodes: listed.length - nodes.length,
  }
}

function describeClocks(node: EarlyContext): Part {
  const rows = node.use(clocks).rows()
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
  const { document, sites } = init
  const isCompared = document.reference === 'mesh'
  const comparison = isCompared ? sites?.compare() : undefined
  const omega = document.global.rhythm ?? init.omega
  return {
    reference: isCompared ? 'sites' : 'oscillator',
    signal: document.signalName ?? null,
    rhythmHz: omega === undefined ? null : Math.abs(omega) / (2 * Math.PI),
    lagBehind: comparison?.reference ?? null,
    rows: listSiteRows(init, comparison),
    outcome: readSignedSensors(init) ?? { reason: init.headline.hasSensors ? 'pending' : 'no-sites', nodes: [] },
  }
}

function readSignedSensors({ node: { chain }, headline }: OverviewInit): SignedSync | undefined {
  if (chain.last === undefined || !chain.isCurrent || headline.isFromEarlierRun) return undefined
  const { block } = chain.last
  const { decision, frequency, height, time } = block.header
  const signed = readTGlobal(block.header, 'sensors')
  if (signed === undefined) return undefined
  return {
    tGlobal: signed.value,
    isLocked: signed.isLocked,
    weightInStep: decision.agreeingWeight / Math.max(1, decision.totalWeight),
    count: countLock(block, chain.state) ?? null,
    frequencyHz: frequency?.hz ?? null,
    epoch: height,
    time: new Date(time).toISOString(),
  }
}

function nameSome({ membership }: EarlyContext, peerIds: readonly string[]): string[] {
  return peerIds.slice(0, MAX_NAMED).map((peerId) => membership.recall(peerId)?.name ?? peerId)
}
