import { z } from 'zod'
import { MAX_TICKET_SECONDS, MAX_TICKET_USES } from '../../../protocols/admission/constants.ts'
import { cellSchema, nameSchema, rightSchema, roleSchema } from '../../../protocols/admission/names.ts'
import { defineRoute } from '../../base/http/route.ts'
import { isoTime, memberLimit, peer, stale, staleMark } from '../../base/http/shapes.ts'

const inviteRequest = z.strictObject({
  role: roleSchema,
  cell: cellSchema.exactOptional(),
  rights: z.array(rightSchema).max(2).exactOptional(),
  allow: z
    .array(z.string())
    .min(1)
    .exactOptional()
    .describe('The rights of a light node: `default`, ACTION or ACTION:PREFIX; `all` alone lifts the limit'),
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
    id: z.string().exactOptional().describe('Names the ticket in the list of open tickets; it admits nobody'),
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
    lanOnly: z.literal(true).exactOptional().describe('Present if `warning` says only that the ticket is for this LAN'),
    leftOut: z
      .array(z.object({ address: z.string(), interface: z.string().nullable() }))
      .exactOptional()
      .describe('The addresses of this node for which the ticket has no room'),
    operator: z
      .object({
        weight: z.number(),
        share: z.number().describe('Its share of the voting power once it is admitted, 0 to 1'),
        isNeeded: z.boolean().describe('Whether the chain will halt while its machines are off'),
        awaited: z.array(z.string()).describe('The other operators, if the inviter’s vote alone cannot admit it'),
      })
      .exactOptional()
      .describe('Present if the ticket invites an operator'),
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
    operator: cellSchema
      .exactOptional()
      .describe('Invites the first node of a new operator, whose cell gets this name'),
    weight: z
      .int()
      .min(0)
      .max(2 ** 33 - 1)
      .exactOptional()
      .describe('Its voting weight; by default that of the lightest operator, and 0 gives no vote'),
    folder: z.string().min(1).max(64).exactOptional().describe('Limits a light node to this folder, and shares it'),
    as: z.enum(['owner', 'writer', 'reader']).exactOptional().describe('Its role in the folder; writer by default'),
    phone: z.boolean().exactOptional().describe('Invites a phone to the folder, through the public port of this cell'),
  }),
  answers: { document: inviteDocument },
})

const ticketRow = z
  .object({
    id: z.string(),
    role: roleSchema.nullable().describe('Null, like `cell` and `issuer`, if the cell knows the ticket only by a use'),
    cell: z.string().nullable(),
    issuer: z.string().nullable().describe('The name of the node that has made it'),
    uses: z.number().int(),
    usesLeft: z.number().int(),
    expires: isoTime,
  })
  .meta({ id: 'TicketRow' })
export type TicketRow = z.output<typeof ticketRow>

const ticketList = z
  .object({
    tickets: z.array(ticketRow),
    gaps: z
      .array(z.object({ name: z.string(), reason: z.enum(['silent', 'too-many']) }))
      .describe('The nodes whose tickets the list may lack'),
    stale: staleMark,
  })
  .meta({ id: 'TicketList' })
export type TicketList = z.output<typeof ticketList>

export const listOpenTickets = defineRoute({
  method: 'GET',
  path: '/api/v1/tickets',
  policy: 'read',
  waitsFor: 'the full nodes of the cell',
  summary: 'Lists the tickets of this cell that can still admit a node.',
  params: z.strictObject({ stale }),
  answers: { document: ticketList },
})

export const TICKET_ID = /^[\da-f]{4,32}$/

const voidDocument = z
  .object({
    id: z.string(),
    wasOpen: z.boolean(),
    joined: z
      .array(z.object({ peerId: z.string(), name: z.string() }))
      .describe('The members that have joined with it'),
  })
  .meta({ id: 'VoidDocument' })
export type VoidDocument = z.output<typeof voidDocument>

export const voidTicket = defineRoute({
  method: 'POST',
  path: '/api/v1/tickets/rm',
  policy: 'admin',
  subject: ['id'],
  waitsFor: 'the cell to agree',
  summary: 'Voids a ticket for the whole cell. The nodes that have joined with it stay members.',
  params: z.strictObject({
    id: z.string().regex(TICKET_ID).exactOptional().describe('The id of the ticket, or its first characters'),
    ticket: z.string().max(32_768).exactOptional().describe('The ticket or its link, in place of the id'),
  }),
  answers: { document: voidDocument },
})

const renameDocument = z
  .object({ peerId: z.string(), name: z.string(), before: z.string().describe('The name that the node had') })
  .meta({ id: 'RenameDocument' })
export type RenameDocument = z.output<typeof renameDocument>

export const renameMember = defineRoute({
  method: 'POST',
  path: '/api/v1/members/rename',
  policy: 'admin',
  waitsFor: 'the cell to agree',
  summary: 'Gives a node of this cell another name. Its key and its certificate stay as they are.',
  params: z.strictObject({
    peer,
    name: nameSchema.regex(/^\S(?:.*\S)?$/u, 'begins or ends with a space').describe('The new name'),
  }),
  answers: { document: renameDocument },
})

declare module '../../base/host/node-context.ts' {
  interface Operations {
    invite(request: InviteRequest): Promise<InviteDocument>
  }
}
