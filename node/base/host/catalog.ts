import { addErrors } from './errors.ts'
import type { Feature } from './feature.ts'

type Table = 'eventRights' | 'queries' | 'otherNames'

let features: readonly Feature[] | undefined
const tables = new Map<Table, object>()

/**
 * `node/features.ts` calls this when it is loaded. Code that needs the declarations of all features reads them here, also
 * in a verb that runs without a node, so no feature imports the table of features.
 */
export function registerFeatures(all: readonly Feature[]): void {
  features = all
  tables.clear()
  for (const { errors = {} } of all) addErrors(errors)
}

/** Returns the features in the order in which they start. */
export function allFeatures(): readonly Feature[] {
  if (features === undefined) throw new RangeError('no features are registered: import node/features.ts first')
  return features
}

/** Joins the lists that all features declare under this key. */
export function declaredList(key: 'events' | 'actions' | 'secretStores'): string[] {
  return allFeatures().flatMap((feature) => feature[key] ?? [])
}

/** Joins the tables that all features declare under this key. */
export function declaredTable<Key extends Table>(key: Key): NonNullable<Feature[Key]> {
  if (!tables.has(key)) tables.set(key, Object.assign({}, ...allFeatures().map((feature) => feature[key])))
  return tables.get(key) as NonNullable<Feature[Key]>
}
