import { addErrors } from './errors.ts'
import type { Feature } from './feature.ts'
import type { LimitRules } from './member-limit.ts'

type Table = 'eventRights' | 'queries' | 'otherNames'

let features: readonly Feature[] | undefined
const tables = new Map<Table | keyof LimitRules, object>()

/**
 * `node/features.ts` calls this when it is loaded. Code that needs the declarations of all features reads them here, also
 * in a verb that runs without a node, so no feature imports the table of features.
 */
export function registerFeatures(all: readonly Feature[]): void {
  features = all
  tables.clear()
  for (const { errors = {} } of all) addErrors(errors)
}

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

/** Joins the rules of one kind that all features declare for limited members. */
export function declaredLimits<Kind extends keyof LimitRules>(kind: Kind): ReadonlyMap<string, LimitRules[Kind]> {
  if (!tables.has(kind))
    tables.set(kind, new Map(allFeatures().flatMap(({ limits }) => Object.entries<unknown>(limits?.[kind] ?? {}))))
  return tables.get(kind) as Map<string, LimitRules[Kind]>
}

/** Puts each feature after those that it needs or wants. @throws {RangeError} if a need is missing or circular */
export function inStartOrder(all: readonly Feature[]): Feature[] {
  const byName = new Map(all.map((feature) => [feature.name, feature]))
  const ordered = new Set<Feature>()
  const add = (feature: Feature, path: string[]): void => {
    if (ordered.has(feature)) return
    const { name, needs = [], wants = [] } = feature
    if (path.includes(name)) throw new RangeError(`features need each other: ${[...path, name].join(', ')}`)
    for (const other of [...needs, ...wants.filter((one) => byName.has(one))]) {
      if (!byName.has(other)) throw new RangeError(`the feature ${name} needs ${other}, which node/features.ts lacks`)
      add(byName.get(other)!, [...path, name])
    }
    ordered.add(feature)
  }
  for (const feature of all) add(feature, [])
  return [...ordered]
}
