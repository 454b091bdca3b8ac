import { z } from 'zod'
import { MAX_TICKET_SECONDS, MAX_TICKET_USES } from '../../../protocols/admission/constants.ts'
import { cellSchema, nameSchema, rightSchema, roleSchema } from '../../../protocols/admission/names.ts'
import { defineRoute } from '../../base/http/route.ts'
import { isoTime, memberLimit, peer } from '../../base/http/shapes.ts'

const inviteRequest = z.strictObject({
  role: roleSchema,
  cell: cellSchema.exactOptional(),
  rights: z.array(rightSchema).max(2).exactOptional(),
  allow: z
    .array(z.string())
    .min(1)
    .exactOptional()
    .describe('Limits a light node to these rights, as ACTION or ACTION:PREFIX'),
  sleeps: z
    .boolean()
    .exactOptional()
    .describe('The full node may be off at any time: it keeps copies, but gets no vote'),
  requireTpm: z
    .string()
    .max(262_144)
    .exactOptional()
    .describe('Admits only machines whose TPM one of these PEM certificates has certified'),
  expiresInSeconds: z.number().int().min(1).max(MAX_TICKET_SECONDS, 'is over 30 days').exactOptional(),
  uses: z.number().int().min(1).max(MAX_TICKET_USES).exactOptional(),
})
export type InviteRequest = z.output<typeof inviteRequest> & {
  /** The WebSocket of a member's public port. The ticket then names only this address. */
  through?: string
}

const advice = z.object({ message: z.string(), remedy: z.string() })

const inviteDocument = z
  .object({
    ticket: z.string(),
    link: z.string().exactOptional().describe('The ticket as a link that the desktop application opens'),
    phoneUrl: z.string().exactOptional().describe('The address that a phone opens, if `phone` was set'),
    meshId: z.string(),
    cell: z.string(),
    role: roleSchema,
    rights: z.array(rightSchema),
    allow: memberLimit,
    sleeps: z.literal(true).exactOptional(),
    expires: isoTime,
    uses: z.number().int(),
    addresses: z.array(z.string()).exactOptional().describe('Where the ticket can be redeemed'),
    twoVoters: advice.exactOptional().describe('Present if the ticket would give the cell exactly two voters'),
    warning: advice
      .exactOptional()
      .describe(
        'Present if only this machine or this LAN can use the addresses, or if some nodes will refuse the new one',
      ),
  })
  .meta({ id: 'InviteDocument' })
export type InviteDocument = z.output<typeof inviteDocument>

export const inviteMember = defineRoute({
  method: 'POST',
  path: '/api/v1/invite',
  policy: 'admin',
  summary: 'Creates a ticket that lets other nodes join the mesh.',
  params: inviteRequest.extend({
    folder: z.string().min(1).max(64).exactOptional().describe('Limits a light node to this folder, and shares it'),
    as: z.enum(['owner', 'writer', 'reader']).exactOptional().describe('Its role in the folder; writer by default'),
    phone: z.boolean().exactOptional().describe('Invites a phone to the folder, through the public port of this cell'),
  }),
  answers: { document: inviteDocument },
})

const renameDocument = z
  .object({ peerId: z.string(), name: z.string(), before: z.string().describe('The name that the node had') })
  .meta({ id: 'RenameDocument' })
export type RenameDocument = z.output<typeof renameDocument>

export const renameMember = defineRoute({
  method: 'POST',
  path: '/api/v1/members/rename',
  policy: 'admin',
  summary: 'Gives a node of this cell another name. Its key and its certificate stay as they are.',
  params: z.strictObject({ peer, name: nameSchema.regex(/^\S(?:.*\S)?$/u, 'begins or ends with a space') }),
  answers: { document: renameDocument },
})

declare module '../../base/host/node-context.ts' {
  interface Operations {
    invite(request: InviteRequest): Promise<InviteDocument>
  }
}
