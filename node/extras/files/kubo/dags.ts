import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { json } from '../../../base/http/answer.ts'
import { jsonLines } from '../../../base/http/imitation.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { isInline, traverse, writtenLinksOf, type GetBlock } from '../../../files/content/index.ts'
import { locate } from './blocks.ts'
import * as route from './routes.ts'

/** One call remembers at most this many blocks. */
const MAX_SEEN = 1_000_000

/** The commands that walk a DAG. */
export function dagHandlers(node: NodeContext): Handler[] {
  return [
    serve(route.dagStat, async (call) =>
      json(await stat(await rootsOf(node, call), blocksOf(node, call.asker), call.signal)),
    ),
    serve(route.refs, async (call) => {
      const options = refOptions(call.params)
      return jsonLines(call, refs(await rootsOf(node, call), options, blocksOf(node, call.asker), call.signal))
    }),
  ]
}

/** Every argument is checked before the answer begins. */
async function rootsOf(node: NodeContext, call: Call<{ arg: string[] }>): Promise<CID[]> {
  const roots: CID[] = []
  for (const arg of call.params.arg) {
    const { cid, rest } = await locate(node, call, arg)
    if (rest.length > 0)
      throw new CodedError('E_PARAMETER', `${arg} ends inside a block`, { hint: `give the block itself, ${cid}` })
    roots.push(cid)
  }
  return roots
}

function blocksOf({ content }: NodeContext, asker: Asker): GetBlock {
  const get = content.fetchingFor(asker)
  return async (cid, signal) => (isInline(cid) ? cid.multihash.digest : get(cid, signal))
}

function linksIn(cid: CID, bytes: Uint8Array): { cid: CID; name: string }[] {
  // This also turns a malformed block into an error of ours.
  const links = writtenLinksOf(cid, bytes)
  if (cid.code !== dagPb.code) return links.map((link) => ({ cid: link, name: '' }))
  return dagPb.decode(bytes).Links.map(({ Hash, Name = '' }) => ({ cid: Hash, name: Name }))
}

function remember(seen: Map<string, number>, cid: CID, value: number): void {
  if (seen.set(keyOf(cid.bytes), value).size <= MAX_SEEN) return
  throw new CodedError('E_DAG_TOO_LARGE', `the content has more than ${MAX_SEEN} blocks`, { hint: 'ask for its parts' })
}

async function stat(roots: readonly CID[], get: GetBlock, signal: AbortSignal) {
  /** For each block, the last root in which it was found. */
  const seen = new Map<string, number>()
  const stats = roots.map((root) => ({ Cid: String(root), Size: 0, NumBlocks: 0 }))
  let totalSize = 0
  for (const [at, root] of roots.entries()) {
    const toVisit = (cid: CID): { cid: CID; context: boolean }[] => {
      const before = seen.get(keyOf(cid.bytes))
      remember(seen, cid, at)
      return before === at ? [] : [{ cid, context: before === undefined }]
    }
    const visit = (bytes: Uint8Array, { cid, context: isNew }: { cid: CID; context: boolean }) => ({
      output: [{ size: bytes.length, isNew }],
      children: linksIn(cid, bytes).flatMap((link) => toVisit(link.cid)),
    })
    for await (const { size, isNew } of traverse(toVisit(root)[0]!, { get, visit, signal })) {
      stats[at]!.Size += size
      stats[at]!.NumBlocks++
      if (isNew) totalSize += size
    }
  }
  const sum = stats.reduce((size, { Size }) => size + Size, 0)
  const shared = { SharedSize: sum - totalSize, Ratio: totalSize === 0 ? 1 : sum / totalSize }
  return { UniqueBlocks: seen.size, TotalSize: totalSize, ...shared, DagStats: stats }
}

interface RefOptions {
  format: string
  isUnique: boolean
  maxDepth: number
}

function refOptions(params: ParamsOf<typeof route.refs>): RefOptions {
  const [hasEdges, isRecursive, limit] = [params.edges || params.e, params.recursive || params.r, params['max-depth']]
  if (hasEdges && params.format !== '<dst>')
    throw new CodedError('E_PARAMETER', 'the options edges and format cannot be combined', { hint: 'leave one out' })
  return {
    format: hasEdges ? '<src> -> <dst>' : params.format,
    isUnique: params.unique || params.u,
    maxDepth: !isRecursive ? 1 : limit < 0 ? Infinity : limit,
  }
}

/** Lists links depth first. As in Kubo, each linked block is fetched, so the command also fills the node's cache. */
async function* refs(roots: readonly CID[], options: RefOptions, get: GetBlock, signal: AbortSignal) {
  const { format, isUnique, maxDepth } = options
  type Context = { depth: number; src?: CID; name?: string }
  /** The least depth at which each block was found. A block that is found higher up may reveal further links. */
  const seen = new Map<string, number>()
  const visit = (bytes: Uint8Array, { cid, context: { depth, src, name } }: { cid: CID; context: Context }) => {
    const before = src === undefined ? undefined : seen.get(keyOf(cid.bytes))
    if (before !== undefined && (before <= depth || maxDepth === Infinity)) return { output: [], children: [] }
    if (isUnique && src !== undefined) remember(seen, cid, depth)
    const values: Record<string, unknown> = { src, dst: cid, linkname: name }
    const ref = format.replace(/<(src|dst|linkname)>/g, (_, token: string) => String(values[token]))
    const links = depth < maxDepth ? linksIn(cid, bytes) : []
    return {
      output: src === undefined || before !== undefined ? [] : [{ Ref: ref, Err: '' }],
      children: links.map((link) => ({ cid: link.cid, context: { depth: depth + 1, src: cid, name: link.name } })),
    }
  }
  for (const cid of roots) yield* traverse<Context, object>({ cid, context: { depth: 0 } }, { get, visit, signal })
}
