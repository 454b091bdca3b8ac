import { z } from 'zod'
import { commandShape } from '../../base/host/findings.ts'
import { defineRoute } from '../../base/http/route.ts'
import { MAX_CELLS } from './commands.ts'
import { shareParam } from './params.ts'
import { received } from './received.ts'

const shareRow = z
  .object({
    kind: z.string(),
    name: z.string(),
    label: z.string().nullable().describe('Another name, such as that of a pin'),
    audience: z.array(z.string()).describe('The names of cells, `mesh` or `public`'),
    end: z.string().nullable().describe('The command that ends the sharing; null if it is always shared'),
    ending: commandShape.nullable().describe('The same command, as its verb and arguments'),
    isUnconfirmed: z
      .literal(true)
      .exactOptional()
      .describe('It waits for `share confirm` after a restore or a recovery'),
  })
  .meta({ id: 'ShareRow' })
export type ShareRow = z.output<typeof shareRow>

export const listShares = defineRoute({
  method: 'GET',
  path: '/api/v1/shares',
  policy: 'read',
  action: 'share.read',
  peers: { from: 'cell' },
  summary: 'Lists everything that leaves this cell, and who may read it.',
  params: z.strictObject({
    received: z.boolean().exactOptional().describe('Also ask the other operators what they share with this cell'),
  }),
  answers: { document: z.object({ shares: z.array(shareRow), received: received.exactOptional() }) },
})

export const endShare = defineRoute({
  method: 'POST',
  path: '/api/v1/shares/rm',
  policy: 'admin',
  action: 'share.write',
  peers: { from: 'cell', isRepeatable: true },
  subject: ['kind', 'name'],
  summary: 'Ends a share, or takes cells out of its audience. Other cells keep what they have already got.',
  params: z.strictObject({
    kind: z.string().min(1).max(16).describe('The kind, as `share ls` shows it'),
    name: z.string().min(1).max(256).exactOptional().describe('The name or the CID'),
    from: z
      .array(z.string().min(1).max(64))
      .min(1)
      .max(MAX_CELLS)
      .exactOptional()
      .describe('End it only for these cells'),
  }),
  answers: { document: z.object({ ended: z.array(shareRow) }) },
})

export const confirmShares = defineRoute({
  method: 'POST',
  path: '/api/v1/shares/confirm',
  policy: 'admin',
  subject: [],
  summary: 'Lets the nodes, shares and public content of a restored or recovered cell count again.',
  params: z.strictObject({
    kind: z.string().min(1).max(16).exactOptional().describe('Only this kind, as `share ls` shows it'),
    name: z.string().min(1).max(512).exactOptional().describe('Only this name or CID'),
  }),
  answers: { document: z.object({ confirmed: z.array(shareRow) }) },
})

export const shareAll = defineRoute({
  method: 'POST',
  path: '/api/v1/shares/all',
  policy: 'admin',
  subject: [],
  summary: 'Shares all present and future content, names, signals, readings and registers of this cell.',
  params: z.strictObject({ share: shareParam }),
  answers: { document: z.object({ audience: z.array(z.string()) }) },
})
