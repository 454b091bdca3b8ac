import { ascending, listOf, oneOf, orNull, record, text, whole } from './fields.ts'
import { MAX_RESOLUTIONS } from './limits.ts'
import type { Change, Resolution } from './types.ts'

type ResolutionChange = Extract<Change, { type: 'resolution' }>

export const RESOLUTION_NAME = /^[a-z0-9][a-z0-9._-]{0,63}$/
/** A CID of version 1 in base32, so that one document has one spelling. */
export const RESOLUTION_DOCUMENT = /^b[a-z2-7]{7,127}$/

const [name, document] = [text(RESOLUTION_NAME), text(RESOLUTION_DOCUMENT)]
const byName = (a: Resolution, b: Resolution): number => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0)

export const readResolutionChange = record<ResolutionChange>({
  type: oneOf('resolution'),
  name,
  document: orNull(document),
})

export const readResolutions = ascending(
  listOf(record<Resolution>({ name, document, height: whole(1) }), MAX_RESOLUTIONS),
  byName,
)

/**
 * A resolution replaces the one of the same name, and a change without a document repeals it.
 *
 * @param height - the epoch from which the change holds
 * @returns the resolutions after the change, or the code of why it is impossible
 */
export function withResolution(
  resolutions: readonly Resolution[],
  change: ResolutionChange,
  height: number,
): Resolution[] | string {
  const others = resolutions.filter((each) => each.name !== change.name)
  if (change.document === null) return others.length < resolutions.length ? others : 'E_GOVERNANCE_RESOLUTION'
  if (others.length >= MAX_RESOLUTIONS) return 'E_GOVERNANCE_RESOLUTIONS'
  return [...others, { name: change.name, document: change.document, height }].sort(byName)
}
