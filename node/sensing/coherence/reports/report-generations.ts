import { knowsReferences, nextReference } from '../../../../consensus/chain/reference.ts'
import { countsSites, knowsSites } from '../../../../consensus/chain/sites.ts'
import type { MeshState, SiteValue } from '../../../../consensus/chain/types.ts'
import { roundedOmega, type PhaseReport } from '../../../../protocols/phase/index.ts'
import { besideT } from '../compared.ts'
import type { MeshReading } from '../mesh-reading.ts'

/** What a report says beyond the fields of version 1. */
export interface LaterFields {
  omega?: number
  besideT?: Omit<SiteValue, 't'>
}

interface Site {
  omega: number
  /** Undefined while the site's signal is not compared with the mesh. */
  reading(): MeshReading | undefined
}

interface Generation {
  includes(report: PhaseReport): boolean
  /** Whether all peers can read such reports. Until then none is forwarded, because peers would penalise that. */
  isReadable(state: MeshState): boolean
  /** @returns undefined if the chain or the site cannot use this generation */
  fields(state: MeshState, site: Site): LaterFields | undefined
}

/** The versions of a report, newest first. A site writes the first one that it can. */
const GENERATIONS: readonly Generation[] = [
  {
    includes: ({ reference }) => reference !== undefined,
    isReadable: knowsReferences,
    fields(state, site) {
      const reading = knowsReferences(state) && countsSites(state.policy) ? site.reading() : undefined
      return reading && { omega: roundedOmega(site.omega), besideT: besideT(reading, nextReference(state), site.omega) }
    },
  },
  {
    includes: ({ omega }) => omega !== undefined,
    isReadable: knowsSites,
    fields: ({ policy }, { omega }) => (countsSites(policy) ? { omega: roundedOmega(omega) } : undefined),
  },
  { includes: () => true, isReadable: () => true, fields: () => ({}) },
]

export function laterFields(state: MeshState, site: Site): LaterFields {
  return GENERATIONS.values()
    .map((generation) => generation.fields(state, site))
    .find((fields) => fields !== undefined)!
}

export function isReadable(state: MeshState, report: PhaseReport): boolean {
  return GENERATIONS.find((generation) => generation.includes(report))!.isReadable(state)
}
