import type { DetailedError, PolicyJson } from '@cedar-policy/cedar-wasm/nodejs'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { cedar } from './cedar.ts'
import { coveringMembers } from './members.ts'
import { MAX_POLICY_BYTES } from './routes.ts'

const MAX_RULES = 256
const MAX_AREAS = 256
/** Cedar parses and evaluates by recursion, so these two limits keep it within its stack. */
const MAX_DEPTH = 12
const MAX_OPERATORS = 48

const LEXEME = /"(?:[^"\\]|\\[^])*"?|\/\/[^\n\r]*|\w+|&&|\|\||[=!<>]=|::|\S/g
const OPERATOR = /^(&&|\|\||[-+*.!]|\[|if|when|unless)$/

export interface Rule {
  /** Such as `rule "prod-is-locked"`, or `rule 2 (line 5)` for a rule without an `@id`. */
  name: string
  line: number
  text: string
  /** The areas that the rule mentions. */
  areas: string[]
  /** The texts in the conditions of a rule that reads the context, where it finds the locked signals. */
  signals: string[] | undefined
  /** What Cedar evaluates. */
  evaluated: PolicyJson
}

/** Parses a policy into its `forbid` rules. @throws {CodedError} E_POLICY_INVALID */
export function parseRules(policy: string): Rule[] {
  const rules = splitRules(policy).flatMap(({ text, line }, at) => {
    const parsed = cedar().policyToJson(text)
    if (parsed.type === 'failure') throw faultIn({ text, line }, parsed.errors[0]!)
    const { json } = parsed
    if (json.effect === 'permit' && permitsAll(json)) return []
    if (json.effect === 'permit')
      throw invalid(`line ${line}: a permit rule has no effect`, 'tokens grant rights; write `forbid … unless { … }`')
    const id = json.annotations?.['id']
    const name = id ? `rule ${JSON.stringify(id.slice(0, 100))}` : `rule ${at + 1} (line ${line})`
    const conditions = JSON.stringify(json.conditions)
    const texts = Array.from(conditions.matchAll(/\{"Value":"([\w.-]{1,64})"\}/g), ([, one]) => one!)
    const signals = conditions.includes('{"Var":"context"}') ? texts : undefined
    return [{ name, line, text, signals, areas: areasIn(json), evaluated: coveringMembers(exactJson(text) ?? json) }]
  })
  if (new Set(rules.flatMap(({ areas }) => areas)).size > MAX_AREAS)
    throw invalid(`the policy names more than the limit of ${MAX_AREAS} areas`, 'name fewer areas')
  return rules
}

/** Checks the rules against a schema of the API's actions. @throws {CodedError} E_POLICY_INVALID */
export function validateRules(rules: readonly Rule[], actions: readonly string[]): void {
  const names = actions.map((action) => JSON.stringify(action)).join(', ')
  const schema = `entity App, Area; action ${names} appliesTo { principal: App, resource: Area, context: { locked: Set<String> } };`
  const answer = cedar().validate({ schema, policies: { staticPolicies: byIndex(rules) } })
  if (answer.type === 'failure') throw invalid(answer.errors[0]!.message, 'correct the policy')
  const [first] = answer.validationErrors.toSorted((a, b) => Number(a.policyId) - Number(b.policyId))
  if (first !== undefined) throw faultIn(rules[Number(first.policyId)]!, first.error)
}

/** Cedar then names a rule by its index. */
function byIndex(rules: readonly Rule[]): Record<string, string> {
  return Object.fromEntries(rules.map(({ text }, at) => [at, text]))
}

/** Splits the text at its semicolons, and checks the limits before Cedar sees any of it. */
function splitRules(policy: string): Pick<Rule, 'text' | 'line'>[] {
  if (Buffer.byteLength(policy) > MAX_POLICY_BYTES)
    throw invalid('the policy is larger than the limit of 64 KiB', 'shorten it')
  const rules: Pick<Rule, 'text' | 'line'>[] = []
  let open: { start: number; line: number; depth: number; operators: number } | undefined
  for (const { 0: lexeme, index } of policy.matchAll(LEXEME)) {
    if (lexeme.startsWith('//')) continue
    open ??= { start: index, line: linesIn(policy.slice(0, index)), depth: 0, operators: 0 }
    if ('([{'.includes(lexeme) && ++open.depth > MAX_DEPTH)
      throw invalid(`line ${open.line}: the rule is nested deeper than the limit of ${MAX_DEPTH}`, 'simplify it')
    if (')]}'.includes(lexeme)) open.depth = Math.max(0, open.depth - 1)
    if (OPERATOR.test(lexeme) && ++open.operators > MAX_OPERATORS)
      throw invalid(`line ${open.line}: the rule has more than the limit of ${MAX_OPERATORS} operators`, 'split it')
    if (lexeme !== ';') continue
    if (rules.push({ text: policy.slice(open.start, index + 1), line: open.line }) > MAX_RULES)
      throw invalid(`the policy has more than the limit of ${MAX_RULES} rules`, 'combine rules with `in [ … ]`')
    open = undefined
  }
  return open === undefined ? rules : [...rules, { text: policy.slice(open.start), line: open.line }]
}

/** JavaScript would round a 64-bit number, so this writes it as a sum. It returns undefined for a rule without one. */
function exactJson(text: string): PolicyJson | undefined {
  const isLarge = (lexeme = ''): boolean => /^\d+$/.test(lexeme) && !Number.isSafeInteger(Number(lexeme))
  const lexemes = text.match(LEXEME)!.filter((lexeme) => !lexeme.startsWith('//'))
  if (!lexemes.some(isLarge)) return undefined
  // Only the smallest number has digits that overflow without their sign.
  const isSmallest = (lexeme?: string): boolean => isLarge(lexeme) && BigInt(lexeme!) === 2n ** 63n
  const written = lexemes.map((lexeme, at) => {
    if (isSmallest(lexemes[at + 1])) return ''
    if (!isLarge(lexeme)) return lexeme
    const sign = isSmallest(lexeme) ? '-' : ''
    return `(${sign}${lexeme.slice(0, -9)} * 1000000000 + ${sign}${lexeme.slice(-9)})`
  })
  const parsed = cedar().policyToJson(written.join(' '))
  if (parsed.type === 'failure') throw invalid(parsed.errors[0]!.message, 'use smaller numbers')
  return parsed.json
}

function permitsAll({ principal, action, resource, conditions }: PolicyJson): boolean {
  return conditions.length === 0 && [principal, action, resource].every(({ op }) => op === 'All')
}

function areasIn(value: unknown): string[] {
  if (value === null || typeof value !== 'object') return []
  const { type, id } = value as { type?: unknown; id?: unknown }
  return type === 'Area' && typeof id === 'string' ? [id] : Object.values(value).flatMap(areasIn)
}

function faultIn({ text, line }: Pick<Rule, 'text' | 'line'>, error: DetailedError): CodedError {
  const [{ start = 0, label = null } = {}] = error.sourceLocations ?? []
  const at = line + linesIn(Buffer.from(text).toString('utf8', 0, start)) - 1
  const message = error.message.replace(/^(for policy `\d+`, |failed to parse [^:]*: )/, '').slice(0, 300)
  const example = 'a rule looks like forbid (principal == App::"shop", action == Action::"name.set", resource);'
  return invalid(`line ${at}: ${message}`, error.help ?? label ?? example)
}

function linesIn(text: string): number {
  return text.split('\n').length
}

function invalid(message: string, hint: string): CodedError {
  return new CodedError('E_POLICY_INVALID', message, { hint })
}
