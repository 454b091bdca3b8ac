/** Rules in the syntax of `.gitignore`, for folders and `add`. A phone reads them too, so this file imports nothing of Node. */
import { decoderFor } from '../text/decode.ts'

export const IGNORE_FILE = '.kairosignore'
export const MAX_RULE_COPIES = 16
export const MAX_IGNORE_BYTES = 64 * 1024

export type Ignores = (path: string, isDirectory: boolean) => boolean

/** A token fits one character, a part of a name, any text, or any number of directories. */
type Token = ((character: string) => boolean) | 'name' | 'text' | 'directories'

interface Rule {
  tokens: Token[]
  isNegated: boolean
  isForDirectories: boolean
  /** The rule is matched with the whole path, and not with its last name. */
  isAnchored: boolean
}

const CLASSES = new Map(
  Object.entries({
    alnum: /[\da-z]/i,
    alpha: /[a-z]/i,
    blank: /[ \t]/,
    cntrl: /[^ -~\u0080-\uFFFF]/,
    digit: /\d/,
    graph: /[!-~]/,
    lower: /[a-z]/,
    print: /[ -~]/,
    punct: /[!-/:-@[-`{-~]/,
    space: /[ \t\n\r]/,
    upper: /[A-Z]/,
    xdigit: /[\da-f]/i,
  }),
)

const NOTHING = (): boolean => false

export const isRuleCopy = (name: string): boolean => name.startsWith(`${IGNORE_FILE}.conflict-`)

/** Decodes the ignore file, or one of its conflict copies. */
export function rulesIn(bytes: Uint8Array, name: string): string {
  const text = decoderFor(bytes).decode(bytes)
  // PowerShell appends UTF-16 to any file, which leaves zero bytes.
  const bad = text
    .split('\n')
    .findIndex((line) => !line.startsWith('#') && (line.includes('\uFFFD') || line.includes('\0')))
  if (bad >= 0) throw new Error(`line ${bad + 1} of ${name} is not valid UTF-8; save the file as UTF-8`)
  return text.includes('\n') ? text : text.replaceAll('\r', '\n')
}

/** A path is ignored if the rules of any of these files say so. */
export function ignoresOfAll(texts: readonly string[]): Ignores {
  const files = texts.map(parseIgnores)
  return (path, isDirectory) => files.some((ignores) => ignores(path, isDirectory))
}

/**
 * Reads rules in the syntax of `.gitignore`. Callers do not enter ignored directories. Git compares bytes, whereas these
 * rules compare composed characters, so that the Unicode form of a rule or a name never decides.
 */
export function parseIgnores(text: string): Ignores {
  const lines = text.replace(/^\uFEFF/, '').split('\n')
  const patterns = lines.map(trimmed).filter((line) => line !== '' && !line.startsWith('#'))
  if (patterns.length === 0) return NOTHING
  const rules = patterns.map((line) => parseRule(line.normalize('NFC')))
  return (path, isDirectory) => isIgnored(rules, path.normalize('NFC'), isDirectory)
}

/** Drops the spaces at the end of a line, unless a backslash protects them. */
function trimmed(line: string): string {
  const parts = line.replace(/\r$/, '').match(/\\.|./gs) ?? []
  return parts.slice(0, parts.findLastIndex((part) => part !== ' ') + 1).join('')
}

/** The last rule that matches decides. */
function isIgnored(rules: Rule[], path: string, isDirectory: boolean): boolean {
  const text = Array.from(path)
  const nameAt = text.lastIndexOf('/') + 1
  const fits = (rule: Rule): boolean =>
    (isDirectory || !rule.isForDirectories) && matches(rule.tokens, text, rule.isAnchored ? 0 : nameAt)
  return rules.findLast(fits)?.isNegated === false
}

function parseRule(line: string): Rule {
  const pattern = line.replace(/^!/, '').replace(/\/$/, '')
  return {
    tokens: tokensOf(Array.from(pattern.replace(/^\//, ''))),
    isNegated: line.startsWith('!'),
    isForDirectories: line.endsWith('/'),
    isAnchored: pattern.includes('/'),
  }
}

function tokensOf(pattern: string[]): Token[] {
  const tokens: Token[] = []
  // Git compares the plain beginning by itself, and treats the rest as a pattern of its own.
  const firstSpecial = pattern.findIndex((character) => '*?[\\'.includes(character))
  for (let at = 0; at < pattern.length;) {
    const start = at++
    if (pattern[start] === '*') {
      while (pattern[at] === '*') at++
      const next = pattern[at] === '\\' ? pattern[at + 1] : pattern[at]
      const crosses = at - start > 1 && (start === firstSpecial || pattern[start - 1] === '/') && (next ?? '/') === '/'
      if (crosses && pattern[at] === '/') {
        tokens.push('directories')
        at++
      } else tokens.push(crosses ? 'text' : 'name')
    } else if (pattern[start] === '[') {
      const set = setAt(pattern, at)
      if (set === undefined) return [NOTHING]
      tokens.push(set.token)
      at = set.end
    } else if (pattern[start] === '?') tokens.push((character) => character !== '/')
    else {
      const literal = pattern[start] === '\\' ? pattern[at++] : pattern[start]
      tokens.push((character) => character === literal)
    }
  }
  return tokens
}

/** Reads what follows a `[`. @returns undefined if the set is malformed, which makes its rule match nothing */
function setAt(pattern: string[], at: number): { token: Token; end: number } | undefined {
  const isNegated = pattern[at] === '!' || pattern[at] === '^'
  const members: Array<(character: string) => boolean> = []
  const take = (): string => pattern[(at += pattern[at] === '\\' ? 2 : 1) - 1] ?? ''
  if (isNegated) at++
  do {
    if (at >= pattern.length) return undefined
    const close = pattern[at] === '[' && pattern[at + 1] === ':' ? pattern.indexOf(']', at) : -1
    if (close > at + 2 && pattern[close - 1] === ':') {
      const named = CLASSES.get(pattern.slice(at + 2, close - 1).join(''))
      if (named === undefined) return undefined
      members.push((character) => named.test(character))
      at = close + 1
      continue
    }
    const from = take()
    const isRange = pattern[at] === '-' && pattern[at + 1] !== ']'
    if (isRange) at++
    const to = isRange ? take() : from
    members.push((character) => character === from || (from < character && character <= to))
  } while (pattern[at] !== ']')
  return { token: (character) => character !== '/' && members.some((has) => has(character)) !== isNegated, end: at + 1 }
}

/** Follows all ways to match at once. A regular expression could take exponential time on another device's rule. */
function matches(tokens: Token[], text: string[], start: number): boolean {
  let places = [start]
  for (const token of tokens) {
    const reached: number[] = []
    if (typeof token === 'function') {
      for (const at of places) if (at < text.length && token(text[at]!)) reached.push(at + 1)
      if (reached.length === 0) return false
    } else {
      for (let at = places[0]!, next = 0; at <= text.length; at++) {
        const isAfterSlash = text[at - 1] === '/'
        if (at === places[next]) next++
        else if (
          token === 'directories' ? !isAfterSlash : token === 'name' && (isAfterSlash || reached.at(-1) !== at - 1)
        )
          continue
        reached.push(at)
      }
    }
    places = reached
  }
  return places.at(-1) === text.length
}
