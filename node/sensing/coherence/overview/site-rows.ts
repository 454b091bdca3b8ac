import { agreementOf, dot, type WeightedT } from '../../../../consensus/chain/sites.ts'
import { sweptAgreement } from '../../../../consensus/chain/summaries/summary-count.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { ROLES } from '../../../base/host/roles.ts'
import { Q30_ONE } from '../../phase/index.ts'
import type { SiteLags } from '../outlook.ts'
import type { ReportRow } from '../schemas.ts'
import type { OverviewInit } from './overview.ts'
import type { SyncRow } from './schema.ts'

const NOTHING = { tSync: null, offsetMs: null, lag: null, frequencyHz: null, leftS: null, falseAlarm: null }
const STALLED = { ...NOTHING, tSync: 0, state: 'silent', reason: 'stalled' } as const
const REASONS = { collapsed: null, warming: null, 'off-rhythm': 'frequency', unsteady: 'unsteady' } as const

type Site = Omit<ReportRow, 'collapsed' | 'magnitudeSquared' | 'ageSeconds' | 'dissents'>

/** Lists this node and the signal sites that it knows of. A site is in step by the rule by which the chain counts it. */
export function listSiteRows(init: OverviewInit, comparison: SiteLags | undefined): SyncRow[] {
  const { node, document, omega } = init
  const { self } = node.membership
  const own = findOwn(init)
  const sites = [...(own ? [own] : []), ...document.reports.filter(({ peerId }) => peerId !== self.peerId)]
  const judge = createJudge(init, sites)
  const lags = new Map(comparison?.sites.map(({ peerId, lag }) => [peerId, lag]))
  const heard = sites.map((site): SyncRow => {
    const { peerId, name, cell, role, weight, t, standing, falseAlarm } = site
    const who = { peerId, name, cell, role, isSelf: site === own, counts: weight > 0 }
    if (site.state === 'stale') return { ...who, ...STALLED }
    const lag = document.reference === 'mesh' ? lags.get(peerId) : lagBehindOscillator(site)
    return {
      ...who,
      ...NOTHING,
      tSync: Math.min(1, Math.hypot(...t)),
      lag: lag ? { degrees: lag.degrees, ms: lag.ms } : null,
      frequencyHz: standing?.frequencyHz ?? null,
      falseAlarm,
      ...judge(site),
    }
  })
  const idle = { ...NOTHING, state: 'none', reason: ROLES[self.role].emissary ? 'no-sensor' : 'role' } as const
  const who = { peerId: self.peerId, name: self.name, cell: self.cell, role: self.role, isSelf: true, counts: false }
  const first: SyncRow[] = own ? [] : [{ ...who, ...(omega === undefined ? idle : STALLED) }]
  return markSites(init, [...first, ...heard])
}

/** This node's present value is newer than its report. A light node's T_sync is its Emissary's T. */
function findOwn({ node, document, omega }: OverviewInit): Site | undefined {
  const { peerId, name, cell, role } = node.membership.self
  const value = document.sync ?? document.emissary ?? document.master
  if (value === null || omega === undefined) return undefined
  const reported = document.reports.find((row) => row.peerId === peerId)
  const standing = document.standing && { standing: document.standing }
  return { peerId, name, cell, role, weight: 0, ...reported, ...value, ...standing, state: 'fresh' }
}

function createJudge(
  { node, document: { global, reference, outlook } }: OverviewInit,
  sites: readonly Site[],
): (site: Site) => Pick<SyncRow, 'state' | 'reason'> & Partial<Pick<SyncRow, 'leftS'>> {
  const threshold = node.chain.state.policy.collapseThreshold
  const hasRhythm = ({ omega }: Site): boolean => omega === undefined || omega === (global.rhythm ?? omega)
  const counted = sites.filter((site) => site.state === 'fresh' && site.weight > 0 && hasRhythm(site))
  const points = new Map(counted.map((site) => [site, pointOf(site)]))
  const { agreeing } = sweptAgreement([...points.values()], threshold, 0)
  const [group, middle] = [new Set(agreeing), agreeing[agreeing.length >> 1]]
  const isInGroup = (site: Site): boolean =>
    points.has(site)
      ? group.has(points.get(site)!)
      : middle === undefined || agreementOf([middle, { ...pointOf(site), weight: 1 }], threshold, 0).agreeing.length > 1
  return (site) => {
    const { standing } = site
    if (!hasRhythm(site)) return { state: 'out-of-step', reason: 'other-rhythm' }
    if (dot(pointOf(site), pointOf(site)) >= threshold * Q30_ONE)
      return isInGroup(site) ? { state: 'in-step', reason: null } : { state: 'out-of-step', reason: 'angle' }
    if (standing?.state === 'warming') return { state: 'warming', reason: null, leftS: standing.leftS }
    // T needs two thirds of the weight, so the silence of others makes it 0 at a healthy site too.
    if (reference === 'mesh' && outlook?.state === 'too-few') return { state: 'unknown', reason: 'too-few' }
    return { state: 'out-of-step', reason: standing ? REASONS[standing.state] : null }
  }
}

function pointOf({ weight, t: [re, im] }: Site): WeightedT {
  return { weight, re: re * Q30_ONE, im: im * Q30_ONE }
}

function lagBehindOscillator({ t: [re, im], omega }: Site): SyncRow['lag'] {
  if (re === 0 && im === 0) return null
  const radians = -Math.atan2(im, re)
  return { degrees: (180 * radians) / Math.PI, ms: omega ? (1000 * radians) / omega : 0 }
}

/**
 * A site keeps its weight while it is silent. If a cell's summary is too large to name its sites, or this node has only the
 * headers of epochs, a site that it does not hear may well be reporting.
 */
function markSites({ node, document }: OverviewInit, rows: readonly SyncRow[]): SyncRow[] {
  const { reports, cells = [], global } = document
  const listed = new Map(rows.map((row) => [row.peerId, row]))
  for (const { cell, sites = [] } of node.chain.state.operators) {
    const named = reports.filter((row) => row.cell === cell && row.state === 'fresh').length
    const isPartial = global.isFalseAlarmUnknown || cells.some((row) => row.cell === cell && row.reports > named)
    for (const peerId of sites.map(peerIdOf)) {
      const name = node.membership.recall(peerId)?.name ?? peerId
      const missing = { peerId, name, cell, role: 'full', isSelf: false, ...STALLED } as const
      const row = listed.get(peerId) ?? (isPartial ? undefined : missing)
      if (row !== undefined) listed.set(peerId, { ...row, ...(row.reason === 'no-sensor' && STALLED), counts: true })
    }
  }
  // A node that is cut off cannot tell whether the others are silent.
  const unheard = { ...NOTHING, state: 'unknown', reason: 'unheard' } as const
  return [...listed.values()].map((row) =>
    global.isUnknown && row.state === 'silent' && !row.isSelf ? { ...row, ...unheard } : row,
  )
}
