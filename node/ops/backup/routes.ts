import { z } from 'zod'
import { kairos } from '../../../protocols/shared/advice.ts'
import { defineRoute } from '../../base/http/route.ts'

const lastBackup = z.strictObject({
  created: z.iso.datetime().describe('When the backup was made'),
  secrets: z.boolean().describe('Whether it has the key of the node'),
  content: z.boolean().describe('Whether it has all pinned content'),
})
export type LastBackup = z.output<typeof lastBackup>

export const makeBackup = defineRoute({
  method: 'POST',
  path: '/api/v1/backup',
  policy: 'admin',
  waitsFor: 'the node to write its backup',
  summary: `Streams a backup without the key of the node, which the API never serves; ${kairos('backup')} adds it from the disk.`,
  params: z.strictObject({
    content: z.boolean().default(true).describe('Include the content of all pins'),
    stores: z.boolean().default(true).describe('Include what features keep on this node, which may be secret'),
    stale: z.boolean().default(false).describe('Use this node’s own copy of the state, without a quorum'),
  }),
  answers: { bytes: ['application/octet-stream'] },
})

export const noteBackup = defineRoute({
  method: 'POST',
  path: '/api/v1/backup/stored',
  policy: 'admin',
  summary: `Notes that a backup has been stored, for ${kairos('doctor')} and the metrics, which count only a whole one.`,
  params: lastBackup,
  answers: { document: lastBackup },
})
