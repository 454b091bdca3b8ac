import { knowsReferences } from '../../../../consensus/chain/reference.ts'
import type { MeshState, SiteValue } from '../../../../consensus/chain/types.ts'
import { roundedOmega } from '../../../../protocols/phase/index.ts'
import type { SiteEngine } from '../site-engine.ts'

/** What a report says beside T. */
export interface LaterFields {
  omega: number
  besideT?: Omit<SiteValue, 't'>
}

/** Returns the fields that the chain accepts. One that has not switched yet may lack references or events. */
export function laterFields(state: MeshState, engine: SiteEngine, omega: number): LaterFields {
  const besideT = knowsReferences(state) && engine.report(omega, state.policy.events === true)
  return { omega: roundedOmega(omega), ...(besideT && { besideT }) }
}
