import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { count } from '../../../base/http/shapes.ts'

export const MAX_BATCH = 10_000

const subject = z.string().describe('Words that are separated by dots, such as sensors.kitchen')
const data = z.string().describe('At most 64 KiB')
const encoding = z.literal('base64').exactOptional().describe('Present if the data are bytes in base64, not text')
const local = z.boolean().exactOptional().describe('Deliver only to subscribers on this node, without the rate limit')
const published = z.object({ published: count })

export const publishMessage = defineRoute({
  method: 'POST',
  path: '/api/v1/topics/publish',
  policy: 'admin',
  action: 'topic.pub',
  resources: (params) => [params.subject],
  isUnnoted: true,
  subject: ['subject'],
  summary: 'Publishes one message. It waits while the node is over its budget for the mesh.',
  params: z.strictObject({ subject, data, encoding, local }),
  answers: { document: published },
})

export const publishMessages = defineRoute({
  method: 'POST',
  path: '/api/v1/topics/publish-batch',
  policy: 'admin',
  action: 'topic.pub',
  resources: ({ messages }) => [...new Set(messages.map((message) => message.subject))],
  isUnnoted: true,
  subject: [],
  summary: 'Publishes several messages in order, or none if one of them is invalid.',
  params: z.strictObject({
    messages: z.array(z.strictObject({ subject, data, encoding })).min(1).max(MAX_BATCH),
    local,
  }),
  answers: { document: published },
})

const topicRow = z.discriminatedUnion('type', [
  z.object({ type: z.literal('subscribed'), subject }),
  z.object({ type: z.literal('message'), subject, data, encoding, from: z.string().describe('A peer id') }),
])
export type TopicRow = z.output<typeof topicRow>

export const subscribe = defineRoute({
  method: 'GET',
  path: '/api/v1/topics/subscribe',
  policy: 'read',
  action: 'topic.sub',
  // The messages of a pattern are filtered one by one.
  resources: (params) => (/[*>]/.test(params.subject) ? [] : [params.subject]),
  live: { isMarker: (row: TopicRow) => row.type === 'subscribed', resume: () => ({}) },
  summary: 'Streams the messages that are published from now on. The first row confirms the subscription.',
  params: z.strictObject({
    subject: z.string().describe('A subject in which * stands for one word, and a final > for one or more'),
  }),
  answers: { rows: topicRow },
})
