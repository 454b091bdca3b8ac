import type { Role } from '../../protocols/admission/index.ts'

/** How a site replays the recording. A late one stays in step with the steady ones, and a fast one does not. */
export type Sensor = 'steady' | 'late' | 'fast'

/** One of the nine nodes of the local mesh (docs/operate/operations.md, "The local mesh"). */
export interface PlannedNode {
  name: string
  cell: string
  role: Role
  /** In containers, where founders make the genesis together, and `alpha-1` invites the others. */
  founder: boolean
  /** Null for a role that has no signal. */
  sensor: Sensor | null
}

export const OPERATOR_WEIGHT = 3

/** Four operators. The site of delta has another rhythm than the rest, so it dissents without lying. */
export const NODES: readonly PlannedNode[] = [
  { name: 'alpha-1', cell: 'alpha', role: 'full', founder: true, sensor: 'steady' },
  { name: 'beta-1', cell: 'beta', role: 'full', founder: true, sensor: 'steady' },
  { name: 'gamma-1', cell: 'gamma', role: 'full', founder: true, sensor: 'steady' },
  { name: 'delta-1', cell: 'delta', role: 'full', founder: true, sensor: 'fast' },
  { name: 'alpha-2', cell: 'alpha', role: 'full', founder: false, sensor: 'steady' },
  { name: 'alpha-3', cell: 'alpha', role: 'full', founder: false, sensor: 'steady' },
  { name: 'light', cell: 'alpha', role: 'light', founder: false, sensor: 'late' },
  { name: 'witness', cell: 'alpha', role: 'witness', founder: false, sensor: null },
  { name: 'relay', cell: 'alpha', role: 'relay', founder: false, sensor: null },
]

/** The signal that feeds the chain at every site. */
export const SIGNAL = 'weather'
export const DAYS_PER_SECOND = 1

/** The part of a node's configuration that the local mesh decides, as dotted keys. */
export const PLANNED_CONFIG = {
  // The directories of earlier releases have a signal here, which would take the place of ours.
  'signal.source': 'none',
  // A visitor should see an alert and a forecast within a minute or two.
  'watch.for_s': 20,
  'watch.step_s': 5,
  // The dissenter is meant to be there, and the hour of a day's warmth moves with the seasons.
  'watch.ignore': `island,frequency,out-of-step/${SIGNAL},in-step/${SIGNAL},unusual,filling`,
  'logging.level': 'warn',
}
