import MarkdownIt, { type Token } from 'markdown-it'

const markdown = new MarkdownIt('commonmark', { html: false })
const PLAIN = new Set(['p', 'em', 'strong', 'code', 'pre', 'ul', 'ol', 'li', 'blockquote', 'hr', 'br'])

/**
 * Renders untrusted Markdown as plain elements. HTML stays text, images become their alt text, and links lead to
 * `https:`.
 */
export function guidanceOf(text: string): HTMLElement {
  const root = document.createElement('div')
  root.className = 'guidance'
  let at: HTMLElement = root
  for (const token of markdown.parse(text, {}).flatMap((block) => block.children ?? [block])) {
    if (token.nesting < 0) at = at.parentElement!
    else if (token.type === 'text') at.append(token.content)
    else if (token.type === 'softbreak') at.append('\n')
    else {
      const element = elementOf(token)
      element.append(token.content)
      at.append(element)
      if (token.nesting > 0) at = element
    }
  }
  return root
}

function elementOf(token: Token): HTMLElement {
  const { type, tag, hidden } = token
  const href = String(token.attrGet('href') ?? '')
  if (tag === 'a' && /^https:/i.test(href))
    return Object.assign(document.createElement('a'), { href, target: '_blank', rel: 'noopener noreferrer' })
  if (type === 'fence' || type === 'code_block') return document.createElement('pre')
  // The page has its own headings above.
  if (/^h\d$/.test(tag)) return document.createElement('h3')
  // Paragraphs of a list without blank lines are hidden.
  return document.createElement(PLAIN.has(tag) && !hidden ? tag : 'span')
}
