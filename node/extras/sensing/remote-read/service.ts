import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { readAtMost } from '../../../../protocols/shared/read-bytes.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { Reply } from '../../../base/http/reply.ts'
import { serve } from '../../../base/http/serve.ts'
import { readings } from '../readings/index.ts'
import { Budget, encodeAnswer } from './answer.ts'
import { PROTOBUF_TYPE, readRemotely } from './routes.ts'
import { SourceFinder } from './sources.ts'
import { decodeRequest, MAX_REQUEST_BYTES } from './wire.ts'

/** A client that takes nothing of its answer for this long is disconnected, because others wait for its memory. */
const STALLED_MS = 30_000
const PIECE_BYTES = 262_144
/** Each request holds the backlogs of its sites until its answer is sent. */
const REQUESTS_AT_ONCE = 16

export function create(node: NodeContext): RunningFeature {
  const budget = new Budget()
  const requests = new Semaphore(REQUESTS_AT_ONCE)
  const finder = new SourceFinder()
  const handler = serve(readRemotely, async (call) => {
    const queries = decodeRequest(await readAtMost(call.upload(), MAX_REQUEST_BYTES))
    const asker = { node, store: await node.load(readings), caller: call.caller, signal: call.signal }
    await requests.take(call.signal)
    const ended = new AbortController()
    const end = (): void => ended.abort(call.signal.reason)
    ended.signal.addEventListener('abort', () => {
      call.signal.removeEventListener('abort', end)
      requests.give()
    })
    call.signal.addEventListener('abort', end)
    try {
      call.signal.throwIfAborted()
      const sources = []
      for (const query of queries) sources.push(await finder.find(asker, query))
      const body = watchSending(await encodeAnswer(sources, budget, ended.signal), () => call.outgoing?.destroy(), end)
      return new Reply(200, { 'content-type': PROTOBUF_TYPE, 'content-encoding': 'snappy' }, body)
    } catch (error) {
      end()
      throw error
    }
  })
  return { handlers: [handler] }
}

async function* watchSending(chunks: AsyncIterable<Uint8Array>, onStall: () => void, onEnd: () => void) {
  let timer: NodeJS.Timeout | undefined
  try {
    for await (const chunk of chunks)
      for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
        timer = setTimeout(onStall, STALLED_MS).unref()
        yield chunk.subarray(at, at + PIECE_BYTES)
        clearTimeout(timer)
      }
  } finally {
    clearTimeout(timer)
    onEnd()
  }
}
