import { buffer } from 'node:stream/consumers'
import * as dagCbor from '@ipld/dag-cbor'
import * as dagJson from '@ipld/dag-json'
import type { CID } from 'multiformats/cid'
import { isAccepted } from '../../../base/http/media-type.ts'
import { decodeNode, joinWithin, readFile, walkTree, writeTar, type UnixFsNode } from '../../../files/content/index.ts'
import { headerOf, HttpError, redirect, type Answer, type Blocks, type Request, type Target } from './answer.ts'
import { answerCar, selectionOf } from './car.ts'
import { dispositionOf, FORMATS, type Asked, type Format } from './formats.ts'
import { listDirectory, showDocument, type DisplayPath } from './listing.ts'
import { BYTES, SNIFFED_BYTES, typeByContent, typeByName } from './media-types.ts'
import { ranged, rangedBytes, rangeOf } from './ranges.ts'
import { locationOf, malformedRedirects, matchRedirect, MAX_REDIRECTS_BYTES, parseRedirects } from './redirects.ts'
import { NoLink, resolve } from './resolve.ts'

/** The formats in which a block of each codec can be sent as it is. The first is the default. */
const DOCUMENT_FORMATS: ReadonlyMap<number, readonly Format[]> = new Map([
  [dagJson.code, ['dag-json', 'json']],
  [dagCbor.code, ['dag-cbor', 'cbor']],
  [0x0200, ['json']],
  [0x51, ['cbor']],
])

/** A request for a path below a root that it may read. */
export interface Lookup {
  request: Request
  asked: Asked
  root: CID
  segments: readonly string[]
  shown: DisplayPath
  /** Whether the request came to the site's own origin. Only there do the rules of `_redirects` apply. */
  isSite: boolean
  blocks: Blocks
}

export async function answerContent(lookup: Lookup): Promise<Answer> {
  const { root, segments, blocks, isSite, asked } = lookup
  try {
    return await answerTarget(lookup, await resolve(root, segments, blocks))
  } catch (error) {
    const isPage = isSite && (asked.format ?? 'json') === 'json'
    const answer = error instanceof NoLink && isPage ? await applyRedirects(lookup) : undefined
    if (answer === undefined) throw error
    return answer
  }
}

async function answerTarget(lookup: Lookup, target: Target): Promise<Answer> {
  const answer = await answerFormat(lookup, target)
  return { ...answer, headers: { ...answer.headers, 'x-ipfs-roots': target.roots.join(',') } }
}

async function answerFormat(lookup: Lookup, target: Target): Promise<Answer> {
  const { request, asked, blocks } = lookup
  const { cid } = target
  if (asked.format === 'car') return answerCar(request, selectionOf(request, asked), target, blocks)
  const bytes = await blocks.get(cid, blocks.signal)
  if (asked.format === 'raw') {
    const disposition = dispositionOf(request, { name: `${cid}.bin`, isAttachment: true })
    return rangedBytes(request, bytes, { 'content-type': FORMATS.raw, etag: `"${cid}.raw"`, ...disposition })
  }
  if (target.isInsideBlock) throw new HttpError(501, 'the path ends inside a block; ask for the whole block')
  if (DOCUMENT_FORMATS.has(cid.code)) return answerDocument(lookup, cid, bytes)
  const node = decodeNode(cid, bytes)
  if (asked.format === 'tar') return answerTar(lookup, cid)
  if (asked.format?.startsWith('dag-') === true) throw otherCodec(cid)
  if (node.type === 'directory' || node.type === 'shard') return answerDirectory(lookup, cid)
  return answerFile(lookup, cid, node, request.query.get('filename') || (lookup.segments.at(-1) ?? ''))
}

function otherCodec(cid: CID): HttpError {
  return new HttpError(406, `${cid} has another codec; ask for format=raw and convert the block yourself`)
}

function answerDocument({ request, asked }: Lookup, cid: CID, bytes: Uint8Array): Answer {
  const formats = DOCUMENT_FORMATS.get(cid.code)!
  const format = asked.format ?? formats[0]!
  if (!formats.includes(format)) throw otherCodec(cid)
  const isBrowser = isAccepted(headerOf(request, 'accept'), 'text/html') && !request.query.has('download')
  if (isBrowser && asked.format === undefined && format.startsWith('dag-')) {
    const json = format === 'dag-json' ? bytes : dagJson.encode(dagCbor.decode(bytes))
    return showDocument(cid, format, Buffer.from(json).toString())
  }
  const isJson = format.endsWith('json')
  const disposition = dispositionOf(request, { name: `${cid}.${isJson ? 'json' : 'cbor'}`, isAttachment: !isJson })
  return rangedBytes(request, bytes, { 'content-type': FORMATS[format], etag: `"${cid}.${format}"`, ...disposition })
}

function answerTar({ request, blocks }: Lookup, cid: CID): Answer {
  async function* entries() {
    for await (const entry of walkTree(cid, blocks, joinWithin))
      yield { ...entry, path: entry.path === '' ? String(cid) : `${cid}/${entry.path}` }
  }
  const disposition = dispositionOf(request, { name: `${cid}.tar`, isAttachment: true })
  const headers = { 'content-type': FORMATS.tar, etag: `W/"${cid}.x-tar"`, ...disposition }
  return { status: 200, headers, body: () => writeTar(entries()) }
}

type FileNode = Exclude<UnixFsNode, { type: 'directory' | 'shard' }>

async function answerFile(
  { request, blocks }: Lookup,
  cid: CID,
  node: FileNode,
  name: string,
  etag = `"${cid}"`,
): Promise<Answer> {
  if (node.type === 'symlink')
    return { status: 200, headers: { 'content-type': 'inode/symlink', etag }, body: node.target }
  const isInBlock = node.data.length === node.size
  const sniff = async (): Promise<string> => {
    if (isInBlock) return typeByContent(Buffer.from(node.data.subarray(0, SNIFFED_BYTES)))
    // A client that asks for a later part must not have to wait for the first block.
    if ((rangeOf(request, node.size, etag)?.[0] ?? 0) > 0) return BYTES
    return typeByContent(await buffer(readFile(cid, { ...blocks, length: SNIFFED_BYTES })))
  }
  const headers = { 'content-type': typeByName(name) ?? (await sniff()), etag, ...dispositionOf(request) }
  if (isInBlock) return rangedBytes(request, node.data, headers)
  const read = (offset: number, length: number) => () => readFile(cid, { ...blocks, offset, length })
  // A leaf is read for one chunk only, even if the file contains it several times.
  return ranged(request, { size: node.size, headers, read })
}

async function answerDirectory(lookup: Lookup, cid: CID): Promise<Answer> {
  const { request, shown, blocks } = lookup
  // Without the slash, relative links would begin at the parent. Two slashes at the start would name another host.
  if (!request.path.endsWith('/')) return redirect(`${request.path.replace(/^[/\\]+/, '/')}/${request.search}`)
  const index = await findFile(cid, ['index.html'], blocks)
  if (index === undefined) return listDirectory(cid, shown, blocks)
  return answerFile(lookup, index.cid, index.node, 'index.html', `"${cid}"`)
}

async function findFile(root: CID, segments: readonly string[], blocks: Blocks) {
  try {
    const { cid } = await resolve(root, segments, blocks)
    const node = decodeNode(cid, await blocks.get(cid, blocks.signal))
    return node.type === 'file' || node.type === 'raw' ? { cid, node } : undefined
  } catch (error) {
    if (error instanceof NoLink) return undefined
    throw error
  }
}

/** @returns undefined if the site has no `_redirects` file, or no rule for the path */
async function applyRedirects(lookup: Lookup): Promise<Answer | undefined> {
  const { request, root, segments, blocks } = lookup
  const file = await findFile(root, ['_redirects'], blocks)
  if (file === undefined) return undefined
  if (file.node.size > MAX_REDIRECTS_BYTES)
    throw malformedRedirects(`redirects file size cannot exceed ${MAX_REDIRECTS_BYTES} bytes`)
  const rule = matchRedirect(parseRedirects(String(await buffer(readFile(file.cid, blocks)))), segments)
  if (rule === undefined) return undefined
  if (rule.status >= 300 && rule.status < 400) return redirect(locationOf(rule.to, request.query), rule.status)
  const names = segmentsOf(rule.to.replace(/[?#].*/, ''))
  const page = (await findFile(root, names, blocks)) ?? (await findFile(root, [...names, 'index.html'], blocks))
  if (page === undefined) return undefined
  if (rule.status === 200) return answerFile(lookup, page.cid, page.node, names.at(-1) ?? '')
  // An error page is always sent whole.
  const whole = { ...lookup, request: { ...request, headers: {} } }
  return { ...(await answerFile(whole, page.cid, page.node, names.at(-1) ?? '')), status: rule.status }
}

/** @throws {HttpError} 400 */
export function segmentsOf(path: string): string[] {
  try {
    return path.split('/').filter(Boolean).map(decodeURIComponent)
  } catch {
    throw new HttpError(400, 'the path has a malformed escape')
  }
}
