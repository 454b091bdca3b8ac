// Locales and time zones. The defaults are en-US and UTC on every machine.
import { Recent } from './recent.ts'

const KINDS = [
  'Collator',
  'DateTimeFormat',
  'DisplayNames',
  'DurationFormat',
  'ListFormat',
  'Locale',
  'NumberFormat',
  'PluralRules',
  'RelativeTimeFormat',
  'Segmenter',
]
const [MAX_OPTION_CHARS, MAX_SEGMENTED_CHARS] = [16_384, 262_144]
/** V8 compares every locale of a list with every other, and cannot be interrupted meanwhile. */
const MAX_LOCALES = 1000
/** The collector does not see the memory that ICU holds for a formatter. */
const COLLECT_EVERY = 1000

type Methods = Record<string, (...args: unknown[]) => unknown>
type Kind = Methods & { new (locales: unknown, options: unknown): Methods; prototype: object }
type Locales = string | string[] | undefined

const recent = new Recent<Methods>()
let madeCount = 0

function classOf(kind: string): Kind {
  if (!KINDS.includes(kind)) throw new TypeError(`there is no Intl.${kind}`)
  return (Intl as unknown as Record<string, Kind>)[kind]!
}

function counted<Value>(value: Value): Value {
  if (++madeCount % COLLECT_EVERY === 0) globalThis.gc?.()
  return value
}

function bounded(locales: Locales): Locales {
  if (typeof locales === 'object' && locales?.length > MAX_LOCALES)
    throw new RangeError(`a list may have at most ${MAX_LOCALES} locales`)
  return locales
}

/** ICU would replace a missing or unknown locale with that of the machine. */
const orEnglish = (locales: Locales): string[] => [...Intl.getCanonicalLocales(bounded(locales)), 'en-US']

function inUtc(options: { timeZone?: string } | null = {}): object | null {
  return options && { ...options, timeZone: options.timeZone === undefined ? 'UTC' : options.timeZone }
}

/** @param how - the JSON of the class, the locales and the options */
function read(how: string) {
  if (how.length > MAX_OPTION_CHARS) throw new RangeError('the locales and options are larger than 16 KiB')
  return JSON.parse(how, (_, value) => (Array.isArray(value?.$) ? Number(value.$[0]) : value))
}

function formatterOf(how: string): Methods {
  return recent.get(how, () => {
    const { kind, locales, options } = read(how)
    const Made = classOf(kind)
    if (kind === 'Locale') return counted(new Made(locales, options))
    return counted(new Made(orEnglish(locales), kind === 'DateTimeFormat' ? inUtc(options) : options))
  })
}

export const compare = (how: string, a: string, b: string): number => formatterOf(how)['compare']!(a, b) as number
export const format = (how: string, value: number): string => formatterOf(how)['format']!(value) as string

export function dateText(how: string, time: number, name: string): string {
  if (!/^toLocale(Date|Time)?String$/.test(name)) throw new TypeError(`there is no method ${name}`)
  const { locales, options } = read(how)
  return counted(new Date(time)[name as 'toLocaleString'](orEnglish(locales), inUtc(options)!))
}

/** JSON would turn NaN and Infinity into null, which Intl reads as 0. */
const keepNumbers = (_: string, value: unknown): unknown =>
  typeof value === 'number' && !Number.isFinite(value) ? { $: [String(value)] } : value

export const INTL_CALLS = {
  /** The members of each class, and whether they are getters. */
  intlShapes: () =>
    KINDS.map((kind) => {
      const members = Object.entries(Object.getOwnPropertyDescriptors(classOf(kind).prototype))
      return [kind, members.filter(([name]) => name !== 'constructor').map(([name, { get }]) => [name, !!get])]
    }),
  intlNew(kind: string, locales: Locales, options: unknown): string {
    const how = JSON.stringify({ kind, locales, options }, keepNumbers)
    formatterOf(how)
    return how
  },
  intlUse(how: string, name: string, ...args: unknown[]): unknown {
    const formatter = formatterOf(how)
    if (name in Object.prototype && name !== 'toString') throw new TypeError(`there is no method ${name}`)
    const value = typeof formatter[name] === 'function' ? formatter[name](...args) : formatter[name]
    return value instanceof Intl.Locale ? value.toString() : value
  },
  /** The script has the text, so only the start of each segment travels, and whether it is a word. */
  intlSegments(how: string, text: string): string {
    if (text.length > MAX_SEGMENTED_CHARS) throw new RangeError('a text to segment may have 262 144 characters')
    const segments = (formatterOf(how) as unknown as Intl.Segmenter).segment(text)
    return JSON.stringify(Array.from(segments, ({ index, isWordLike }) => ({ index, isWordLike })))
  },
  intlSupported: (kind: string, locales: Locales, options: unknown) =>
    classOf(kind)['supportedLocalesOf']!(bounded(locales), options),
  intlCanonical: (locales: Locales) => Intl.getCanonicalLocales(bounded(locales)),
  intlValues: (key: 'calendar') => Intl.supportedValuesOf(key),
  changeCase: (isUpper: boolean, text: string, locales: Locales) =>
    isUpper ? text.toLocaleUpperCase(orEnglish(locales)) : text.toLocaleLowerCase(orEnglish(locales)),
}
