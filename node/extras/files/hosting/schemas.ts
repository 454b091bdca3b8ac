import { z } from 'zod'
import { count, isoTime } from '../../../base/http/shapes.ts'

/** In place of a cell, this word makes or ends an offer to all operators. */
export const EVERY_OPERATOR = 'mesh'

export const MAX_RELEASED_ROWS = 32

export const released = z
  .object({
    count,
    until: isoTime.describe('When the last of them ends'),
    first: z
      .array(z.object({ subject: z.string().max(136), cid: z.string().max(128), until: isoTime }))
      .max(MAX_RELEASED_ROWS)
      .describe('Those that end first'),
  })
  .meta({ id: 'ReleasedRoots' })
/** The roots that a tenant has released, and that stay for the retention time. */
export type Released = z.output<typeof released>

export const tenantDocument = z
  .object({
    cell: z.string(),
    spaceBytes: count,
    usedBytes: count.describe('The distinct blocks of its roots, including released ones'),
    roots: count,
    released: released.exactOptional(),
    retainSeconds: z.number().describe('How long released content is kept'),
    ends: isoTime.nullable().describe('When its content is deleted; null while it is allowed'),
  })
  .meta({ id: 'HostGuest' })
export type TenantDocument = z.output<typeof tenantDocument>

const hostDocument = z
  .object({
    cell: z.string(),
    copies: count.describe('The pins and folders that it is to keep'),
    held: count,
    spaceBytes: count.nullable().describe('Null if the host did not answer'),
    usedBytes: count.nullable(),
    released: released.exactOptional(),
    problem: z.string().nullable(),
  })
  .meta({ id: 'HostOfCell' })

export const hostingDocument = z
  .object({
    guests: z.array(tenantDocument).describe('The cells whose content this cell keeps'),
    offerBytes: count
      .exactOptional()
      .describe('What each further operator may keep; absent until the owner has decided'),
    hosts: z.array(hostDocument).describe('The cells that keep content of this cell'),
    formerHosts: z
      .array(z.object({ cell: z.string(), released }))
      .exactOptional()
      .describe('The cells that keep only what this cell has released'),
  })
  .meta({ id: 'HostingDocument' })
export type HostingDocument = z.output<typeof hostingDocument>
