import type { CID } from 'multiformats/cid'
import { decodeNode, traverse } from '../content/index.ts'
import type { Answer, Blocks } from './answer.ts'
import { HTML } from './media-types.ts'

const MAX_ENTRIES = 10_000
/** The parts of a sharded directory may hold no entries at all, so they are limited too. */
const MAX_PARTS = 20_000
const STYLE =
  ':root{color-scheme:light dark}body{font:16px/1.6 system-ui;margin:2rem auto;max-width:64rem;padding:0 1rem}' +
  'h1{font-size:1.1rem}h1,td,pre{overflow-wrap:anywhere}td{padding-right:2rem}pre{white-space:pre-wrap}'

function escaped(text: string): string {
  return text.toWellFormed().replace(/[&<>"']/g, (one) => `&#${one.charCodeAt(0)};`)
}

function page(etag: string, title: string, content: string): Answer {
  const head = `<meta charset="utf-8"><meta name="viewport" content="width=device-width"><style>${STYLE}</style>`
  const body = `<!DOCTYPE html>\n<html lang="en">${head}<title>${escaped(title)}</title>\n${content}</html>\n`
  return { status: 200, headers: { 'content-type': HTML, etag }, body }
}

/** Lists a directory from its own blocks alone, so that the listing says nothing about which entries the node holds. */
export async function listDirectory(directory: CID, title: string, hasParent: boolean, from: Blocks): Promise<Answer> {
  let parts = 0
  const visit = (bytes: Uint8Array, { cid }: { cid: CID }) => {
    const node = decodeNode(cid, bytes)
    const links = node.type === 'directory' || node.type === 'shard' ? node.links : []
    const prefixLength = node.type === 'shard' ? node.prefixLength : 0
    const isPart = ({ name }: { name: string }): boolean => prefixLength > 0 && name.length === prefixLength
    return {
      output: links.filter((link) => !isPart(link)).map((link) => ({ ...link, name: link.name.slice(prefixLength) })),
      children: ++parts > MAX_PARTS ? [] : links.filter(isPart).map((link) => ({ cid: link.cid, context: undefined })),
    }
  }
  const entries: { name: string; cid: CID }[] = []
  for await (const entry of traverse({ cid: directory, context: undefined }, { ...from, visit }))
    if (entries.push(entry) > MAX_ENTRIES) break
  const isCut = entries.length > MAX_ENTRIES || parts > MAX_PARTS
  const rows = entries
    .slice(0, MAX_ENTRIES)
    .sort((one, other) => (one.name < other.name ? -1 : 1))
    .map(({ name, cid }) => {
      const href = `./${escaped(encodeURIComponent(name.toWellFormed()))}`
      return `<tr><td><a href="${href}">${escaped(name)}</a><td><code>${cid}</code>\n`
    })
  const parent = hasParent ? '<tr><td><a href="..">..</a><td>\n' : ''
  const more = isCut ? `<p>The directory has further entries. A listing shows at most ${MAX_ENTRIES}.</p>` : ''
  const content = `<h1>Index of ${escaped(title)}</h1>\n<table>${parent}${rows.join('')}</table>${more}`
  return page(`"DirIndex-1_CID-${directory}"`, title, content)
}

/** Shows a DAG-JSON or DAG-CBOR document to a browser. */
export function showDocument(cid: CID, format: string, json: string): Answer {
  const download = `<p><a href="?format=${format}&amp;download=true">Download as ${format}</a></p>`
  return page(`"DagIndex-1_CID-${cid}"`, String(cid), `<h1>${cid}</h1>${download}<pre>${escaped(json)}</pre>`)
}
