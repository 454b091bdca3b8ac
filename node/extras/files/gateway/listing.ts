import type { CID } from 'multiformats/cid'
import { decodeNode, traverse } from '../../../files/content/index.ts'
import { pathOf, type Answer, type Blocks } from './answer.ts'
import type { Place } from './hosts.ts'
import { HTML } from './media-types.ts'

const MAX_ENTRIES = 10_000
/** The parts of a sharded directory may hold no entries at all, so they are limited too. */
const MAX_PARTS = 20_000
const MAX_BASE_CHARS = 256
const STYLE =
  ':root{color-scheme:light dark}body{font:16px/1.6 system-ui;margin:2rem auto;max-width:64rem;padding:0 1rem}' +
  'h1{font-size:1.1rem}h1,td,pre{overflow-wrap:anywhere}td{padding-right:2rem}pre{white-space:pre-wrap}'

/** The path of a request as people read it. */
export interface DisplayPath {
  namespace: string
  id: string
  segments: readonly string[]
  place: Place
}

function escaped(text: string): string {
  return text.toWellFormed().replace(/[&<>"']/g, (one) => `&#${one.charCodeAt(0)};`)
}

function page(etag: string, title: string, content: string): Answer {
  const head = `<meta charset="utf-8"><meta name="viewport" content="width=device-width"><style>${STYLE}</style>`
  const body = `<!DOCTYPE html>\n<html lang="en">${head}<title>${escaped(title)}</title>\n${content}</html>\n`
  return { status: 200, headers: { 'content-type': HTML, etag }, body, isGenerated: true }
}

function anchor(href: string, text: string): string {
  return `<a href="${escaped(href)}">${escaped(text)}</a>`
}

/** The links have the same form as Kubo's, because the conformance suite and other programs read them. */
function listingOf(
  entries: readonly { name: string; cid: CID }[],
  { namespace, id, segments, place: { site, host, base: pathHost } }: DisplayPath,
): string {
  const root = `/${namespace}/${id}`
  // A domain with a DNSLink has no host beside it that serves `/ipfs/CID`.
  const isDomain = site !== undefined && pathHost === undefined
  const origin = site === undefined ? '' : `//${pathHost ?? host}`
  const here = `${site === undefined ? root : ''}${pathOf(segments)}`
  // Every row repeats this, so a long path would multiply the size of the page.
  const base = here.length > MAX_BASE_CHARS ? '.' : here
  const steps = [id, ...segments].map((name, at) => {
    const path = pathOf(segments.slice(0, at))
    return anchor(origin + (isDomain ? path || '/' : root + path), name)
  })
  const rows = entries.map(({ name, cid }) => {
    const byCid = isDomain
      ? `ipfs://${cid}`
      : `${origin}/ipfs/${cid}?filename=${encodeURIComponent(encodeURI(name.toWellFormed()))}`
    const hash = `<a class="ipfs-hash" translate="no" href="${escaped(byCid)}"><code>${cid}</code></a>`
    return `<tr><td>${anchor(base + pathOf([name]), name)}<td>${hash}\n`
  })
  const parent = segments.length > 0 ? `<tr><td>${anchor(`${here}/..`, '..')}<td>\n` : ''
  return `<h1>Index of /${namespace}/${steps.join('/')}</h1>\n<table>${parent}${rows.join('')}</table>`
}

/** Lists a directory from its own blocks alone, so that the listing says nothing about which entries the node holds. */
export async function listDirectory(directory: CID, shown: DisplayPath, from: Blocks): Promise<Answer> {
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
  const listed = entries.slice(0, MAX_ENTRIES).sort((one, other) => (one.name < other.name ? -1 : 1))
  const more = isCut ? `<p>The directory has further entries. A listing shows at most ${MAX_ENTRIES}.</p>` : ''
  const title = ['', shown.namespace, shown.id, ...shown.segments].join('/')
  return page(`"DirIndex-1_CID-${directory}"`, title, listingOf(listed, shown) + more)
}

/** Shows a DAG-JSON or DAG-CBOR document to a browser. */
export function showDocument(cid: CID, format: string, json: string): Answer {
  const download = `<p><a href="?format=${format}&amp;download=true">Download as ${format}</a></p>`
  return page(`"DagIndex-1_CID-${cid}"`, String(cid), `<h1>${cid}</h1>${download}<pre>${escaped(json)}</pre>`)
}
