export type Ignores = (path: string, isDirectory: boolean) => boolean

interface Rule {
  /** Each part matches one name, except `**`, which matches any number of names. */
  parts: Array<'**' | Token[]>
  negated: boolean
  directoriesOnly: boolean
}

type Token = '*' | ((character: string) => boolean)

/** Reads rules in the syntax of `.gitignore`. The last rule that matches decides. Callers do not enter ignored directories. */
export function parseIgnores(text: string): Ignores {
  const rules = text
    .split('\n')
    .map((line) => line.trimEnd().replace(/^\uFEFF/, ''))
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map(parseRule)
  if (rules.length === 0) return () => false
  return (path, isDirectory) => {
    const names = path
      .normalize('NFC')
      .split('/')
      .map((name) => Array.from(name))
    const fits = (part: Rule['parts'][number], name: string[]): boolean =>
      part !== '**' && matches(part, name, '*', (token, character) => token !== '*' && token(character))
    const rule = rules.findLast(
      (rule) => (isDirectory || !rule.directoriesOnly) && matches(rule.parts, names, '**', fits),
    )
    return rule !== undefined && !rule.negated
  }
}

function parseRule(line: string): Rule {
  const negated = line.startsWith('!')
  const pattern = line
    .normalize('NFC')
    .slice(negated ? 1 : 0)
    .replace(/\/$/, '')
  const parts = pattern.split('/').filter((part) => part !== '')
  if (!pattern.includes('/')) parts.unshift('**')
  if (parts.at(-1) === '**') parts.push('*')
  return {
    parts: parts.map((part) => (part === '**' ? part : (part.match(/\\.|\[[^\]]+\]|./gsu) ?? []).map(parseToken))),
    negated,
    directoriesOnly: line.endsWith('/'),
  }
}

function parseToken(text: string): Token {
  if (text === '*') return text
  if (text === '?') return () => true
  if (text.length > 2 && text.startsWith('[')) {
    const negated = text[1] === '!' || text[1] === '^'
    const ranges = [...text.slice(negated ? 2 : 1, -1).matchAll(/(.)(?:-(.))?/gsu)]
    return (character) => ranges.some(([, from, to]) => from! <= character && character <= (to ?? from!)) !== negated
  }
  const literal = text.replace(/^\\(?=.)/, '')
  return (character) => character === literal
}

/** Matches with one point to go back to. A regular expression could take exponential time on another device's rule. */
function matches<Part, Item>(
  parts: Part[],
  items: Item[],
  star: Part,
  fits: (part: Part, item: Item) => boolean,
): boolean {
  let part = 0
  let lastStar = -1
  let afterStar = 0
  for (let item = 0; item < items.length;) {
    if (parts[part] === star) {
      lastStar = part++
      afterStar = item
    } else if (part < parts.length && fits(parts[part]!, items[item]!)) {
      part++
      item++
    } else if (lastStar < 0) return false
    else {
      part = lastStar + 1
      item = ++afterStar
    }
  }
  return parts.slice(part).every((rest) => rest === star)
}
