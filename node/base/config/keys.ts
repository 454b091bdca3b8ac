import { z } from 'zod'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { unitOf } from './units.ts'

/** Describes one configuration key. The reference in the docs is generated from these. */
export interface KeyInfo {
  /** Dotted, `[]` after a list: `sync.mesh.peers[].host`. */
  key: string
  /** `section` holds other keys. */
  type: 'section' | 'text' | 'number' | 'boolean' | 'list'
  allowed: string
  /** Whether the value, or each entry of a list, is free text. */
  isFreeText: boolean
  default: unknown
  description: string
  /** The key is accepted, but nothing reads it. */
  isIdle: boolean
}

/** The part of JSON Schema that our schema uses. */
interface Node {
  type?: string
  description?: string
  default?: unknown
  properties?: Record<string, Node>
  items?: Node
  enum?: unknown[]
  const?: unknown
  anyOf?: Node[]
  minimum?: number
  maximum?: number
  exclusiveMinimum?: number
  exclusiveMaximum?: number
  idle?: true
}

/** Every key by its dotted name. A section is described on first use, because a starting node needs only a few. */
export class Keys {
  readonly #shape: Readonly<Record<string, z.ZodType>>
  readonly #described = new Map<string, ReadonlyMap<string, KeyInfo>>()

  constructor(shape: Readonly<Record<string, z.ZodType>>) {
    this.#shape = shape
  }

  get(key: string): KeyInfo | undefined {
    const name = /^[^.[]*/.exec(key)![0]
    return Object.hasOwn(this.#shape, name) ? this.#section(name).get(key) : undefined
  }

  has(key: string): boolean {
    return this.get(key) !== undefined
  }

  /** A section comes before the keys in it. @param isWanted - selects sections by name */
  values(isWanted: (section: string) => boolean = () => true): KeyInfo[] {
    return Object.keys(this.#shape)
      .filter(isWanted)
      .flatMap((name) => [...this.#section(name).values()])
  }

  #section(name: string): ReadonlyMap<string, KeyInfo> {
    let keys = this.#described.get(name)
    if (keys === undefined) {
      const node = z.toJSONSchema(this.#shape[name]!, { io: 'input' }) as Node
      keys = new Map(walk(node, name).map((info) => [info.key, info]))
      this.#described.set(name, keys)
    }
    return keys
  }
}

/** @returns dotted key of a path; list entries as `[0]`, or `[]` with `generic` */
export function formatKey(path: readonly PropertyKey[], generic = false): string {
  return path
    .map((part) => (typeof part === 'number' ? (generic ? '[]' : `[${part}]`) : `.${String(part)}`))
    .join('')
    .replace(/^\./, '')
}

/** @returns what is known of the key at `path` */
export function keyAt(keys: Keys, path: readonly PropertyKey[]): KeyInfo | undefined {
  return keys.get(formatKey(path, true))
}

/** @throws {CodedError} E_CONFIG_UNKNOWN_KEY */
export function valueOfKey(keys: Keys, config: object, key: string): unknown {
  if (!keys.has(key)) throw unknownKey(keys, key)
  return key.split('.').reduce<unknown>((value, part) => (value as Record<string, unknown> | undefined)?.[part], config)
}

/** @param place - where the key was found; this text ends the message */
export function unknownKey(keys: Keys, key: string, place = ''): CodedError {
  return new CodedError('E_CONFIG_UNKNOWN_KEY', `${place}unknown key ${key}`, {
    hint: `did you mean ${nearestKey(keys, key)}?`,
  })
}

const UNIT = /_(s|ms|seconds|bytes|mib|hz)$/

/** @returns the known key that is fewest edits away, with or without its unit; on a tie one of the same section */
export function nearestKey(keys: Keys, key: string): string {
  const [section, name] = split(key.replace(/\[\d+\]/g, '[]'))
  const spelled = snakeCase(name)
  const distance = (known: string) => {
    const [knownSection, knownName] = split(known)
    return (
      Math.min(editDistance(spelled, knownName), 0.25 + editDistance(spelled, knownName.replace(UNIT, ''))) +
      (knownSection === section ? 0 : 0.5 + editDistance(section, knownSection) / 100)
    )
  }
  return keys
    .values()
    .map((info) => info.key)
    .reduce((best, known) => (distance(known) < distance(best) ? known : best))
}

function walk(node: Node, key: string): KeyInfo[] {
  const inner = Object.entries(node.properties ?? {}).flatMap(([name, child]) =>
    walk(child, key === '' ? name : `${key}.${name}`),
  )
  const items = node.items?.properties === undefined ? [] : walk(node.items, `${key}[]`)
  return key === '' || key.endsWith('[]') ? inner : [describe(node, key), ...inner, ...items]
}

function describe(node: Node, key: string): KeyInfo {
  const types = { object: 'section', boolean: 'boolean', array: 'list', number: 'number', integer: 'number' } as const
  const type = types[(node.anyOf?.[0] ?? node).type as keyof typeof types] ?? 'text'
  const initial = type === 'section' ? undefined : node.default
  return {
    key,
    type,
    allowed: type === 'number' ? withUnit(key, allowed(node)) : allowed(node),
    isFreeText: isFreeText(node.type === 'array' ? (node.items ?? {}) : node),
    default: initial,
    description: node.description ?? '',
    isIdle: node.idle === true,
  }
}

function isFreeText({ type = 'string', anyOf, enum: choices, const: only }: Node): boolean {
  return type === 'string' && (anyOf ?? choices ?? only) === undefined
}

function withUnit(key: string, number: string): string {
  const unit = unitOf(key)
  return unit === undefined ? number : `${number}, or ${unit.example}`
}

function allowed(node: Node): string {
  if (node.anyOf !== undefined) return node.anyOf.map(allowed).join(' or ')
  if (node.enum !== undefined) return `one of ${node.enum.join(', ')}`
  if (node.const !== undefined) return String(node.const)
  if (node.type === 'boolean') return 'true or false'
  if (node.type === 'integer') return `a whole number${bounds(node)}`
  if (node.type === 'number') return `a number${bounds(node)}`
  if (node.type === 'array') return `a list, each entry ${allowed(node.items ?? {})}`
  if (node.type === 'object') return `keys ${Object.keys(node.properties ?? {}).join(', ')}`
  return 'text'
}

function bounds(node: Node): string {
  const parts = [
    node.minimum === undefined ? '' : `≥ ${node.minimum}`,
    node.exclusiveMinimum === undefined ? '' : `> ${node.exclusiveMinimum}`,
    node.maximum === undefined || node.maximum === Number.MAX_SAFE_INTEGER ? '' : `≤ ${node.maximum}`,
    node.exclusiveMaximum === undefined ? '' : `< ${node.exclusiveMaximum}`,
  ].filter((part) => part !== '')
  return parts.length === 0 ? '' : ` ${parts.join(' and ')}`
}

function split(key: string): [section: string, name: string] {
  const dot = key.lastIndexOf('.')
  return [key.slice(0, Math.max(dot, 0)), key.slice(dot + 1)]
}

function snakeCase(name: string): string {
  return name
    .replace(/([a-z0-9])([A-Z])/g, '$1_$2')
    .replaceAll('-', '_')
    .toLowerCase()
}

/** Levenshtein distance. */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j)
  for (let i = 1; i <= a.length; i++) {
    const next = [i]
    for (let j = 1; j <= b.length; j++) {
      next.push(Math.min(row[j]! + 1, next[j - 1]! + 1, row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1)))
    }
    row = next
  }
  return row[b.length]!
}
