import { CodedError } from '../../../protocols/shared/errors.ts'
import { usualTime } from '../../../protocols/shared/usual-time.ts'
import { printable } from '../../base/cli/text.ts'
import { parseDuration, parseSize } from '../../base/config/units.ts'
import { fieldNamed, numberIn, textOf, type Answer, type Field, type FieldValue } from './fields.ts'

export const MAX_CONDITIONS = 8
export const MAX_LABELS = 4

const CONDITION = /^([^=!<>~]+)(==|!=|<=|>=|!~|=|<|>|~)(.*)$/s
/** A comma separates two conditions only if a field and a comparison follow it. */
const BETWEEN_CONDITIONS = /,(?= *[\w.-]+ *(?:!?[=~]|[<>]))/
const JOINED_BY_WORD = /\s(and|or|&&|\|\|)\s+[\w.-]+ *(!?[=~]|[<>])/i
const TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/
const ORDERS: Readonly<Record<string, (order: number) => boolean>> = {
  '<': (order) => order < 0,
  '<=': (order) => order <= 0,
  '>': (order) => order > 0,
  '>=': (order) => order >= 0,
}
const AMOUNTS = {
  Bytes: { example: 'a size such as 10GiB', read: parseSize },
  Seconds: { example: 'a time such as 90s or 2d', read: (text: string) => numberIn(text) ?? parseDuration(text) },
  Percent: { example: 'a share such as 90%', read: (text: string) => numberIn(text.replace(/ *%$/, '')) },
}

/** Returns a test that a row passes if it meets all conditions. @throws {CodedError} E_INVALID_INPUT */
export function parseConditions(topic: string, texts: readonly string[]): (answer: Answer) => boolean {
  const tests = texts.flatMap((text) => text.split(BETWEEN_CONDITIONS)).map((text) => parseCondition(topic, text))
  return (answer) => tests.every((test) => test(answer))
}

function parseCondition(topic: string, text: string): (answer: Answer) => boolean {
  const [, name, operator = '', rest = ''] = CONDITION.exec(text) ?? []
  const wanted = rest.trim().replace(/^(["'])(.*)\1$/s, '$2')
  if (wanted === rest.trim() && JOINED_BY_WORD.test(wanted))
    throw new CodedError('E_INVALID_INPUT', `"${printable(text)}" is more than one condition`, {
      hint: "give --where once for each condition; `|` separates alternatives, as in 'role=full|light'",
    })
  if (name === undefined || /^[=<>~]/.test(rest.trim()) || (wanted === '' && !['=', '==', '!='].includes(operator)))
    throw new CodedError('E_INVALID_INPUT', `"${printable(text)}" is not a condition`, {
      hint: "write a field, one of = != < <= > >= ~ !~ and a value, in quotes for the shell: 'peers<3'",
    })
  const field = fieldNamed(topic, name)
  const isNegated = operator.startsWith('!')
  if (operator.endsWith('~'))
    return (answer) => field.text(answer).toLowerCase().includes(wanted.toLowerCase()) !== isNegated
  const holds = ORDERS[operator]
  if (holds === undefined) {
    const choices = wanted.split('|').map((choice) => equalTo(field, choice.trim()))
    return (answer) => choices.some((isEqual) => isEqual(field.value(answer))) !== isNegated
  }
  const bound = amountOf(field, wanted) ?? wanted
  return (answer) => {
    const value = field.value(answer)
    if (typeof value === 'string' && TIME.test(value)) return holds(Date.parse(value) - timeOf(field, wanted))
    // An empty table would look like good news.
    if (typeof value === 'number' && typeof bound === 'string' && !/^\d+(\.\d+){2}/.test(bound))
      throw incomparable(field, wanted, 'a number')
    if (value === null || (typeof value === 'number' && typeof bound === 'string')) return false
    return holds(compareValues(value, typeof value === 'number' ? bound : wanted))
  }
}

function equalTo(field: Field, wanted: string): (value: FieldValue) => boolean {
  const amount = wanted === '-' ? undefined : amountOf(field, wanted)
  return (value) => {
    if (typeof value === 'number' && amount !== undefined)
      // The table rounds amounts, and people type what they see there.
      return value === amount || textOf(value, field.unit).replaceAll(' ', '') === wanted.replaceAll(' ', '')
    if (typeof value === 'string' && TIME.test(value) && value.startsWith(`${wanted}T`)) return true
    if (typeof value === 'boolean' && wanted === String(value)) return true
    return matchesPattern(typeof value === 'string' ? value : textOf(value), wanted)
  }
}

function amountOf(field: Field, text: string): number | undefined {
  const { unit } = field
  if (unit === undefined) return numberIn(text)
  const amount = AMOUNTS[unit].read(text)
  if (amount !== undefined) return amount
  throw incomparable(field, text, AMOUNTS[unit].example)
}

/** A time without a zone is in UTC, as in the table, because the asked nodes may be in different zones. */
function timeOf(field: Field, text: string): number {
  const spelled = [usualTime(text), usualTime(`${text}Z`), `${text}T00:00:00Z`].find((one) =>
    /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(one),
  )
  const time = Date.parse(spelled ?? '')
  if (Number.isNaN(time)) throw incomparable(field, text, 'a time such as 2026-03-01 or 2026-03-01T12:00Z')
  return time
}

function incomparable({ name }: Field, text: string, example: string): CodedError {
  return new CodedError('E_INVALID_INPUT', `the field ${name} cannot be compared with "${printable(text)}"`, {
    hint: `give ${example}`,
  })
}

let collator: Intl.Collator | undefined

/** Digits within text count as numbers, so that 0.9.0 comes before 0.10.0, and node-2 before node-10. */
function compareValues(a: NonNullable<FieldValue>, b: NonNullable<FieldValue>): number {
  if (typeof a === 'number' && typeof b === 'number') return a - b
  collator ??= new Intl.Collator('en', { numeric: true })
  return collator.compare(textOf(a), textOf(b))
}

/** Orders rows by fields, each descending after a `-`. Missing values come last. @throws {CodedError} E_INVALID_INPUT */
export function parseOrder(topic: string, names: readonly string[]): (a: Answer, b: Answer) => number {
  const keys = [...names, 'node'].map((name) => ({
    field: fieldNamed(topic, name.replace(/^-/, '')),
    sign: name.startsWith('-') ? -1 : 1,
  }))
  return (a, b) => {
    for (const { field, sign } of keys) {
      const [one, other] = [field.value(a), field.value(b)]
      const order =
        one === null || other === null
          ? Number(one === null) - Number(other === null)
          : sign * compareValues(one, other)
      if (order !== 0) return order
    }
    return 0
  }
}

/** Returns a test that a node's labels pass if they include all of these. @throws {CodedError} E_INVALID_INPUT */
export function parseLabels(texts: readonly string[]): (labels: ReadonlyMap<string, string>) => boolean {
  const wanted = texts.flatMap((text) => text.split(BETWEEN_CONDITIONS)).map(parseLabel)
  return (labels) => wanted.every(([key, pattern]) => labels.has(key) && matchesPattern(labels.get(key)!, pattern))
}

function parseLabel(text: string): [key: string, pattern: string] {
  const [, key, pattern = ''] = /^([a-z0-9][a-z0-9._-]*)=(.*)$/s.exec(text) ?? []
  if (key !== undefined) return [key, pattern]
  throw new CodedError('E_INVALID_INPUT', `"${printable(text)}" is not a label`, {
    hint: 'write KEY=VALUE; `kairos member ls` shows the labels',
  })
}

/** `*` stands for any text and `?` for one character. Peers send patterns, so no regular expression is made of them. */
export function matchesPattern(text: string, pattern: string): boolean {
  let [at, inPattern, star, resumeAt] = [0, 0, -1, 0]
  while (at < text.length) {
    if (pattern[inPattern] === '*') [star, resumeAt] = [inPattern++, at]
    else if (pattern[inPattern] === '?' || pattern[inPattern] === text[at]) [at, inPattern] = [at + 1, inPattern + 1]
    else if (star >= 0) [at, inPattern] = [++resumeAt, star + 1]
    else return false
  }
  return /^\**$/.test(pattern.slice(inPattern))
}
