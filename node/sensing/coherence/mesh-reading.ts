import type { SiteEvent, Slip } from '../../../consensus/chain/types.ts'

/** A site's own frequency, as the mean over the slots between two instants of mesh time. */
export interface MeasuredFrequency {
  readonly hz: number
  /** Unix milliseconds of the first and the last slot. */
  readonly fromMs: number
  readonly toMs: number
}

/** What a site reports while the mesh is the reference. T is real, because the lag between sites never decides. */
export interface MeshReading {
  /** T against the other sites over the short and over the long window, from 0 to 1. */
  readonly emissary: number
  readonly master: number
  /** The effective samples behind the shorter window. */
  readonly nEff: number
  /** The least time in seconds until the site has enough slots for a verdict; 0 once it has them. */
  readonly warmUpS: number
  /** Null while the site's own signal is no rhythm, or has too few slots. */
  readonly frequency: MeasuredFrequency | null
  /** The same over the last five slots. */
  readonly present: MeasuredFrequency | null
  /** T over the short window, before a low value is taken as 0. It is undefined if too little weight is heard. */
  readonly inStep: number | undefined
  readonly slip?: Slip | undefined
  readonly event?: SiteEvent | undefined
}
