import { CodedError } from '../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { Reply } from '../../base/http/reply.ts'
import { serve } from '../../base/http/serve.ts'
import { readings } from '../readings/index.ts'
import { encodeAnswer } from './answer.ts'
import { PROTOBUF_TYPE, readRemotely } from './routes.ts'
import { SourceFinder } from './sources.ts'
import { decodeRequest, MAX_REQUEST_BYTES } from './wire.ts'

const READS_AT_ONCE = 2
/** Each request holds the backlogs of its sites while it waits for a turn to read. */
const REQUESTS_AT_ONCE = 16

export function create(node: NodeContext): RunningFeature {
  const turns = new Semaphore(READS_AT_ONCE)
  const requests = new Semaphore(REQUESTS_AT_ONCE)
  const finder = new SourceFinder()
  const handler = serve(readRemotely, async (call) => {
    const queries = decodeRequest(await bodyOf(call.upload()))
    const asker = { node, store: await node.load(readings), caller: call.caller, signal: call.signal }
    const body = await requests.run(async () => {
      const sources = []
      for (const query of queries) sources.push(await finder.find(asker, query))
      return encodeAnswer(sources, turns, call.signal)
    }, call.signal)
    return new Reply(200, { 'content-type': PROTOBUF_TYPE, 'content-encoding': 'snappy' }, body)
  })
  return { handlers: [handler] }
}

async function bodyOf(upload: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  let length = 0
  for await (const chunk of upload) {
    if ((length += chunk.length) > MAX_REQUEST_BYTES)
      throw new CodedError('E_BODY_TOO_LARGE', `the body is over the limit of ${MAX_REQUEST_BYTES} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
