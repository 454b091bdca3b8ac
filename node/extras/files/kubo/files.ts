import { CodedError } from '../../../../protocols/shared/errors.ts'
import { decodeNode, getContent, listDirectory, readContent, readTar, writeTar } from '../../../files/content/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { json } from '../../../base/http/answer.ts'
import { cutOnError, jsonLines } from '../../../base/http/imitation.ts'
import type { Reply } from '../../../base/http/reply.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { locate, plainPath } from './blocks.ts'
import * as route from './routes.ts'
import { addArchives, addFiles } from './uploads.ts'

const STREAM = { 'x-stream-output': '1' }
/** The numbers of UnixFS. */
const TYPES = { directory: 1, file: 2, symlink: 4 }
const MAX_UNSTREAMED_LINKS = 200_000

export function fileHandlers(node: NodeContext): Handler[] {
  const archive = async (call: Call<{ arg: string[] }>, car: boolean): Promise<Reply> => {
    const { caller, signal, params, isForSending } = call
    const { type, chunks } = await node.api.call(
      getContent,
      { path: plainPath(params.arg[0]!), car },
      { caller, signal, isForSending },
    )
    return cutOnError(
      call,
      car ? chunks : writeTar(readTar(chunks), { directoryEnd: '', isPrivate: true }),
      type,
      STREAM,
    )
  }
  return [
    serve(route.add, async (call) => {
      const { pin, 'pin-name': pinName, 'only-hash': isOnlyHash } = call.params
      const rows = await addFiles(node, call, isOnlyHash ? undefined : { pin, pinName: pinName || undefined })
      const isWrapped = call.params['wrap-with-directory']
      return jsonLines(
        call,
        rows.map(({ path, cid, dagSize }) => ({
          Name: path || (isWrapped ? '' : cid),
          Hash: cid,
          Size: String(dagSize),
        })),
      )
    }),
    serve(route.dagImport, async (call) => {
      const pin = call.params['pin-roots']
      const roots = await addArchives(node, call, { pin })
      return jsonLines(call, pin ? roots.map(({ cid }) => ({ Root: { Cid: { '/': cid }, PinErrorMsg: '' } })) : [])
    }),
    serve(route.cat, (call) => cat(node, call)),
    serve(route.get, (call) => archive(call, false)),
    serve(route.dagExport, (call) => archive(call, true)),
    serve(route.ls, (call) => ls(node, call)),
  ]
}

/** The offset and the length apply to all files as one sequence. Without the total, `ipfs cat` draws a progress bar. */
async function cat(node: NodeContext, call: Call<ParamsOf<typeof route.cat>>): Promise<Reply> {
  const { params, caller, signal, asker, isForSending } = call
  let { offset: skipped = 0, length: left = Infinity } = params
  const ranges: { path: string; offset: number; length: number }[] = []
  for (const arg of params.arg) {
    const { cid } = await locate(node, call, arg)
    const root = decodeNode(cid, await node.content.fetchingFor(asker)(cid, signal))
    const size = 'size' in root ? root.size : 0
    const offset = Math.min(skipped, size)
    const length = Math.min(left, size - offset)
    ranges.push({ path: plainPath(arg), offset, length })
    skipped -= offset
    left -= length
  }
  async function* chunks(): AsyncIterable<Uint8Array> {
    for (const range of ranges)
      yield* (await node.api.call(readContent, range, { caller, signal, isForSending })).chunks
  }
  const total = ranges.reduce((sum, { length }) => sum + length, 0)
  return cutOnError(call, chunks(), 'text/plain', { ...STREAM, 'x-content-length': String(total) })
}

async function ls({ api }: NodeContext, call: Call<ParamsOf<typeof route.ls>>): Promise<Reply> {
  const { params, caller, signal } = call
  async function* links(arg: string) {
    const { rows } = await api.call(listDirectory, { path: plainPath(arg) }, { caller, signal })
    for await (const { name, cid, size, type } of rows)
      if (name !== '') yield { Name: name, Hash: cid, Size: size, Type: TYPES[type], Target: '' }
  }
  async function* oneByOne() {
    for (const arg of params.arg) for await (const link of links(arg)) yield { Objects: [{ Hash: arg, Links: [link] }] }
  }
  if (params.stream) return jsonLines(call, oneByOne())
  const objects = params.arg.map((arg) => ({ Hash: arg, Links: [] as object[] }))
  let count = 0
  for (const { Hash, Links } of objects)
    for await (const link of links(Hash)) {
      if (++count > MAX_UNSTREAMED_LINKS)
        throw new CodedError('E_PARAMETER', `the listing has over ${MAX_UNSTREAMED_LINKS} entries`, {
          hint: 'add --stream',
        })
      Links.push(link)
    }
  return json({ Objects: objects })
}
