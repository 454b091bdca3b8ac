import { hash } from 'node:crypto'
import * as dagCbor from '@ipld/dag-cbor'
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { encode as varint } from 'uint8-varint'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { decodeNode, isInline, traverse, writtenLinksOf, type UnixFsNode } from '../../../files/content/index.ts'
import { HttpError, type Answer, type Blocks, type Request, type Target } from './answer.ts'
import { dispositionOf, FORMATS, type Asked } from './formats.ts'

/** A small DAG whose blocks share their children can have far more paths than blocks. */
const MAX_VISITS = 4_000_000

/** Which blocks below the end of the path an archive holds (https://specs.ipfs.tech/http-gateways/trustless-gateway/). */
interface Selection {
  scope: string
  /** The first and the last byte of a file. Negative numbers count from its end. */
  bytes: [from: number, to: number] | undefined
  hasDuplicates: boolean
}

interface Block {
  cid: CID
  bytes: Uint8Array
}

/** @throws {HttpError} 400 */
export function selectionOf({ query }: Request, { params }: Asked): Selection {
  const oneOf = (name: string, given: string | undefined, allowed: readonly string[]): string => {
    if (given === undefined || allowed.includes(given)) return given ?? allowed[0]!
    throw new HttpError(400, `${name} must be one of ${allowed.join(', ')}`)
  }
  const option = (name: string, ...allowed: string[]) => oneOf(name, query.get(`car-${name}`) ?? params[name], allowed)
  option('version', '1')
  option('order', 'dfs', 'unk')
  const range = query.get('entity-bytes')
  const scope = query.get('dag-scope') ?? (range === null ? 'all' : 'entity')
  return {
    scope: oneOf('dag-scope', scope, ['all', 'entity', 'block']),
    bytes: range === null ? undefined : byteRangeOf(range),
    hasDuplicates: option('dups', 'n', 'y') === 'y',
  }
}

function byteRangeOf(text: string): [number, number] {
  const [, first, last] = /^(-?\d{1,16}):(-?\d{1,16}|\*)$/.exec(text) ?? []
  const [from, to] = [Number(first), last === '*' ? Infinity : Number(last)]
  if (first === undefined || (from > to && from < 0 === to < 0))
    throw new HttpError(400, 'entity-bytes is FROM:TO, where TO may be * and negative numbers count from the end')
  return [from, to]
}

export async function answerCar(request: Request, selection: Selection, target: Target, from: Blocks): Promise<Answer> {
  // A missing root must give an error status, which is impossible once the archive has begun.
  const top = await from.get(target.cid, from.signal)
  const variant = hash('sha256', JSON.stringify([selection, target.roots.map(String)])).slice(0, 16)
  const headers = {
    'content-type': `${FORMATS.car}; version=1; order=dfs; dups=${selection.hasDuplicates ? 'y' : 'n'}`,
    etag: `W/"${target.roots[0]}.car.${variant}"`,
    'accept-ranges': 'none',
    ...dispositionOf(request, { name: `${target.cid}.car`, isAttachment: true }),
  }
  async function* body(): AsyncGenerator<Uint8Array> {
    const header = dagCbor.encode({ version: 1, roots: [target.cid] })
    yield Buffer.concat([varint(header.length), header])
    const sent = new Set<string>()
    for (const blocks of [target.proof, select({ cid: target.cid, bytes: top }, selection, from)])
      for await (const { cid, bytes } of blocks) {
        if (isInline(cid) || sent.has(keyOf(cid.bytes))) continue
        if (!selection.hasDuplicates) sent.add(keyOf(cid.bytes))
        yield Buffer.concat([varint(cid.bytes.length + bytes.length), cid.bytes])
        yield bytes
      }
  }
  return { status: 200, headers, body }
}

/** Yields the selected blocks depth first. The context of a block of a file is the offset at which it begins. */
function select(top: Block, selection: Selection, from: Blocks): AsyncIterable<Block> | Block[] {
  const node = selection.scope === 'entity' ? unixFsOf(top) : undefined
  const walk = (childrenOf: (block: Block, start: number) => { cid: CID; context: number }[], isByOffset = false) => {
    // Without this, a small DAG whose blocks share their children would take exponential time.
    const visited = new Set<string>()
    let visits = 0
    const visit = (bytes: Uint8Array, { cid, context }: { cid: CID; context: number }) => {
      if (++visits > MAX_VISITS) throw new HttpError(400, `the archive follows more than ${MAX_VISITS} links`)
      const key = `${keyOf(cid.bytes)}${isByOffset ? context : ''}`
      if (visited.has(key)) return { output: [], children: [] }
      if (!selection.hasDuplicates) visited.add(key)
      return { output: [{ cid, bytes }], children: childrenOf({ cid, bytes }, context) }
    }
    return traverse({ cid: top.cid, context: 0 }, { ...from, visit })
  }
  const all = (block: Block) => linksIn(block).map((cid) => ({ cid, context: 0 }))
  if (selection.scope === 'all') return walk(all)
  if (node?.type === 'shard') return walk(shardParts)
  if (node?.type !== 'file') return [top]
  if (selection.bytes === undefined) return walk(all)
  const [first = 0, last = 0] = selection.bytes.map((at) => (at < 0 ? node.size + at : at))
  return walk((block, start) => fileParts(block, start, first, last), true)
}

/** A file may link to the same block twice, and an archive with duplicates must then repeat it. */
function linksIn({ cid, bytes }: Block): CID[] {
  return cid.code === dagPb.code ? dagPb.decode(bytes).Links.map(({ Hash }) => Hash) : writtenLinksOf(cid, bytes)
}

function unixFsOf({ cid, bytes }: Block): UnixFsNode | undefined {
  try {
    return decodeNode(cid, bytes)
  } catch {
    // Any other kind of block is an entity by itself.
    return undefined
  }
}

function shardParts({ cid, bytes }: Block) {
  const node = decodeNode(cid, bytes)
  if (node.type !== 'shard') return []
  return node.links.filter(({ name }) => name.length === node.prefixLength).map((link) => ({ ...link, context: 0 }))
}

function fileParts({ cid, bytes }: Block, offset: number, first: number, last: number) {
  const node = decodeNode(cid, bytes)
  if (node.type !== 'file') return []
  let end = offset + node.data.length
  return node.links.flatMap((link) => {
    const start = end
    end += link.size
    return start <= last && end > first ? [{ cid: link.cid, context: start }] : []
  })
}
