import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { jsonIn } from '../../../../protocols/shared/json-in.ts'
import { decimalOf, isLess } from './numbers.ts'

const MAX_DEPTH = 128
/** Splits valid JSON into strings, brackets and other values. Commas and colons are skipped. */
const TOKEN = /"(?:[^"\\]|\\.)*"|[[\]{}]|[^\s"[\]{},:]+/g

type Next = () => string

/**
 * Returns the sorted union of JSON arrays. Items are written as `canonicalJson` writes them wherever that keeps their
 * value, so that nodes of every release get the same text.
 *
 * @throws {CodedError} E_REG_RULE
 */
export function unionOf(values: readonly string[]): string {
  const items = values.flatMap((value) => {
    if (!isArray(value)) throw refusal('needs values that are JSON arrays')
    const tokens = value.match(TOKEN)!
    let at = 1
    return itemsOf(() => tokens[at++]!, 0)
  })
  return `[${[...new Set(items)].sort().join(',')}]`
}

function isArray(text: string): boolean {
  return Array.isArray(jsonIn(text))
}

function itemsOf(next: Next, depth: number): string[] {
  const items: string[] = []
  for (let token = next(); token !== ']'; token = next()) items.push(textOf(token, next, depth))
  return items
}

function fieldsOf(next: Next, depth: number): string[] {
  const fields = new Map<string, string>()
  for (let token = next(); token !== '}'; token = next()) {
    const [key, value] = [JSON.parse(token) as string, textOf(next(), next, depth)]
    if ((fields.get(key) ?? value) !== value)
      throw refusal(`would lose a value, because an object has the key ${token.slice(0, 100)} twice`)
    fields.set(key, value)
  }
  return [...fields.keys()].sort().map((key) => `${JSON.stringify(key)}:${fields.get(key)}`)
}

function textOf(token: string, next: Next, depth: number): string {
  if (token.startsWith('"')) return JSON.stringify(JSON.parse(token))
  if (token !== '[' && token !== '{') return /^[-\d]/.test(token) ? numberText(token) : token
  if (depth >= MAX_DEPTH) throw refusal(`takes no items that are nested more than ${MAX_DEPTH} levels deep`)
  return token === '[' ? `[${itemsOf(next, depth + 1).join(',')}]` : `{${fieldsOf(next, depth + 1).join(',')}}`
}

/** A number keeps its text if JavaScript would round it, drop the sign of a zero, or give an integer an exponent. */
function numberText(token: string): string {
  if (/^-?\d+$/.test(token) || Object.is(Number(token), -0)) return token
  const short = String(Number(token))
  const [given, written] = [decimalOf(token)!, decimalOf(short)]
  return written === undefined || isLess(given, written) || isLess(written, given) ? token : short
}

function refusal(problem: string): CodedError {
  return new CodedError('E_REG_RULE', `the rule union ${problem}`, {
    hint: `use another rule, or write the merged value with ${kairos('reg set')}`,
  })
}
