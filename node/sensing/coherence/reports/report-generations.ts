import { knowsEvents } from '../../../../consensus/chain/events.ts'
import { knowsReferences } from '../../../../consensus/chain/reference.ts'
import { countsSites, knowsSites } from '../../../../consensus/chain/sites.ts'
import type { MeshState, SiteValue } from '../../../../consensus/chain/types.ts'
import { roundedOmega, type PhaseReport } from '../../../../protocols/phase/index.ts'
import type { SiteEngine } from '../site-engine.ts'

/** What a report says beyond the fields of version 1. */
export interface LaterFields {
  omega?: number
  besideT?: Omit<SiteValue, 't'>
}

/** Returns the fields of the newest version that both the chain and the site can use. */
export function laterFields(state: MeshState, engine: SiteEngine, omega: number): LaterFields {
  if (!countsSites(state.policy)) return {}
  const besideT = knowsReferences(state) && engine.report(omega, state.policy.events === true)
  return { omega: roundedOmega(omega), ...(besideT && { besideT }) }
}

/** Whether all peers can read a report of this version. Until then it is not forwarded, because peers would penalise that. */
export function isReadable(state: MeshState, { slip, event, reference, omega }: PhaseReport): boolean {
  if ((slip ?? event) !== undefined) return knowsEvents(state)
  if (reference !== undefined) return knowsReferences(state)
  return omega === undefined || knowsSites(state)
}
