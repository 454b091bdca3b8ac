import type { z } from 'zod'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { formatKey, keyAt, nearestKey, type Keys } from './keys.ts'
import type { Config, Schema } from './schema.ts'
import { unitOf } from './units.ts'

/** Where a value came from, for a person: `config.yaml:12`, `KAIROS_API_PORT`. */
export type Place = (path: readonly PropertyKey[]) => string

type Issue = z.core.$ZodIssue

/**
 * Checks a configuration against the schema and fills in the defaults. All faults are named in
 * one error, a line each.
 *
 * @throws {CodedError} E_CONFIG_UNKNOWN_KEY when any key is unknown, else E_CONFIG_INVALID
 */
export function parseConfig({ type, keys }: Schema, raw: unknown, place: Place): Config {
  // The configuration is read only once, and compiling a check for each section takes longer than checking it.
  const parsed = type.safeParse(inNumbers(keys, raw, scaleOf(keys, raw)), { jitless: true })
  if (parsed.success) return parsed.data
  const { issues } = parsed.error
  const unknown = issues.flatMap((issue) => unknownPaths(issue))
  const faults = issues
    .filter((issue) => issue.code !== 'unrecognized_keys')
    .map((issue) => invalid(keys, issue, valueAt(raw, issue.path), place(issue.path)))
  const message = [...unknown.map((path) => `${place(path)}: unknown key ${formatKey(path)}`), ...faults].join('\n')
  const missing = issues.filter(({ path }) => valueAt(raw, path) === undefined).map(({ path }) => formatKey(path))
  if (unknown.length === 0)
    throw new CodedError('E_CONFIG_INVALID', message, {
      hint: `correct the file, and check it with ${kairos('config validate')}`,
      details: missing.length > 0 ? { kind: 'missing-keys', values: missing } : undefined,
    })
  const nearest = unknown.map((path) => nearestKey(keys, formatKey(path))).join(', ')
  throw new CodedError('E_CONFIG_UNKNOWN_KEY', message, { hint: `did you mean ${nearest}?` })
}

/** Converts quoted numbers and booleans, and times, sizes and rates with units, to the values that their keys take. */
function inNumbers(keys: Keys, value: unknown, scale: number, path: readonly (string | number)[] = []): unknown {
  if (typeof value === 'string') {
    const type = keyAt(keys, path)?.type
    if (type === 'boolean' && /^(true|false)$/.test(value)) return value === 'true'
    return type === 'number' ? (numberIn(value) ?? unitOf(path.join('.'))?.read(value, scale) ?? value) : value
  }
  if (value === null || typeof value !== 'object') return value
  if (Array.isArray(value)) return value.map((inner, at) => inNumbers(keys, inner, scale, [...path, at]))
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [name, inNumbers(keys, inner, scale, [...path, name])]),
  )
}

function numberIn(text: string): number | undefined {
  return /^\s*[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?\s*$/i.test(text) ? Number(text) : undefined
}

function scaleOf(keys: Keys, raw: unknown): number {
  const scale = inNumbers(keys, valueAt(raw, ['kairos', 'tau_scale']), 1, ['kairos', 'tau_scale'])
  return typeof scale === 'number' && scale > 0 ? scale : 1
}

function unknownPaths(issue: Issue): PropertyKey[][] {
  return issue.code === 'unrecognized_keys' ? issue.keys.map((key) => [...issue.path, key]) : []
}

function invalid(keys: Keys, issue: Issue, value: unknown, place: string): string {
  const known = keyAt(keys, issue.path)
  // "Expected text" would not explain what is wrong with a value that is text.
  const isBadText = known?.type === 'text' && known.isFreeText && typeof value === 'string'
  const usual = isBadText ? `text (${issue.message})` : (known?.allowed ?? issue.message)
  const allowed = issue.code === 'custom' ? issue.message : usual
  const what = value === undefined ? 'is missing' : `cannot be ${JSON.stringify(value)}`
  return `${place}: ${formatKey(issue.path)} ${what}; allowed: ${allowed}`
}

function valueAt(raw: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>((value, part) => (value as Record<PropertyKey, unknown> | null | undefined)?.[part], raw)
}
