import { Converted } from '../../../../protocols/shared/converted.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { ndjsonBatches } from '../../../base/http/answer.ts'
import { mayAccess } from '../../../base/http/rights.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import { publishMessage, publishMessages, subscribe, type TopicRow } from './routes.ts'
import type { Message, Publication, Topics } from './types.ts'

type Batch = ParamsOf<typeof publishMessages>

export function createHandlers(topics: Topics): Handler[] {
  const publish = async (messages: Batch['messages'], isLocal = false) => {
    await topics.publish(messages.map(decoded), { isLocal })
    return { published: messages.length }
  }
  return [
    serve(publishMessage, ({ params }) => publish([params], params.local)),
    serve(publishMessages, ({ params }) => publish(params.messages, params.local)),
    serve(subscribe, (call) => {
      const { params, signal, caller } = call
      const batches = topics.subscribe(params.subject, signal, (subject) => mayAccess(caller, 'topic.sub', subject))
      const first: TopicRow[] = [{ type: 'subscribed', subject: params.subject }]
      return ndjsonBatches(call, new Converted(batches, (batch) => [batch.map(rowOf)], [first]))
    }),
  ]
}

function decoded({ subject, data, encoding }: Batch['messages'][number]): Publication {
  if (encoding === undefined) return { subject, data }
  const bytes = Buffer.from(data, 'base64')
  if (bytes.toString('base64') !== data) throw new CodedError('E_PARAMETER', 'data: is not base64 with padding')
  return { subject, data: bytes }
}

function rowOf({ subject, data, from }: Message): TopicRow {
  if (typeof data === 'string') return { type: 'message', subject, data, from }
  return { type: 'message', subject, data: data.toBase64(), encoding: 'base64', from }
}
