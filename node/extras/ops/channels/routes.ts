import { z } from 'zod'
import { pushAnswer, pushRequest } from './push/schemas.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { count, isoTime, lineOfText, nothing } from '../../../base/http/shapes.ts'

export const KINDS = ['webhook', 'alertmanager', 'slack', 'ntfy', 'matrix', 'signal', 'heartbeat', 'whatsapp'] as const
export const MAX_TEXT_CHARS = 4000

export const kind = z.enum(KINDS)
const name = z
  .string()
  .regex(/^[a-z0-9][a-z0-9._-]{0,63}$/, 'use up to 64 lower-case letters, digits, dots, dashes and underscores')
  .describe('The name of the channel')
const key = z.string().regex(/^[\x21-\x7e]{1,800}$/, 'use up to 800 ASCII characters without spaces')

const destination = z.strictObject({
  kind,
  url: lineOfText(1500),
  accessToken: key.exactOptional().describe('Sent as a bearer token'),
  secret: key.min(16).exactOptional().describe('The key that signs a webhook; by default a new one'),
  room: lineOfText(255).exactOptional().describe('The id of a Matrix room, such as !abc:example.org'),
  number: lineOfText(32).exactOptional().describe('The Signal account that sends'),
  recipients: z
    .array(lineOfText(100))
    .min(1)
    .max(16)
    .exactOptional()
    .describe('Signal numbers or group ids, or WhatsApp numbers'),
})
export type Destination = z.output<typeof destination>

const channel = z
  .object({
    name: z.string(),
    kind: z.enum([...KINDS, 'push']),
    host: z.string().describe('The rest of the URL is secret'),
    queued: count.describe('Messages that wait on this node'),
    delivered: isoTime.nullable().describe('When this node last delivered a message, since it started'),
    problem: z.string().nullable().describe('Why this node’s last attempt failed'),
  })
  .meta({ id: 'Channel' })
export type ChannelRow = z.output<typeof channel>
const named = z.object({ name: z.string() })

export const listChannels = defineRoute({
  method: 'GET',
  path: '/api/v1/channels',
  policy: 'read',
  summary: 'Lists the channels, with the state of this node’s deliveries.',
  params: nothing,
  answers: { document: z.object({ channels: z.array(channel) }) },
})

export const addChannel = defineRoute({
  method: 'POST',
  path: '/api/v1/channels/add',
  policy: 'admin',
  summary: 'Adds a channel. Its URL and keys are sealed, and no route returns them.',
  params: destination.extend({ name, replace: z.boolean().exactOptional().describe('Replace a channel of this name') }),
  answers: {
    document: named.extend({
      kind,
      secret: z.string().nullable().describe('A new signing key; it is shown only once'),
    }),
  },
})

export const removeChannel = defineRoute({
  method: 'POST',
  path: '/api/v1/channels/remove',
  policy: 'admin',
  summary: 'Removes a channel and its queued messages.',
  params: z.strictObject({ name }),
  answers: { document: named },
})

export const testChannel = defineRoute({
  method: 'POST',
  path: '/api/v1/channels/test',
  policy: 'admin',
  summary: 'Sends a test message, and waits until the receiver has accepted it.',
  params: z.strictObject({ name }),
  answers: { document: named },
})

export const setUpPush = defineRoute({
  method: 'POST',
  path: '/api/v1/channels/push',
  policy: 'admin',
  subject: ['step'],
  summary: 'Turns notifications on or off for a browser that shows this node’s page.',
  params: pushRequest,
  answers: { document: pushAnswer },
})

export const notifyChannel = defineRoute({
  method: 'POST',
  path: '/api/v1/channels/notify',
  policy: 'admin',
  action: 'notify',
  resources: ({ channel }) => [channel],
  subject: ['channel'],
  summary: 'Queues a message for a channel. Delivery is retried for a day.',
  params: z.strictObject({
    channel: name,
    text: z.string().min(1).max(MAX_TEXT_CHARS).describe('Plain text'),
    title: lineOfText(200).exactOptional().describe('A headline'),
    to: lineOfText(100).exactOptional().describe('Send only to this recipient of a WhatsApp channel'),
  }),
  answers: { document: z.object({ channel: z.string(), queued: z.literal(true) }) },
})
