// Rebuilds a script's values as inert copies, so that Node's own formatter can show them.
import { Console } from 'node:console'
import { formatWithOptions, inspect } from 'node:util'

/** A number refers to an object by its index in the description. */
type Reference = string | boolean | null | number | [type: string, text: string]

interface Described {
  kind: string
  /** The name of its class, or null if it has no prototype. */
  name?: string | null
  text?: string
  size?: number
  items?: Reference[]
  fields: [key: Reference, value: Reference, isEnumerable: boolean][]
}

interface Description {
  roots: Reference[]
  objects: Described[]
}

/** Node's default depth of 2 would hide values from somebody who has no debugger. */
const MAX_DEPTH = 10
/** Objects that refer to each other many times would otherwise be shown in exponential time. */
const MAX_SHOWN_OBJECTS = 50_000
const TYPED = /^(Big)?(Int|Uint|Float)\d+(Clamped)?Array$/

function primitiveOf(reference: Exclude<Reference, number>): unknown {
  if (!Array.isArray(reference)) return reference
  const [type, text] = reference
  if (type === 'symbol') return Symbol(text)
  if (type === 'bigint') return BigInt(text)
  return type === 'number' ? Number(text) : undefined
}

function shellOf({ kind, text = '', size = 0, items = [] }: Described): object {
  const values = items.map((item) => (typeof item === 'number' ? undefined : primitiveOf(item))) as never[]
  if (kind === 'Array') return Object.assign([], { length: size })
  if (kind === 'Map') return new Map()
  if (kind === 'Set') return new Set()
  if (kind === 'Date') return new Date(values[0]!)
  if (kind === 'boxed') return Object(values[0])
  if (kind === 'ArrayBuffer')
    return Object.defineProperty(Uint8Array.from(values).buffer, 'byteLength', { value: size })
  if (kind === 'typed' && TYPED.test(text)) return (Reflect.get(globalThis, text) as typeof Uint8Array).from(values)
  if (kind === 'Error') return Object.assign(new Error(), { stack: text })
  if (kind === 'function') return Object.defineProperty(() => {}, 'name', { value: text })
  if (kind === 'class') return { [inspect.custom]: () => `[class ${text || '(anonymous)'}]` }
  if (kind === 'RegExp') return { [inspect.custom]: () => `/${values[0]}/${values[1]}` }
  return kind === 'text' ? { [inspect.custom]: () => text } : {}
}

function fill(
  shell: object,
  { kind, name, size = 0, items = [], fields }: Described,
  valueOf: (reference: Reference) => unknown,
): void {
  const values = items.map(valueOf)
  if (shell instanceof Set) for (const value of values) shell.add(value)
  if (shell instanceof Map) for (let at = 0; at < values.length; at += 2) shell.set(values[at], values[at + 1])
  for (const [key, value, enumerable] of fields) {
    const isAccessor = Array.isArray(value) && value[0] === 'accessor'
    const field = isAccessor ? { [value[1]]: () => {} } : { value: valueOf(value) }
    Reflect.defineProperty(shell, valueOf(key) as string, { ...field, enumerable, configurable: true })
  }
  // The copy of a long collection has only its first items, so Node's count of the rest would mislead.
  if (kind !== 'Array' && kind !== 'ArrayBuffer' && size > values.length)
    Object.assign(shell, { [Symbol('full size')]: size })
  if (name === null) Object.setPrototypeOf(shell, null)
  else if (name && typeof shell !== 'function' && name !== Object.getPrototypeOf(shell).constructor.name) {
    const named = Object.defineProperty(function () {}, 'name', { value: name })
    named.prototype = Object.create(Object.getPrototypeOf(shell), { constructor: { value: named } })
    Object.setPrototypeOf(shell, named.prototype)
  }
}

/** Returns the greatest depth at which the values are shown with a bounded number of objects. */
function depthOf({ roots, objects }: Description): number {
  const placesIn = (references: Reference[]): number[] => references.filter((one) => typeof one === 'number')
  const children = objects.map(({ items = [], fields }) => placesIn([...items, ...fields.map(([, value]) => value)]))
  let counts = objects.map(() => 1)
  for (let depth = 0; depth < MAX_DEPTH; depth++) {
    const sum = (places: number[]): number => places.reduce((total, place) => total + counts[place]!, 1)
    counts = children.map(sum)
    if (sum(placesIn(roots)) > MAX_SHOWN_OBJECTS) return depth
  }
  return MAX_DEPTH
}

export function formatValues(style: 'log' | 'dir' | 'table', description: Description): string {
  const shells = description.objects.map(shellOf)
  const valueOf = (reference: Reference): unknown =>
    typeof reference === 'number' ? shells[reference] : primitiveOf(reference)
  for (const [at, described] of description.objects.entries()) fill(shells[at]!, described, valueOf)
  const values = description.roots.map(valueOf)
  const options = { depth: depthOf(description) }
  if (style === 'log') return formatWithOptions(options, ...values)
  if (style === 'dir') return inspect(values[0], options)
  let table = ''
  const stdout = { write: (text: string) => (table += text) } as unknown as NodeJS.WritableStream
  new Console({ stdout, ignoreErrors: false, colorMode: false }).table(values[0], values[1] as string[] | undefined)
  return table.slice(0, -1)
}
