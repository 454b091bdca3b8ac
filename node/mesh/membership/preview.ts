/** `kairos join --dry-run` reads an invitation. It contacts nobody and writes nothing. */
import {
  isForSleeper,
  meshIdOf,
  parseLabel,
  parseTicket,
  refuse,
  type Label,
  type Role,
} from '../../../protocols/admission/index.ts'
import { limitText } from '../../base/host/member-limit.ts'
import { list, printable } from '../../base/cli/text.ts'
import type { Paths } from '../../base/config/paths.ts'
import { readMembership } from './files.ts'
import { labelIn, ticketIn } from './invitation.ts'

export interface Preview {
  dryRun: true
  /** The inviter chose the names. Only its peer id is proven. */
  inviter: { peerId: string; name: string | null }
  meshId: string
  meshName: string | null
  cell: string
  role: Role
  allow?: string[]
  requiresTpm?: true
  sleeps?: true
  folder: NonNullable<Label['folder']> | null
  expires: string
  /** The mesh that this node belongs to now. */
  memberOf: { meshId: string; meshName: string } | null
}

/** @throws {CodedError} E_TICKET_ALTERED, E_TICKET_EXPIRED */
export async function previewOf(pasted: string, paths: Paths, nowMs: number): Promise<Preview> {
  const ticket = parseTicket(ticketIn(pasted))
  const text = labelIn(pasted)
  const label = text === undefined ? undefined : parseLabel(ticket, text)
  if (ticket.expires <= nowMs) throw refuse('E_TICKET_EXPIRED')
  const genesis = (await readMembership(paths))?.genesis
  const { issuer, chain, mesh, cell, role, allow, expires } = ticket
  return {
    dryRun: true,
    inviter: { peerId: issuer, name: label?.inviter ?? chain.at(-1)?.name ?? null },
    meshId: mesh,
    meshName: label?.mesh ?? null,
    cell,
    role,
    ...(allow && { allow }),
    ...(ticket.tpm !== undefined && { requiresTpm: true }),
    ...(isForSleeper(ticket) && { sleeps: true }),
    folder: label?.folder ?? null,
    expires: new Date(expires).toISOString(),
    memberOf: genesis === undefined ? null : { meshId: meshIdOf(genesis), meshName: genesis.name },
  }
}

export function previewText(preview: Preview): string {
  const { inviter, meshId, meshName, cell, role, allow, folder, expires } = preview
  const named = (name: string | null, id: string): string => (name === null ? id : `${name} ${id}`)
  const rows: [string, string][] = [
    ['from', named(inviter.name, inviter.peerId)],
    ['mesh', named(meshName, meshId)],
    ['node', `${role} of cell ${cell}${allow === undefined ? '' : `, limited to ${printable(limitText(allow))}`}`],
  ]
  if (folder !== null) rows.push(['folder', `${folder.name}, as ${folder.as}`])
  if (preview.sleeps) rows.push(['sleeps', 'it may be off at any time, and gets no vote unless it replaces a voter'])
  if (preview.requiresTpm) rows.push(['needs', 'a TPM: add --tpm'])
  return list([...rows, ['until', expires]])
}
