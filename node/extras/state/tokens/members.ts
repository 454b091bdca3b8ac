// Makes a rule that names a collective apply to its members. Cedar's `in` follows parents, but `==` does not.
import type { EntityJson, PolicyJson } from '@cedar-policy/cedar-wasm/nodejs'

/** The resources of these actions are agents and collectives. */
const ON_AGENTS = /^(agent|collective)\./

type Json = Record<string, any>

/** @returns `agent:jury` for `agent:jury.0` */
export const collectiveOfSubject = (subject: string): string | undefined => /^(agent:[\w-]+)\.\d+$/.exec(subject)?.[1]

/** @returns `jury` for `jury.0`, and for the prefix `jury.` */
export const collectiveOfResource = (action: string, name: string): string | undefined =>
  ON_AGENTS.test(action) ? /^([\w-]+)\.\d*$/.exec(name)?.[1] : undefined

export const memberEntity = (type: string, id: string, parent: string | undefined): EntityJson[] =>
  parent === undefined ? [] : [{ uid: { type, id }, attrs: {}, parents: [{ type, id: parent }] }]

/** Replaces each comparison of the principal or the resource with `in`, which means the same for all but members. */
export function coveringMembers(rule: PolicyJson): PolicyJson {
  const scope = (given: Json): Json => (given['op'] === '==' ? { ...given, op: 'in' } : given)
  const { principal, resource, conditions } = rule
  const changed = { principal: scope(principal), resource: scope(resource), conditions: rewritten(conditions) }
  return { ...rule, ...changed } as PolicyJson
}

const isEntity = (operand: Json): boolean => ['principal', 'resource'].includes(operand['Var'])

function rewritten(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(rewritten)
  if (value === null || typeof value !== 'object') return value
  const node: Json = Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, rewritten(inner)]))
  const { left, right } = node['=='] ?? node['!='] ?? node['contains'] ?? {}
  if (left === undefined || right === undefined || isEntity(left) === isEntity(right)) return node
  const within = { in: isEntity(left) ? { left, right } : { left: right, right: left } }
  return '!=' in node ? { '!': { arg: within } } : within
}
