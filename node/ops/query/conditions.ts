import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { usualTime } from '../../../protocols/shared/usual-time.ts'
import { LEAST_OF_ID } from '../../base/cli/narrow.ts'
import { printable } from '../../base/cli/text.ts'
import { parseDuration, parseSize } from '../../base/config/units.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import { fieldNamed, numberIn, textOf, type Answer, type Field, type FieldValue } from './fields.ts'

export const MAX_CONDITIONS = 8
export const MAX_LABELS = 4

const CONDITION = /^([^=!<>~]+)(==|!=|<=|>=|!~|=|<|>|~)(.*)$/s
/** A comma separates two conditions only if a field and a comparison follow it. */
const BETWEEN_CONDITIONS = /,(?= *[\w.-]+ *(?:!?[=~]|[<>]))/
const JOINED_BY_WORD = /\s(and|or|&&|\|\|)\s+[\w.-]+ *(!?[=~]|[<>])/i
const WILDCARD = /[*?]/
const DAY_MS = 86_400_000
/** An age that was read off a table has grown by the time it is typed. */
const AGE_SLACK_MS = 60_000
const ORDERS: Readonly<Record<string, (order: number) => boolean>> = {
  '<': (order) => order < 0,
  '<=': (order) => order <= 0,
  '>': (order) => order > 0,
  '>=': (order) => order >= 0,
}
const AMOUNTS = {
  Bytes: { example: 'a size such as 10GiB', read: parseSize },
  Seconds: { example: 'a time such as 90s or 2d', read: parseSeconds },
  Percent: { example: 'a share such as 90%', read: (text: string) => numberIn(text.replace(/ *%$/, '')) },
}

interface Comparison {
  test(value: FieldValue): boolean
  /** Values at which the result changes, and next to them. It is undefined if they cannot be listed. */
  edges?: readonly FieldValue[] | undefined
}

type Condition = Comparison & { field: Field; text: string }

/**
 * Returns a test that a row passes if it meets all conditions. Conditions that can never match are refused, because an empty
 * table would look like good news.
 *
 * @throws {CodedError} E_INVALID_INPUT
 */
export function parseConditions(topic: string, texts: readonly string[]): (answer: Answer) => boolean {
  const conditions = texts.flatMap((text) => text.split(BETWEEN_CONDITIONS)).map((text) => parseCondition(topic, text))
  for (const ofField of Map.groupBy(conditions, ({ field }) => field.name).values()) refuseContradiction(ofField)
  return (answer) => conditions.every(({ field, test }) => test(field.value(answer)))
}

function refuseContradiction(conditions: readonly Condition[]): void {
  if (conditions.length < 2 || conditions.some(({ edges }) => edges === undefined)) return
  const values = [null, ...conditions.flatMap(({ edges }) => edges!)]
  if (values.some((value) => conditions.every(({ test }) => test(value)))) return
  const all = printable(conditions.map(({ text }) => `"${text}"`).join(' and '))
  throw new CodedError('E_INVALID_INPUT', `no row can meet ${all}`, {
    hint: "a row must meet all conditions; `|` separates alternatives, as in 'role=full|light'",
  })
}

function parseCondition(topic: string, text: string): Condition {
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
  if (operator in ORDERS) return { field, text, ...orderedBy(field, operator, wanted) }
  const [isPart, isQuoted] = [operator.endsWith('~'), wanted !== rest.trim()]
  const choices = listChoices(field, wanted, isPart, isQuoted).map((choice) => {
    if (typeof field.kind === 'object') return oneOf(field, field.kind, choice, isPart)
    return isPart ? containing(field, choice) : equalTo(field, choice)
  })
  const isNegated = operator.startsWith('!')
  const hasEdges = choices.every(({ edges }) => edges !== undefined) && (!isNegated || typeof field.kind === 'object')
  const test = (value: FieldValue): boolean => choices.some((choice) => choice.test(value)) !== isNegated
  return { field, text, test, edges: hasEdges ? choices.flatMap(({ edges }) => edges!) : undefined }
}

/** Free text may contain the separators itself, and a comma within a number is no separator. */
function listChoices({ kind }: Field, wanted: string, isPart: boolean, isQuoted: boolean): string[] {
  const split = (separator: RegExp): string[] => wanted.split(separator).map((choice) => choice.trim())
  if (typeof kind === 'object') return split(/[|,]/)
  if (isPart)
    return isQuoted
      ? [wanted]
      : [
          wanted,
          ...wanted
            .replace(/^\((.*\|.*)\)$/, '$1')
            .split(/ ?\\?\| ?/)
            .filter(Boolean),
        ]
  return kind === 'number' || kind === 'time' ? split(/\|/) : [...new Set([wanted, ...split(/\|/), ...split(/[|,]/)])]
}

/** Commands print one state as `pin_error` or `pin error`, and JSON has `true` for `yes`. */
function foldWord(word: string): string {
  return word
    .toLowerCase()
    .replaceAll(/[ _]/g, '-')
    .replace(/^true$/, 'yes')
    .replace(/^false$/, 'no')
}

function oneOf(field: Field, words: readonly string[], wanted: string, isPart: boolean): Comparison {
  const pattern = isPart ? `*${foldWord(wanted)}*` : foldWord(wanted)
  const test = (value: FieldValue): boolean => matchesPattern(foldWord(textOf(value)), pattern)
  if (![null, ...words].some(test)) throw incomparable(field, wanted, `one of ${words.join(', ')}`)
  return { test, edges: words }
}

/** People who know `grep` write `^`, `$` and `.*`, so the text is also tried with their meanings. */
function containing({ unit }: Field, wanted: string): Comparison {
  const plain = `*${wanted.toLowerCase()}*`
  const patterns = [plain, plain.replaceAll(/^\*\^|\$\*$|\.(?=\*.)/g, '')]
  return { test: (value) => patterns.some((pattern) => matchesPattern(spell(value, unit).toLowerCase(), pattern)) }
}

function spell(value: FieldValue, unit: Field['unit']): string {
  return typeof value === 'number' && unit === undefined ? `${textOf(value)} ${value}` : textOf(value, unit)
}

function equalTo(field: Field, wanted: string): Comparison {
  const { kind, unit } = field
  const isPattern = WILDCARD.test(wanted)
  if (wanted === '-' || (kind === 'time' && wanted.toLowerCase() === 'never'))
    return { test: (value) => value === null || value === '-', edges: [] }
  if (kind === 'time' && !isPattern) {
    const { from, to } = parseSpan(field, wanted)
    return { test: (value) => Date.parse(`${value}`) >= from && Date.parse(`${value}`) < to }
  }
  const amount = isPattern && unit === undefined ? undefined : amountOf(field, wanted)
  // A terminal shows only the beginning of an id.
  const isId = ['cid', 'peer'].includes(field.name) && wanted.length >= LEAST_OF_ID
  const fold = kind === 'words' ? foldWord : (text: string): string => text
  const test = (value: FieldValue): boolean => {
    if (typeof value === 'number' && amount !== undefined)
      // The table rounds amounts, and people type what they see there.
      return value === amount || textOf(value, unit).replaceAll(' ', '') === wanted.replaceAll(' ', '')
    if (textOf(value) === wanted || (typeof value === 'boolean' && wanted === String(value))) return true
    return matchesPattern(fold(typeof value === 'string' ? value : textOf(value)), fold(isId ? `${wanted}*` : wanted))
  }
  return { test, edges: isPattern || unit !== undefined ? undefined : [amount ?? wanted] }
}

function orderedBy(field: Field, operator: string, wanted: string): Comparison {
  const [{ kind }, holds] = [field, ORDERS[operator]!]
  if (typeof kind === 'object') {
    const test = (value: FieldValue): boolean => value !== null && holds(compareValues(value, wanted.toLowerCase()))
    if (kind.some(test)) return { test, edges: kind }
    throw incomparable(field, `${operator}${wanted}`, `= or != and one of ${kind.join(', ')}`)
  }
  if (kind === 'time') {
    const { at, to, isAge } = parseSpan(field, wanted)
    // "Up to 1 March" includes that day.
    const bound = operator === '<=' && !isAge ? to - 1 : at
    const edges = [-1, 0, 1].map((step) => new Date(bound + step).toISOString())
    return { test: (value) => holds(Date.parse(`${value}`) - bound), edges }
  }
  if (field.name === 'version' && !/^\d/.test(wanted)) throw incomparable(field, wanted, 'a version such as 0.6.0')
  const amount = amountOf(field, wanted)
  const test = (value: FieldValue): boolean => {
    if (typeof value !== 'number') return value !== null && holds(compareValues(value, wanted))
    if (amount === undefined && !/^\d+(\.\d+){2}/.test(wanted)) throw incomparable(field, wanted, 'a number')
    return amount !== undefined && holds(value - amount)
  }
  if (kind !== 'number') return { test }
  return { test, edges: [-1, 0, 1].map((step) => amount! + step * (Math.abs(amount!) * 1e-12 || Number.MIN_VALUE)) }
}

function parseSeconds(text: string): number | undefined {
  return numberIn(text.replace(/s$/, '')) ?? parseDuration(text)
}

function amountOf(field: Field, text: string): number | undefined {
  const { unit } = field
  const amount = unit === undefined ? numberIn(text) : AMOUNTS[unit].read(text)
  if (amount !== undefined || field.kind !== 'number') return amount
  throw incomparable(field, text, unit === undefined ? 'a number' : AMOUNTS[unit].example)
}

/**
 * Reads a time, and the span that its last unit covers. A time without a zone is in UTC, as in the table, because the asked
 * nodes may be in different zones.
 */
function parseSpan(
  field: Field,
  text: string,
  now = machineTime(),
): { at: number; from: number; to: number; isAge?: true } {
  const [, age, unit] = /^(.*([smhdwy])) +ago$/.exec(text) ?? []
  const spelled = [usualTime(text), usualTime(`${text}Z`), `${text}T00:00:00Z`].find((one) =>
    /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(one),
  )
  const at = age === undefined ? Date.parse(spelled ?? '') : now - 1000 * (parseSeconds(age) ?? NaN)
  if (Number.isNaN(new Date(at).getTime()))
    throw incomparable(field, text, 'a time such as 2026-03-01, 2026-03-01T12:00Z or "2h ago"')
  if (age !== undefined)
    return { at, from: at - 1000 * parseSeconds(`1${unit}`)! - AGE_SLACK_MS, to: at + 1000, isAge: true }
  const [, minutes, seconds, fraction] = /[T ]\d+(:\d\d)(:\d\d)?([.,]\d)?/i.exec(text) ?? []
  return { at, from: at, to: at + (fraction ? 1 : seconds ? 1000 : minutes ? 60_000 : DAY_MS) }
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
  return (labels) =>
    wanted.every(
      ([key, pattern]) =>
        labels.has(key) && [pattern, ...pattern.split('|')].some((one) => matchesPattern(labels.get(key)!, one)),
    )
}

function parseLabel(text: string): [key: string, pattern: string] {
  const [, key, pattern = ''] = /^([a-z0-9][a-z0-9._-]*)=(.*)$/s.exec(text) ?? []
  if (key !== undefined) return [key, pattern]
  throw new CodedError('E_INVALID_INPUT', `"${printable(text)}" is not a label`, {
    hint: `write KEY=VALUE; ${kairos('query labels')} shows the labels`,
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
