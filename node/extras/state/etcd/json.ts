/** Converts etcd's messages from and to protobuf's JSON form, with the field names of etcd's gateway. */
import { idOf, isDefault, LongList, MAX_DEPTH, MAX_ELEMENTS, type Kind, type Message, type Values } from './protobuf.ts'
import { etcdError, GrpcError } from './status.ts'

/** A body has room for as many messages as the protobuf decoder takes, with a list and several fields for each. */
const MAX_BRACKETS = 2 * MAX_ELEMENTS
const MAX_COMMAS = 8 * MAX_ELEMENTS

const CAPITALS: Readonly<Record<string, string>> = { id: 'ID', ttl: 'TTL', grantedTtl: 'grantedTTL' }

/** Numbers of 64 bits are written as strings, and bytes in base64. */
export function toJson(message: Message<object>, values: object): Values {
  const json: Values = {}
  for (const [name, [, kind, repeated]] of message.fields) {
    const value = (values as Values)[name]
    if (isLeftOut(kind, value)) continue
    json[nameOf(message, name)] = repeated ? (value as unknown[]).map((one) => write(kind, one)) : write(kind, value)
  }
  return json
}

/** Writes the JSON of a message that has long lists, piece by piece. Like protobuf, it leaves out default values. */
export async function* jsonPieces(message: Message<object>, values: object): AsyncGenerator<string> {
  let separator = ''
  yield '{'
  for (const [name, [, kind, repeated]] of message.fields) {
    const value = (values as Values)[name]
    if (!(value instanceof LongList) && isLeftOut(kind, value)) continue
    yield `${separator}"${nameOf(message, name)}":`
    separator = ','
    if (typeof kind !== 'function') yield JSON.stringify(toJson(message, { [name]: value })[nameOf(message, name)])
    else yield* repeated ? listPieces(kind(), value as LongList | object[]) : jsonPieces(kind(), value as object)
  }
  yield '}'
}

async function* listPieces(message: Message<object>, list: LongList | object[]): AsyncGenerator<string> {
  let count = 0
  const comma = (): string => (count++ === 0 ? '' : ',')
  yield '['
  if (list instanceof LongList)
    for await (const page of list.pages())
      yield page.map((one) => comma() + JSON.stringify(toJson(message, one))).join('')
  else
    for (const one of list) {
      yield comma()
      yield* jsonPieces(message, one)
    }
  yield ']'
}

function isLeftOut(kind: Kind, value: unknown): boolean {
  return value === undefined || (Array.isArray(value) ? value.length === 0 : isDefault(kind, value))
}

/** Like etcd, it takes names in snake case or camel case, and ignores unknown fields. @throws {GrpcError} */
export function fromJson(message: Message<object>, json: unknown, depth = 0): Values {
  if (depth > MAX_DEPTH) throw etcdError('E_KV_TOO_MANY_OPERATIONS')
  if (json === null || typeof json !== 'object' || Array.isArray(json)) throw invalid('a message', 'an object')
  const given = new Map(Object.entries(json).map(([name, value]) => [folded(name), value as unknown]))
  const values: Values = {}
  for (const [name, [, kind, repeated]] of message.fields) {
    const jsonName = nameOf(message, name)
    const value = given.get(folded(jsonName)) ?? undefined
    if (value === undefined) continue
    if (repeated && !Array.isArray(value)) throw invalid(jsonName, 'a list')
    const readOne = (one: unknown) =>
      typeof kind === 'function' ? fromJson(kind(), one, depth + 1) : read(kind, one, jsonName)
    values[name] = repeated ? (value as unknown[]).map(readOne) : readOne(value)
  }
  return values
}

/**
 * Parses JSON objects that follow each other. Large integers become strings, so that no digit of a lease's id is lost.
 * The values are counted before they are parsed, because a million empty objects would block the node for seconds.
 */
export function parseObjects(text: string): unknown[] {
  const objects: unknown[] = []
  let [start, depth, brackets, commas, isInString] = [0, 0, 0, 0, false]
  for (let at = 0; at < text.length; at++) {
    const char = text[at]
    if (char === '"') isInString = !isInString
    else if (isInString) at += Number(char === '\\')
    else if (char === ',') commas++
    else if (char === '{' || char === '[') {
      depth++
      brackets++
    } else if ((char === '}' || char === ']') && --depth === 0) objects.push(parse(text.slice(start, (start = at + 1))))
    if (brackets > MAX_BRACKETS || commas > MAX_COMMAS) throw etcdError('E_KV_TOO_MANY_OPERATIONS')
  }
  return text.slice(start).trim() === '' ? objects : [...objects, parse(text.slice(start))]
}

function parse(text: string): unknown {
  const exact = (_: string, value: unknown, context?: { source?: string }) =>
    Number.isInteger(value) && !Number.isSafeInteger(value) ? context?.source : value
  try {
    return JSON.parse(text, exact)
  } catch {
    throw invalid('the body', 'valid JSON')
  }
}

function write(kind: Kind, value: unknown): unknown {
  if (typeof kind === 'function') return toJson(kind(), value as object)
  if (typeof kind === 'object') return (value as string).toUpperCase()
  if (kind === 'bytes') return Buffer.from(value as Uint8Array).toString('base64')
  if (kind === 'id') return String(BigInt.asIntN(64, BigInt(`0x0${value as string}`)))
  if (kind === 'uid') return String(BigInt(`0x0${value as string}`))
  return kind === 'int' ? String(value) : value
}

function read(kind: Exclude<Kind, () => unknown>, value: unknown, name: string): unknown {
  if (typeof kind === 'object') {
    const known = typeof value === 'string' ? kind.find((one) => folded(one) === folded(value)) : undefined
    const chosen = known ?? (typeof value === 'number' ? kind[value] : undefined)
    if (chosen === undefined) throw invalid(name, `one of ${kind.join(', ').toUpperCase()}`)
    return chosen
  }
  if (kind === 'bool' || kind === 'string') {
    const type = kind === 'bool' ? 'boolean' : kind
    if (typeof value !== type) throw invalid(name, `a ${type}`)
    return value
  }
  if (kind === 'bytes') {
    const isBase64 = typeof value === 'string' && /^[\w+/-]*={0,2}$/.test(value) && value.length % 4 !== 1
    if (!isBase64) throw invalid(name, 'base64')
    return Buffer.from(value, 'base64')
  }
  const number = typeof value !== 'object' && /^-?\d{1,19}$/.test(String(value)) ? BigInt(value as string) : undefined
  if (number === undefined || number !== BigInt.asIntN(64, number)) throw invalid(name, 'an integer of 64 bits')
  if (kind !== 'int') return idOf(number)
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(number)))
}

function nameOf({ jsonNames }: Message<object>, name: string): string {
  return jsonNames[name] ?? CAPITALS[name] ?? name.replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`)
}

function folded(name: string): string {
  return name.replaceAll('_', '').toLowerCase()
}

function invalid(what: string, expected: string): GrpcError {
  return new GrpcError('InvalidArgument', `kairos: ${what} must be ${expected}`)
}
