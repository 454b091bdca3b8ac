// The fields of a topic are its columns. The table, the conditions, the order and the sums all read rows through them.
import { CodedError } from '../../../protocols/shared/errors.ts'
import { humanDuration, humanSize, printable } from '../../base/cli/text.ts'
import { declaredTable } from '../../base/host/catalog.ts'
import type { FieldKind, PeerValue, QueryColumn } from '../../base/host/query-topic.ts'

/** One row of an answer, with the name of the node that gave it. */
export interface Answer {
  name: string
  data?: unknown
}

/** Null stands for a value that is missing, or that is neither text, a number nor a flag. */
export type FieldValue = string | number | boolean | null

const UNITS = ['Bytes', 'Seconds', 'Percent'] as const

export interface Field {
  /** The column's title in lower case, with hyphens for spaces. */
  name: string
  title: string
  width: number
  /** Whether the table has the column unless others are chosen. */
  isUsual: boolean
  /** The value's place in the JSON document, which names the field too. */
  path?: string
  unit?: (typeof UNITS)[number] | undefined
  kind?: FieldKind | undefined
  value(answer: Answer): FieldValue
  /** As `value`, but a number is not rounded as the table rounds it. */
  exactValue(answer: Answer): FieldValue
  text(answer: Answer): string
  /** The places in a document from which the field is made. */
  paths(answer: Answer): string[][]
}

/** A peer's document, in which any field may be missing or have another type. */
export class UntrustedValue implements PeerValue {
  readonly #value: unknown

  constructor(value: unknown) {
    this.#value = value
  }

  at(...path: string[]): UntrustedValue {
    const inner = path.reduce<unknown>(
      (value, key) =>
        value !== null && typeof value === 'object' ? (value as Record<string, unknown>)[key] : undefined,
      this.#value,
    )
    return new UntrustedValue(inner)
  }

  value(): FieldValue {
    return ['string', 'number', 'boolean'].includes(typeof this.#value) ? (this.#value as FieldValue) : null
  }

  text(): string {
    return typeof this.#value === 'string' || typeof this.#value === 'number' ? printable(String(this.#value)) : '-'
  }

  number(digits: number): string {
    return typeof this.#value === 'number' ? this.#value.toFixed(digits) : '-'
  }

  exponential(digits: number): string {
    if (typeof this.#value !== 'number') return '-'
    // Only a number with many leading zeros is easier to read with an exponent.
    const isTiny = this.#value !== 0 && Math.abs(this.#value) < 0.001
    return isTiny ? this.#value.toExponential(digits) : String(Number(this.#value.toPrecision(digits + 1)))
  }

  flag(yes: string, no: string): string {
    return typeof this.#value === 'boolean' ? (this.#value ? yes : no) : '-'
  }

  list(): UntrustedValue[] {
    return Array.isArray(this.#value) ? this.#value.map((item) => new UntrustedValue(item)) : []
  }
}

const NODE: Field = {
  name: 'node',
  title: 'NODE',
  width: 12,
  isUsual: true,
  value: ({ name }) => name,
  exactValue: ({ name }) => name,
  text: ({ name }) => printable(name),
  paths: () => [],
}

/** The first field is always `node`. */
export function fieldsOf(topic: string): Field[] {
  const { columns = [], moreColumns = [], shownAs = {} } = declaredTable('queries')[topic] ?? {}
  const fields = [...columns.map((one) => fieldOf(one, true)), ...moreColumns.map((one) => fieldOf(one, false))]
  const show = (field: Field): Field => ({
    ...field,
    text: (answer) => shownAs[field.title]?.(new UntrustedValue(answer.data)) ?? field.text(answer),
  })
  return [NODE, ...fields.map(show)]
}

/** @throws {CodedError} E_INVALID_INPUT, with the list of the topic's fields */
export function fieldNamed(topic: string, given: string): Field {
  const fields = fieldsOf(topic)
  const field = fields.find(({ name }) => name === nameOf(given)) ?? fields.find(({ path }) => path === given.trim())
  if (field !== undefined) return field
  throw new CodedError('E_INVALID_INPUT', `the topic ${topic} has no field "${printable(given.trim())}"`, {
    hint: `its fields are ${fields.map(({ name }) => name).join(', ')}`,
  })
}

/** Returns the cursor of the row with which a node says that it has more rows. */
export function cursorIn(data: unknown): string | undefined {
  const next = new UntrustedValue(data).at('next').value()
  return typeof next === 'string' && Object.keys(data as object).length === 1 ? next : undefined
}

export function numberIn(text: string): number | undefined {
  return /^-?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text) && text.length < 40 ? Number(text) : undefined
}

function nameOf(title: string): string {
  return title.trim().toLowerCase().replace('|t|²', 't2').replaceAll(/[ _]/g, '-')
}

function fieldOf([title, width, source, kind]: QueryColumn, isUsual: boolean): Field {
  const column = { name: nameOf(title), title, width, isUsual }
  if (typeof source === 'function') {
    const text = ({ data }: Answer): string => source(new UntrustedValue(data))
    const value = (answer: Answer): FieldValue => valueShownAs(text(answer))
    const paths = ({ data }: Answer): string[][] => pathsRead(source, new UntrustedValue(data))
    const exactValue = (answer: Answer): FieldValue => {
      const [shown, [path, other]] = [value(answer), paths(answer)]
      const sent = path && !other ? new UntrustedValue(answer.data).at(...path).value() : null
      // A text such as "007" or "yes" stays text.
      const isSame =
        typeof sent === 'string'
          ? printable(sent) === text(answer)
          : typeof sent === 'number' && typeof shown === 'number' && Math.abs(sent - shown) <= 0.05
      return isSame ? sent : shown
    }
    return { ...column, kind: kind ?? inferKind(source), text, value, exactValue, paths }
  }
  const unit = UNITS.find((suffix) => source.endsWith(suffix))
  const keys = source.split('.')
  const value = ({ data }: Answer): FieldValue => new UntrustedValue(data).at(...keys).value()
  return {
    ...column,
    path: source,
    unit,
    kind: unit ? 'number' : kind,
    value,
    exactValue: value,
    text: (answer) => textOf(value(answer), unit),
    paths: () => [keys],
  }
}

/** Sees which values a column reads of a document. */
function pathsRead(print: (row: PeerValue) => string, document: UntrustedValue): string[][] {
  const paths: string[][] = []
  const watched = (path: string[]): PeerValue => {
    const read = (): UntrustedValue => (paths.push(path), document.at(...path))
    return {
      at: (...more) => watched([...path, ...more]),
      list: () => read().list(),
      value: () => read().value(),
      text: () => read().text(),
      number: (digits) => read().number(digits),
      exponential: (digits) => read().exponential(digits),
      flag: (yes, no) => read().flag(yes, no),
    }
  }
  print(watched([]))
  return paths
}

/** Sees with which method a column prints its value. A column that adds text of its own has no kind. */
function inferKind(print: (row: PeerValue) => string): FieldKind | undefined {
  let kind: FieldKind | undefined
  const note = (seen: FieldKind | undefined): string => {
    kind = seen
    return '-'
  }
  const probe: PeerValue = {
    at: () => probe,
    list: () => [],
    value: () => null,
    text: () => note(undefined),
    number: () => note('number'),
    exponential: () => note('number'),
    flag: (yes, no) => note([yes, no]),
  }
  return print(probe) === '-' ? kind : undefined
}

function valueShownAs(text: string): FieldValue {
  if (text === 'yes' || text === 'no') return text === 'yes'
  return text === '-' ? null : (numberIn(text) ?? text)
}

export function textOf(value: FieldValue, unit?: Field['unit']): string {
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  if (typeof value !== 'number') return value === null ? '-' : printable(value)
  if (unit === 'Bytes') return humanSize(value)
  if (unit === 'Seconds') return humanDuration(value)
  if (unit === 'Percent') return `${Math.round(value)}%`
  return Number.isInteger(value) ? String(value) : value.toFixed(2)
}
