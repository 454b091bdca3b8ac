import { isObject } from '../../../../protocols/shared/is-object.ts'

// Rewrites the keywords of earlier drafts of JSON Schema, and of pydantic, as those of 2020-12.
type Keywords = Record<string, unknown>

export const CURRENT_DRAFT = /^https:\/\/json-schema\.org\/draft\/2020-12\/schema#?$/
/** In these drafts, the keywords beside a `$ref` have no effect. */
export const EARLIER_DRAFT = /^https?:\/\/json-schema\.org\/draft-0[67]\/schema#?$/

/** pydantic writes a constraint under its own name if the field is a union or has a validator. */
const OF_PYDANTIC = new Map([
  ['gt', 'exclusiveMinimum'],
  ['ge', 'minimum'],
  ['lt', 'exclusiveMaximum'],
  ['le', 'maximum'],
  ['multiple_of', 'multipleOf'],
  ['max_digits', undefined],
  ['decimal_places', undefined],
])

/**
 * The earlier keywords have no other meaning in 2020-12, so this needs no `$schema`, which generators often omit.
 *
 * @returns the given object if nothing had to change
 */
export function modernized(given: Keywords): Keywords {
  let result = given
  if ((Array.isArray(given['items']) || 'additionalItems' in given) && !('prefixItems' in given)) {
    const { items, additionalItems = true, ...rest } = result
    if (!Array.isArray(items)) result = { ...rest, ...(items !== undefined && { items }) }
    else result = { ...rest, ...(items.length > 0 && { prefixItems: items }), items: additionalItems }
  }
  if (isObject(given['dependencies']) && !('dependentRequired' in given || 'dependentSchemas' in given)) {
    const { dependencies, ...rest } = result
    const those = (areLists: boolean): Keywords =>
      Object.fromEntries(Object.entries(dependencies as Keywords).filter(([, one]) => Array.isArray(one) === areLists))
    result = { ...rest, dependentRequired: those(true), dependentSchemas: those(false) }
  }
  for (const [name, keyword] of OF_PYDANTIC) {
    if (!(name in given)) continue
    const { [name]: value, ...rest } = result
    // JSON Schema has no bounds for dates, and no count of digits.
    result = keyword !== undefined && typeof value === 'number' ? { [keyword]: value, ...rest } : rest
  }
  return result
}
