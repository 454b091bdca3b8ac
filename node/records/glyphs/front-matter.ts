import { isMap, isScalar, isSeq, LineCounter, parseDocument, stringify, visit, type Node } from 'yaml'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { printable } from '../../base/cli/text.ts'
import { parseRate } from '../../base/config/units.ts'
import { breathText, parseBreath } from './breath.ts'
import { controlAt, glyphDraft, KNOWN, tidied, unknownIn, type Glyph, type GlyphDraft } from './schema.ts'

/** A placeholder for media that are named in the file but have not been added yet. */
export const NO_CID = 'bafkqaaa'

const FENCE = /^---[ \t]*$/
const END = /^(---|\.\.\.)[ \t]*$/
const HINT = 'a glyph file has its fields between two `---` lines, followed by its guidance in Markdown'
const YAML_HINT = 'a field is a line such as `name: Box`; text with a colon or another special character needs quotes'
/** Text that is copied from web pages contains no-break spaces. */
const HARD_SPACE = /^([ \u00a0-]*\w+:)\u00a0/gm

/** YAML reads a `#` after a value as a comment, but the author may mean `Box #2`. */
const NO_COMMENT = /^\w+:[^"'#]*[ \t]#(?:\S|$)/

interface Parts {
  fields: string
  /** Lines before the fields. */
  above: number
  guidance: string
  /** Lines before the guidance. */
  below: number
}

interface Fields {
  values: Record<string, unknown>
  /** The line number of each field in the file. */
  lines: ReadonlyMap<string, number>
}

/**
 * Parses a glyph's file, which has the fields in YAML or JSON, followed by the guidance.
 *
 * @param file - named in errors
 * @throws {CodedError} E_GLYPH_FILE, a line for each fault: `FILE:LINE: …`
 */
export function parseGlyph(text: string, file: string): GlyphDraft {
  const parts = partsOf(text.replaceAll('\r\n', '\n').split('\n'), file)
  const { values, lines } = fieldsOf(parts, file)
  const guidance = guidanceOf(parts, file)
  if (guidance !== '' && lines.has('guidance'))
    throw invalid(`${file}:${lines.get('guidance')}: the guidance is given twice, in this field and below the fields`)
  const given = guidance === '' ? values : { ...values, guidance }
  const parsed = glyphDraft.safeParse(given)
  if (parsed.success) return parsed.data
  const faults = parsed.error.issues.map(({ path, code, message }) => {
    const name = String(path[0] ?? '')
    const below = name === 'guidance' ? parts.below : parts.above
    const line = lines.get(name === '' ? (unknownIn(given)[0] ?? '') : name) ?? below + 1
    return { line, text: complaint(name, given[name], code === 'custom' ? message : undefined) }
  })
  const inOrder = faults.toSorted((a, b) => a.line - b.line).map(({ line, text }) => `${file}:${line}: ${text}`)
  throw invalid([...new Set(inOrder)], `fields: ${[...KNOWN].join(', ')}`)
}

function guidanceOf({ guidance, below }: Parts, file: string): string {
  const text = tidied(guidance)
  const control = controlAt(text)
  if (control < 0) return text
  const line = below + guidance.slice(0, controlAt(guidance)).split('\n').length
  const code = text.charCodeAt(control).toString(16).toUpperCase().padStart(4, '0')
  throw invalid(`${file}:${line}: the guidance holds a control character (U+${code})`, 'remove it')
}

function partsOf(lines: readonly string[], file: string): Parts {
  const first = lines.findIndex((line) => line.trim() !== '')
  if (first < 0) throw invalid(`${file}: the file is empty`)
  const start = lines[first]!
  if (start.trimStart().startsWith('{')) {
    const text = lines.join('\n')
    const end = endOfJson(text)
    if (end === undefined) throw invalid(`${file}:${first + 1}: the JSON that begins here has no end`)
    return {
      fields: text.slice(0, end),
      above: 0,
      guidance: text.slice(end),
      below: text.slice(0, end).split('\n').length - 1,
    }
  }
  if (!FENCE.test(start)) throw invalid(`${file}:${first + 1}: it does not begin with a line \`---\``)
  const end = lines.findIndex((line, index) => index > first && END.test(line))
  if (end < 0) throw invalid(`${file}:${first + 1}: the fields that begin here lack the closing line \`---\``)
  return {
    fields: lines.slice(first + 1, end).join('\n'),
    above: first + 1,
    guidance: lines.slice(end + 1).join('\n'),
    below: end + 1,
  }
}

/** Returns the position after the bracket that closes the first one. */
function endOfJson(text: string): number | undefined {
  let depth = 0
  for (const { 0: token, index } of text.matchAll(/"(?:[^"\\]|\\.)*"|[{}]/gs)) {
    if (token === '{') depth += 1
    else if (token === '}' && --depth === 0) return index + 1
  }
  return undefined
}

function fieldsOf({ fields, above }: Parts, file: string): Fields {
  const counter = new LineCounter()
  const yaml = parseDocument(fields.replace(HARD_SPACE, '$1 '), { lineCounter: counter, prettyErrors: false })
  const lineAt = (offset: number): number => above + counter.linePos(offset).line
  const [fault] = yaml.errors
  if (fault !== undefined) throw invalid(`${file}:${lineAt(fault.pos[0])}: ${fault.message}`, YAML_HINT)
  const comment = fields.split('\n').findIndex((line) => NO_COMMENT.test(line))
  if (comment >= 0)
    throw invalid(
      `${file}:${above + comment + 1}: # would begin a comment`,
      'put the text in quotes; if you mean a comment, put a space after the #',
    )
  if (!isMap<Node, Node | null>(yaml.contents)) throw invalid(`${file}:${above + 1}: there are no fields`)
  visit(yaml, {
    Alias(_key, { range, source }) {
      throw invalid(
        `${file}:${lineAt(range?.[0] ?? 0)}: the YAML alias *${source} is not supported; write out its value`,
        YAML_HINT,
      )
    },
  })
  const lines = new Map<string, number>()
  const values: [string, unknown][] = []
  for (const { key, value } of yaml.contents.items) {
    const written = textOf(key) ?? ''
    const name = KNOWN.has(written.toLowerCase()) ? written.toLowerCase() : written
    const line = lineAt(key.range?.[0] ?? 0)
    if (lines.has(name)) throw invalid(`${file}:${line}: ${name} appears twice`)
    if (value === null || (KNOWN.has(name) && isEmpty(value))) continue
    lines.set(name, line)
    const read = KNOWN.has(name) ? (READERS[name]?.(value) ?? textOf(value)) : undefined
    values.push([name, read ?? value.toJS(yaml)])
  }
  return { values: Object.fromEntries(values), lines }
}

/** An empty field counts as absent, as in a form. `~` is not empty, because it may be a symbol. */
function isEmpty(value: Node): boolean {
  return isScalar(value) && value.type === 'PLAIN' && /^(null)?$/i.test(value.source ?? '')
}

/**
 * Readers for the fields that are not plain text. An unreadable value is left as it is, so that the schema refuses it.
 */
const READERS: Readonly<Record<string, (value: Node) => unknown>> = {
  frequency: (value) => numberOf(value) ?? parseRate(textOf(value) ?? ''),
  coherence: numberOf,
  version: numberOf,
  schema: numberOf,
  guidance: (value) => tidied(textOf(value) ?? ''),
  breath: (value) =>
    parseBreath(isSeq(value) ? value.items.map((item) => textOf(item)).join('-') : (textOf(value) ?? '')),
  languages: (value) => listOf(value).map((item) => (typeof item === 'string' ? item : textOf(item))),
  media: (value) =>
    listOf(value).map((item) => {
      const name = typeof item === 'string' ? item : textOf(item)
      return name === undefined ? mediaOf(item as Node) : { name: name.replace(/^\.\//, ''), cid: NO_CID }
    }),
}

function mediaOf(item: Node): unknown {
  return isMap(item) ? { cid: NO_CID, ...(item.toJSON() as object) } : undefined
}

/** `a, b` is a list too. */
function listOf(value: Node): (string | Node)[] {
  if (isSeq<Node>(value)) return value.items
  return (textOf(value) ?? '').split(',').map((part) => part.trim())
}

function numberOf(value: Node): number | undefined {
  const text = textOf(value)?.trim() ?? ''
  return text !== '' && Number.isFinite(Number(text)) ? Number(text) : undefined
}

const QUOTES = /^[“„”«](.*)[”“»]$|^[‘‚](.*)[’‘]$/s

/** Returns the text as typed, because 478, `no` and 2026-01-01 are valid names. Typographic quotes count as quotes. */
function textOf(value: unknown): string | undefined {
  if (!isScalar(value)) return undefined
  const text = value.source ?? String(value.value)
  const [, double, single] = value.type === 'PLAIN' ? (QUOTES.exec(text) ?? []) : []
  return double ?? single ?? text
}

function complaint(name: string, value: unknown, message: string | undefined): string {
  if (name === '') return `a glyph ${message}`
  if (value === undefined) return name === 'guidance' ? 'there is no guidance below the fields' : `${name} is missing`
  if (message !== undefined) return `${name} ${message}`
  const allowed = (glyphDraft.shape as Record<string, { description?: string }>)[name]?.description
  return `${name} cannot be ${JSON.stringify(value)?.slice(0, 60)}; allowed: ${allowed}`
}

/** Writes a glyph as a file that `parseGlyph` reads back exactly. */
export function formatGlyph({ guidance, schema, version, previous, author, signature, ...fields }: Glyph): string {
  const rhythm = fields.breath && { breath: breathText(fields.breath) }
  const signed = { version, ...(previous !== undefined && { previous }), author, signature }
  const front = { schema, ...fields, ...rhythm, ...signed }
  const yaml = stringify(front, { defaultStringType: 'QUOTE_DOUBLE', defaultKeyType: 'PLAIN', lineWidth: 0 })
  return `---\n${yaml}---\n\n${guidance}\n`
}

/** Builds an error with one line per fault. Line breaks from the file cannot get into it. */
function invalid(faults: string | readonly string[], hint = HINT): CodedError {
  return new CodedError('E_GLYPH_FILE', [faults].flat().map(printable).join('\n'), { hint })
}
