import { z } from 'zod'
import { kairos } from '../../../protocols/shared/advice.ts'
import { BYTES_TYPE, defineRoute } from '../../base/http/route.ts'
import { isoTime, nothing } from '../../base/http/shapes.ts'

const msOrNull = z.number().nullable()

const timeDocument = z
  .object({
    time: isoTime.describe('Mesh time, with microseconds'),
    unixMs: z.number().describe('Mesh time in Unix milliseconds, with a fraction'),
    state: z.enum(['listening', 'in step', 'holdover']),
    boundMs: msOrNull.describe('The most by which this time differs from that of the mesh; null while listening'),
    earliest: msOrNull.describe('unixMs minus boundMs'),
    latest: msOrNull.describe('unixMs plus boundMs'),
    utcBoundMs: msOrNull.describe('The most by which this time differs from UTC; null if that is not vouched for'),
    hostAheadMs: z.number().describe('How far the clock of the machine is ahead of mesh time'),
    system: isoTime.describe('What the clock of the machine shows'),
    trusted: isoTime.describe('The time that the node uses for records'),
    jumpMs: z.number().describe('How far the clock has jumped ahead without confirmation; 0 while it is trusted'),
    behindMs: z.number().describe('How far the clock has gone back without confirmation; 0 while it is trusted'),
    cell: isoTime.nullable().describe('The latest time that the cell has recorded'),
    chain: isoTime.nullable().describe('The time of the latest epoch'),
  })
  .meta({ id: 'TimeDocument' })
export type TimeDocument = z.output<typeof timeDocument>

const source = z
  .object({
    peerId: z.string(),
    name: z.string(),
    cell: z.string(),
    state: z.enum(['in step', 'listening', 'silent']),
    via: z.enum(['stream', 'udp']).nullable(),
    offsetMs: msOrNull.describe('How far its mesh time is ahead of ours'),
    delayMs: msOrNull.describe('The shortest round trip of the last burst'),
    hostAheadMs: msOrNull.describe('How far the clock of its machine is ahead of our mesh time'),
  })
  .meta({ id: 'TimeSource' })
export type TimeSource = z.output<typeof source>

const changes = z.object({ done: z.array(z.string()).describe('What this call changed') }).meta({ id: 'TimeChanges' })

export const showTime = defineRoute({
  method: 'GET',
  path: '/api/v1/time',
  policy: 'read',
  action: 'time.read',
  resources: () => [],
  takesNoPrefix: true,
  summary: 'Mesh time with its bounds, and how the clock of the machine compares.',
  params: nothing,
  answers: { document: timeDocument },
})

export const listTimeSources = defineRoute({
  method: 'GET',
  path: '/api/v1/time/sources',
  policy: 'read',
  action: 'time.read',
  resources: () => [],
  takesNoPrefix: true,
  summary: 'The validators whose clocks this node measures.',
  params: nothing,
  answers: { document: z.object({ sources: z.array(source) }) },
})

export const stampTime = defineRoute({
  method: 'POST',
  path: '/api/v1/time/stamp',
  policy: 'admin',
  action: 'time.stamp',
  resources: () => [],
  takesNoPrefix: true,
  subject: ['sha256'],
  summary: `Has the validators sign a hash with the time, and returns a proof for ${kairos('time verify')}.`,
  params: z.strictObject({
    sha256: z
      .string()
      .regex(/^[\da-fA-F]{64}$/)
      .describe('SHA-256 of the content, in hexadecimal'),
    from: z.int().min(1).exactOptional().describe('Height of the checkpoint at which the proof starts'),
  }),
  answers: { bytes: [BYTES_TYPE] },
})

export const trustClock = defineRoute({
  method: 'POST',
  path: '/api/v1/time/trust',
  policy: 'admin',
  summary: 'Confirms that the clock of the machine is right after a large jump ahead.',
  params: nothing,
  answers: { document: changes },
})

export const resetClock = defineRoute({
  method: 'POST',
  path: '/api/v1/time/reset',
  policy: 'admin',
  summary: 'Removes future times, recorded by a wrong clock, from mesh time, the cell, the chain and the journal.',
  params: nothing,
  answers: { document: changes },
})
