/** Reduces HTML and Markdown to the text that a reader sees. The time is linear in the input, however broken that is. */
import { Tokenizer, type TokenizerCallbacks } from 'htmlparser2'

const PIECE_CHARS = 16_384
const INLINE = new Set(
  'a abbr b bdi cite code del em font i ins kbd mark q s small span strong sub sup u wbr'.split(' '),
)
const HIDDEN = new Set(['script', 'style', 'template'])

const ignore = (): void => {}
const UNUSED = {
  onattribend: ignore,
  oncdata: ignore,
  oncomment: ignore,
  ondeclaration: ignore,
  onend: ignore,
  onprocessinginstruction: ignore,
}

export function isHtml(name: string, text: string): boolean {
  return (
    /\.(x?html?|svg)$/i.test(name) ||
    // oxlint-disable-next-line kairos/no-english-match -- this is HTML
    /^\s*(<\?xml[^>]*>\s*)?<(!doctype html|html|head|body)\b/i.test(text.slice(0, 512))
  )
}

export const isMarkdown = (name: string): boolean => /\.(md|markdown|mdx)$/i.test(name)

function indexAfter(text: string, pattern: RegExp, from: number): number {
  pattern.lastIndex = from
  return pattern.test(text) ? pattern.lastIndex : text.length
}

/** Uses the library's tokenizer alone, because its parser keeps a stack of the elements that are never closed. */
export function* textOfHtml(html: string): Generator<string> {
  let [piece, tag, hiddenBy, isAlt] = ['', '', '', false]
  const add = (text: string): void => void (hiddenBy === '' && (piece += text))
  const passTag = (start: number, end: number): void => {
    tag = html.slice(start, end).toLowerCase()
    if (!INLINE.has(tag)) add(' ')
  }
  const callbacks: TokenizerCallbacks = {
    ...UNUSED,
    ontext: (start, end) => add(html.slice(start, end)),
    ontextentity: (code) => add(String.fromCodePoint(code)),
    onopentagname: passTag,
    onattribname: (start, end) => void (isAlt = tag === 'img' && html.slice(start, end).toLowerCase() === 'alt'),
    onattribdata: (start, end) => add(isAlt ? html.slice(start, end) : ''),
    onattribentity: (code) => add(isAlt ? String.fromCodePoint(code) : ''),
    onselfclosingtag: () => add(tag === 'img' ? ' ' : ''),
    onopentagend() {
      if (tag === 'img') add(' ')
      if (HIDDEN.has(tag)) hiddenBy ||= tag
    },
    onclosetag(start, end) {
      passTag(start, end)
      if (tag === hiddenBy) hiddenBy = ''
    },
  }
  const tokenizer = new Tokenizer({ recognizeSelfClosing: true }, callbacks)
  for (let at = 0; at < html.length; at += PIECE_CHARS) {
    tokenizer.write(html.slice(at, at + PIECE_CHARS))
    if (at + PIECE_CHARS >= html.length) tokenizer.end()
    yield piece
    piece = ''
  }
}

const unescaped = (text: string): string => text.replace(/(?:&#?\w{1,32};)+/g, (some) => [...textOfHtml(some)].join(''))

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
