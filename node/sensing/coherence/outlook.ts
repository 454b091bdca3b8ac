import type { Reference } from '../../../consensus/chain/types.ts'
import { weightOf } from '../../../protocols/shared/weight.ts'
import { RELEASE_THRESHOLD } from '../phase/index.ts'
import type { CoherenceDocument, GlobalCoherence, Outlook, ReportRow, LockStatus } from './schemas.ts'
import type { MeshReading } from './mesh-reading.ts'

/** The share of the weight that a phase lock needs, less a margin for rounding. */
const NEEDED = 2 / 3 - 1e-6

/** What the feature `signals` hears from the sites that feed the chain. */
export interface HeardSites {
  /**
   * This site against the others. It is called several times a second, so it must be cheap between two slots.
   *
   * @returns undefined unless a rhythm of `signal add --chain` feeds the chain at this node
   */
  reading(): MeshReading | undefined
  /** The number of sites that this node hears feeding the chain with such a rhythm, itself included. */
  rhythmSites(): number
  /** The peer ids of the sites that have a signal, this node included. */
  sitesOf(signal: string): string[]
  lockStatusOf(peerId: string): LockStatus | undefined
  /** The signal that feeds the chain here, or else at most sites. */
  signal(): string | undefined
  together(): number | null
  describeTogether(): Pick<CoherenceDocument, 'together' | 'togetherText'>
  /** Compares the sites of that signal. */
  compare(): SiteLags | undefined
  /** Whether a signal feeds the chain here; undefined while the signals start. It waits for a change that is under way. */
  hasFeed(): Promise<boolean | undefined>
  /** Whether any node has a signal, even one that does not feed the chain. */
  hasSignals(): boolean
}

/** How far each site is behind the one that is named `reference`. */
export interface SiteLags {
  reference: string
  sites: readonly { peerId: string; lag: { degrees: number; ms: number } | null }[]
}

export interface OutlookInit {
  global: Pick<GlobalCoherence, 'collapsed' | 'weightReporting' | 'isUnknown'>
  reports: readonly ReportRow[]
  threshold: number
  /** By default the oscillator. */
  reference?: Reference
  together(): number | null
}

/** Says why the mesh is not phase-locked. Only the reports are signed, so this explains an epoch and never changes one. */
export function outlookOf({ global, reports, threshold, reference, together }: OutlookInit): Outlook {
  const of = (state: Outlook['state']): Outlook => ({ state, leftS: null, frequencyHz: null })
  if (global.isUnknown) return of('unknown')
  if (global.collapsed) return of('collapsed')
  if (global.weightReporting < NEEDED) return of('too-few')
  const counted = reports.filter(({ state, weight }) => state === 'fresh' && weight > 0)
  if (counted.length === 0) return of('unknown')
  const perWeight = global.weightReporting / weightOf(counted)
  const isEnough = (...rows: ReportRow[]): boolean => weightOf(rows) * perWeight >= NEEDED
  const inState = (...states: (LockStatus['state'] | undefined)[]): ReportRow[] =>
    counted.filter((row) => states.includes(row.collapsed ? 'collapsed' : row.standing?.state))
  const [onRhythm, off, untold] = [inState('collapsed', 'warming'), inState('off-rhythm'), inState(undefined)]
  const agreeing = (reference === 'mesh' ? onRhythm : heaviestGroup(onRhythm, threshold)).toSorted(
    (a, b) => leftOf(a) - leftOf(b),
  )
  const last = agreeing.find((_, at) => isEnough(...agreeing.slice(0, at + 1)))
  if (last !== undefined) return { ...of('warming'), leftS: leftOf(last) }
  // Against the mesh, a site that is off the rhythm is off that of the other sites.
  if (reference !== 'mesh' && off.length > 0 && isEnough(...off, ...onRhythm)) {
    const inStep = counted.length === 1 ? 1 : together()
    if (inStep === null) return of('unknown')
    const frequencies = off.flatMap(({ standing }) => standing!.frequencyHz ?? []).toSorted((a, b) => a - b)
    const frequencyHz = frequencies[frequencies.length >> 1] ?? null
    if (inStep >= RELEASE_THRESHOLD) return { ...of('off-rhythm'), frequencyHz }
  }
  const mayAgree = isEnough(...agreeing, ...untold) || (untold.length > 0 && isEnough(...off, ...untold))
  return of(mayAgree ? 'unknown' : 'apart')
}

function leftOf({ collapsed, standing }: ReportRow): number {
  return collapsed ? 0 : (standing?.leftS ?? 0)
}

/** The reports that would agree once they had grown to their full length. */
function heaviestGroup(rows: readonly ReportRow[], threshold: number): ReportRow[] {
  const isNear = (a: ReportRow, b: ReportRow): boolean =>
    a.t[0] * b.t[0] + a.t[1] * b.t[1] >= (2 * threshold - 1) * Math.sqrt(a.magnitudeSquared * b.magnitudeSquared)
  const groups = rows
    .filter((row) => row.magnitudeSquared > 0)
    .map((centre) => rows.filter((row) => isNear(centre, row)))
  return groups.reduce((a, b) => (weightOf(b) > weightOf(a) ? b : a), groups[0] ?? [...rows])
}
