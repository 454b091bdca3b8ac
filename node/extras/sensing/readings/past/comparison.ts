// The result of a comparison. The verifier's library exports these types, so they must not lead to those of a node.
import type { UnknownReason } from '../../../../../protocols/signals/tracks.ts'
import type { SiteStatistics } from './statistics.ts'

export interface ComparedSite extends SiteStatistics {
  name: string
  peerId: string
  /** Present if the signal has series. A site then appears once for each. */
  series?: string
  /** The site has another rhythm or slot than the reference. */
  isDifferent: boolean
  /** The mean amplitude of a rhythm. */
  amplitude: number | null
  /** |T|² of a rhythm, or the correlation of the changes of a level, with the reference. */
  inStep: number | null
  /** The chance that noise alone is as much in step. */
  falseAlarm: number | null
  /** How far the site is behind the reference, up to whole cycles. It is null where that is not known. */
  lag: { degrees: number; ms: number; errorDegrees: number } | null
  /** The times of the readings are not known to be exact enough for a lag. */
  clocksTooCoarse: boolean
}

export interface PastComparison {
  kind: 'rhythm' | 'level'
  rhythmHz: number | null
  /** The mean frequency at the reference. */
  frequencyHz: number | null
  /** Why a rhythm has no frequency. */
  frequencyUnknown?: UnknownReason
  slotS: number
  /** The median of `inStep` over the pairs of sites. */
  together: number | null
  /** The number of sites that count in `together`. */
  compared: number
  reference: string
  /** The reference comes first. */
  sites: ComparedSite[]
}
