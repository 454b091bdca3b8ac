/** Reduces HTML and Markdown to the text that a reader sees. The time is linear in the input, however broken that is. */

const PIECE_CHARS = 16_384
const INLINE = new Set(
  'a abbr b bdi cite code del em font i ins kbd mark q s small span strong sub sup u wbr'.split(' '),
)
const HIDDEN = new Set(['script', 'style', 'template'])
const ACCENTS: Readonly<Record<string, string>> = {
  grave: '\u0300',
  acute: '\u0301',
  circ: '\u0302',
  tilde: '\u0303',
  uml: '\u0308',
  ring: '\u030a',
  caron: '\u030c',
  cedil: '\u0327',
}
const ENTITIES = new Map(
  (
    'amp& lt< gt> quot" apos\' szligß aeligæ AEligÆ oeligœ OEligŒ oslashø OslashØ ethð thornþ shy\u00ad ndash– mdash— hellip… ' +
    'lsquo‘ rsquo’ ldquo“ rdquo” bdquo„ laquo« raquo» copy© reg® euro€ pound£ deg° sect§ times× middot·'
  )
    .split(' ')
    .map((entry) => [entry.slice(0, -1), entry.at(-1)!]),
)

function entityOf(name: string): string {
  if (name.startsWith('#')) {
    const code = Number(name.replace(/^#x/i, '0x').replace('#', ''))
    return code > 0 && code <= 0x10ffff ? String.fromCodePoint(code).toWellFormed() : ' '
  }
  const accent = Object.hasOwn(ACCENTS, name.slice(1)) ? ACCENTS[name.slice(1)] : undefined
  return ENTITIES.get(name) ?? (accent === undefined ? ' ' : (name[0]! + accent).normalize())
}

const unescaped = (text: string): string => text.replace(/&(#?\w{1,10});/g, (_, name: string) => entityOf(name))

export function isHtml(name: string, text: string): boolean {
  return (
    /\.(x?html?|svg)$/i.test(name) ||
    /^\s*(<\?xml[^>]*>\s*)?<(!doctype html|html|head|body)\b/i.test(text.slice(0, 512))
  )
}

export const isMarkdown = (name: string): boolean => /\.(md|markdown|mdx)$/i.test(name)

function indexAfter(text: string, pattern: RegExp, from: number): number {
  pattern.lastIndex = from
  return pattern.test(text) ? pattern.lastIndex : text.length
}

/** A `>` within a quoted value does not end the tag. */
function endOfTag(html: string, from: number): number {
  for (let at = from; ;) {
    at = indexAfter(html, />|=\s?["']/g, at)
    if (at >= html.length || html[at - 1] === '>') return at
    at = html.indexOf(html[at - 1]!, at) + 1 || html.length
  }
}

export function* textOfHtml(html: string): Generator<string> {
  const opening = /<(?:!--|[!?]|(\/?)([a-z][a-z\d-]{0,63}))/gi
  let piece = ''
  for (let at = 0, yieldedAt = 0; at < html.length;) {
    opening.lastIndex = at
    const tag = opening.exec(html)
    piece += unescaped(html.slice(at, tag?.index))
    if (tag === null) break
    const name = tag[2]?.toLowerCase() ?? ''
    at = tag[0] === '<!--' ? indexAfter(html, /-->/g, tag.index + 2) : endOfTag(html, opening.lastIndex)
    if (name === 'img') piece += ` ${unescaped(/\salt=(["'])(.*?)\1/is.exec(html.slice(tag.index, at))?.[2] ?? '')}`
    if (HIDDEN.has(name) && tag[1] === '' && html[at - 2] !== '/')
      at = endOfTag(html, indexAfter(html, new RegExp(`</${name}`, 'gi'), at))
    if (name !== '' && !INLINE.has(name)) piece += ' '
    if (at - yieldedAt < PIECE_CHARS) continue
    yield piece
    ;[piece, yieldedAt] = ['', at]
  }
  yield piece
}

const MARKDOWN_TAG =
  /<\/?(?:a|b|br|details|div|em|h\d|i|img|kbd|p|span|strong|sub|summary|sup|t[dhr]|table)\b[^<>]{0,500}>/gi

export function* textOfMarkdown(markdown: string): Generator<string> {
  for (let at = 0; at < markdown.length;) {
    const end = Math.min(indexAfter(markdown, /\n/g, at + PIECE_CHARS), at + 2 * PIECE_CHARS)
    const piece = markdown
      .slice(at, end)
      .replace(/^ {0,3}(?:```.*|~~~.*|#{1,6} |>+|[-*+] |[-=|: ]{3,}$)/gm, '')
      .replace(/!?\[([^[\]]{0,500})\]\([^()]{0,2000}\)/g, '$1')
      .replace(MARKDOWN_TAG, ' ')
      .replace(/\*\*|~~|`/g, '')
    yield unescaped(piece)
    at = end
  }
}
