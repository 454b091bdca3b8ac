import { ALL_RESOURCES, type OtherNeed } from '../http/rights.ts'
import type { MarkOptions } from './schemas.ts'

/** The rights that a call needs to make content public or private, or to ask outside sources. */
export function markRights(options: MarkOptions): OtherNeed[] {
  const actions = [options.public !== undefined && 'pin.public', options.outside === true && 'pin.outside']
  return actions.filter((action) => action !== false).map((action) => ({ action, resource: ALL_RESOURCES }))
}
