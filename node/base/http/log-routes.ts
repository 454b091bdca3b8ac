import { z } from 'zod'
import { FOR_OWNERS } from './peer-route.ts'
import { defineRoute } from './route.ts'
import { nothing } from './shapes.ts'

/** Level, time, component and message, with the fields of the message. */
const logLine = z.record(z.string(), z.unknown())

export const showLog = defineRoute({
  method: 'GET',
  path: '/api/v1/log',
  policy: 'admin',
  peers: FOR_OWNERS,
  isUnnoted: true,
  summary: 'The last log lines.',
  params: nothing,
  answers: {
    document: z.object({
      lines: z.array(logLine),
      level: z.string().exactOptional().describe('The lowest level that is logged'),
    }),
  },
})

export const tailLog = defineRoute({
  method: 'GET',
  path: '/api/v1/log/tail',
  policy: 'admin',
  peers: FOR_OWNERS,
  isUnnoted: true,
  summary: 'Streams the last log lines, then each new line.',
  params: nothing,
  answers: { rows: logLine },
  live: {},
})
