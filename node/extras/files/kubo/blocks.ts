import * as dagCbor from '@ipld/dag-cbor'
import * as dagJson from '@ipld/dag-json'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import * as jsonCodec from 'multiformats/codecs/json'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { isNamed, parsePath } from '../../../../protocols/shared/content-path.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { readAtMost } from '../../../../protocols/shared/read-bytes.ts'
import { MAX_BLOCK_BYTES, readMultipart, resolvePath } from '../../../files/content/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { json } from '../../../base/http/answer.ts'
import { cutOnError, jsonLines } from '../../../base/http/imitation.ts'
import type { Reply } from '../../../base/http/reply.ts'
import { ALL_RESOURCES, demand } from '../../../base/http/rights.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { ipfs } from '../ipfs/index.ts'
import { names } from '../../../files/names/index.ts'
import { addPin } from '../../../files/pins/index.ts'
import * as route from './routes.ts'

interface Codec {
  name: string
  code: number
  encode(value: never): Uint8Array
  decode(bytes: Uint8Array): unknown
}
const CODECS: readonly Codec[] = [raw, dagPb, dagCbor, dagJson, jsonCodec]
/** The values of the old option `format` that are not names of codecs. */
const FORMATS = new Map([
  ['v0', 'dag-pb'],
  ['protobuf', 'dag-pb'],
  ['cbor', 'dag-cbor'],
])

/** Rights name content without Kubo's prefix. */
export function plainPath(arg: string): string {
  return arg.replace(/^\/ip(fs|ld)\//, '')
}

/** The commands for single blocks and IPLD nodes, for which the node has no routes of its own. */
export function blockHandlers(node: NodeContext): Handler[] {
  const read = async (call: Call<{ arg: string[] }>) => {
    const { cid, rest } = await locate(node, call, call.params.arg[0]!)
    return { cid, rest, bytes: await node.content.fetchingFor(call.asker)(cid, call.signal) }
  }
  return [
    serve(route.resolve, async (call) => {
      const { cid, rest } = await locate(node, call, call.params.arg[0]!)
      return json({ Path: ['/ipfs', cid, ...rest].join('/') })
    }),
    serve(route.dagResolve, async (call) => {
      const { cid, rest } = await locate(node, call, call.params.arg[0]!)
      return json({ Cid: { '/': String(cid) }, RemPath: rest.join('/') })
    }),
    serve(route.blockStat, async (call) => {
      const { cid, bytes } = await read(call)
      return json({ Key: String(cid), Size: bytes.length })
    }),
    serve(route.blockGet, async (call) => sendBytes(call, (await read(call)).bytes)),
    serve(route.dagGet, async (call) => {
      const to = codecNamed(call.params['output-codec'])
      const value = valueIn(await read(call))
      return sendBytes(
        call,
        orMalformed(() => to.encode(value as never)),
      )
    }),
    serve(route.blockPut, async (call) => {
      const { format, 'cid-codec': name } = call.params
      const { code } = codecNamed(format ? (FORMATS.get(format) ?? format) : name)
      const stored = await putBlocks(node, call, format === 'v0' ? 0 : 1, code, (bytes) => bytes)
      return jsonLines(
        call,
        stored.map(({ cid, size }) => ({ Key: cid, Size: size })),
      )
    }),
    serve(route.dagPut, async (call) => {
      const [from, to] = [codecNamed(call.params['input-codec']), codecNamed(call.params['store-codec'])]
      const stored = await putBlocks(node, call, 1, to.code, (bytes) =>
        orMalformed(() => to.encode(from.decode(bytes) as never)),
      )
      return jsonLines(
        call,
        stored.map(({ cid }) => ({ Cid: { '/': cid } })),
      )
    }),
  ]
}

function sendBytes(call: Call<unknown>, bytes: Uint8Array): Promise<Reply> {
  async function* chunks(): AsyncIterable<Uint8Array> {
    yield bytes
  }
  return cutOnError(call, chunks(), 'text/plain', { 'x-stream-output': '1' })
}

/** @param block.rest - a path that `locate` has found within the block */
function valueIn({ cid, rest, bytes }: { cid: CID; rest: string[]; bytes: Uint8Array }): unknown {
  const codec = CODECS.find(({ code }) => code === cid.code)
  if (codec === undefined)
    throw new CodedError('E_CODEC_UNSUPPORTED', `Kairos cannot decode the codec of ${cid}`, {
      hint: 'use `ipfs block get`',
    })
  return rest.reduce(
    (parent, name) => Reflect.get(parent as object, name),
    orMalformed(() => codec.decode(bytes)),
  )
}

function codecNamed(name: string): Codec {
  const codec = CODECS.find((one) => one.name === name)
  if (codec !== undefined) return codec
  throw new CodedError('E_PARAMETER', `the codec must be one of ${CODECS.map((one) => one.name).join(', ')}`)
}

function orMalformed<T>(convert: () => T): T {
  try {
    return convert()
  } catch (cause) {
    throw new CodedError('E_CONTENT_MALFORMED', `the data is not valid for its codec: ${messageOf(cause)}`, { cause })
  }
}

async function putBlocks(
  node: NodeContext,
  call: Call<{ pin: boolean }>,
  version: 0 | 1,
  code: number,
  convert: (bytes: Uint8Array) => Uint8Array,
) {
  const { content, api } = node
  const { params, caller, signal, asker } = call
  if (params.pin) demand(caller, 'pin.write', ALL_RESOURCES)
  const stored: { cid: string; size: number }[] = []
  // The blocks of one upload are judged like those of an archive.
  const watch = (await node.load(ipfs)).watchArchive()
  const lease = content.local.hold()
  try {
    for await (const part of readMultipart(call.upload(), call.header('content-type'))) {
      if (part.content === undefined) continue
      const bytes = convert(await readAtMost(part.content, MAX_BLOCK_BYTES, 'a block'))
      const cid = CID.create(version, code, await sha256.digest(bytes))
      await watch.beforeStore(cid, bytes)
      await content.put(cid, bytes, lease)
      await content.guardOf(asker)?.noteSent(cid, signal, { isAlone: true })
      if (params.pin) await api.call(addPin, { path: String(cid) }, { caller, signal })
      stored.push({ cid: String(cid), size: bytes.length })
    }
  } finally {
    lease.release()
    await watch.end()
  }
  if (stored.length === 0) throw new CodedError('E_PARAMETER', 'the upload contains no block')
  call.answered(stored.at(-1))
  return stored
}

/** Follows a path through directories and IPLD nodes. `rest` is the part of the path that lies inside the last block. */
export async function locate(
  node: NodeContext,
  { caller, signal, asker }: Call<unknown>,
  arg: string,
): Promise<{ cid: CID; rest: string[] }> {
  const path = plainPath(arg)
  demand(caller, 'content.read', path)
  const { root, segments } = parsePath(isNamed(path) ? await node.use(names).resolvePath(path, asker) : path)
  const get = node.content.fetchingFor(asker)
  let [cid, rest]: [CID, string[]] = [root, []]
  let value: unknown
  for (const name of segments) {
    const codec = [dagCbor, dagJson].find(({ code }) => code === cid.code)
    if (codec === undefined) {
      cid = await resolvePath({ root: cid, segments: [name] }, { get, signal })
      continue
    }
    if (rest.length === 0) {
      const bytes = await get(cid, signal)
      value = orMalformed(() => codec.decode(bytes))
    }
    if (typeof value !== 'object' || value === null || !Object.prototype.propertyIsEnumerable.call(value, name))
      throw new CodedError('E_PATH_NOT_FOUND', `there is no ${JSON.stringify(name)} in ${[cid, ...rest].join('/')}`)
    value = (value as Record<string, unknown>)[name]
    const link = CID.asCID(value)
    ;[cid, rest] = link === null ? [cid, [...rest, name]] : [link, []]
  }
  return { cid, rest }
}
