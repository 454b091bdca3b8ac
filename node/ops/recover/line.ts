// The line that one operator prints and the others accept. It carries no authority: each of them decides for itself.
import { hash } from 'node:crypto'
import { z } from 'zod'
import { command, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

const cellName = z.string().regex(/^[a-z0-9][a-z0-9-]{0,31}$/)
const peerId = z.string().regex(/^[1-9A-HJ-NP-Za-km-z]{1,64}$/)
const whole = z
  .string()
  .regex(/^\d{1,15}$/)
  .transform(Number)
const listOf = (item: z.ZodString) =>
  z
    .string()
    .transform((text) => text.split('+'))
    .pipe(z.array(item).max(64))

/** An address in a line has no character that a shell or the line itself would read. */
export const lineAddress = z.string().regex(/^\/[\w./:-]{1,255}$/)
export const MAX_LINE_ADDRESSES = 4
export const lineCheckpoint = z.string().regex(/^\d{1,15}:\w{1,100}$/)

const contact = z.object({
  key: peerId,
  addresses: listOf(lineAddress).pipe(z.array(z.string()).max(MAX_LINE_ADDRESSES)).default([]),
  checkpoint: lineCheckpoint.optional(),
})

const terms = z.strictObject({
  /** The cell that asks. */
  cell: cellName,
  /** Its last epoch. */
  epoch: whole,
  /** The operators that are gone for good. */
  without: listOf(cellName).optional(),
  generation: whole.optional(),
  /** The nodes that speak for the cell from now on. */
  members: listOf(peerId).optional(),
  /** The member that gets the right `found`. */
  found: peerId.optional(),
  /** Who and where the sender is. */
  contact: contact.optional(),
  /** The line asks for no vote. */
  only: z.literal('key').optional(),
})
export type Terms = z.output<typeof terms>

/** The line is one word for a shell. Its last field ties it to the mesh, and shows whether it was cut or mistyped. */
export function lineOf(meshId: string, { contact: sender, ...given }: Terms): string {
  // The sender's fields follow the epoch, each after a further `=`.
  const epoch = [given.epoch, ...formatFields(sender ?? {}, ':')].join('=')
  const body = formatFields({ ...given, epoch }, '=').join(',')
  return `${body},check=${checkOf(meshId, body)}`
}

/** @throws {CodedError} E_INVALID_INPUT */
export function readLine(meshId: string, line: string): Terms {
  // oxlint-disable-next-line kairos/no-english-match -- this is a command line
  const [, body = '', check] = /^(?:kairos recover --accept )?(\S+),check=(\w+)$/.exec(line.trim()) ?? []
  const fields = body.split(',').map((field) => field.split('='))
  const sender = fields.flatMap((field) => field.slice(2)).map((part) => part.split(/:(.*)/))
  const { data } = terms.safeParse({
    ...Object.fromEntries(fields),
    ...(sender.length > 0 && { contact: Object.fromEntries(sender) }),
  })
  if (data !== undefined && check === checkOf(meshId, body)) return data
  throw new CodedError('E_INVALID_INPUT', 'the line is incomplete or mistyped, or it belongs to another mesh', {
    hint: suggest`ask the other operator for the whole line that ${command('recover', [], { on: 'cells' })} prints there`,
  })
}

function formatFields(fields: object, separator: string): string[] {
  const all = Object.entries(fields).map(([key, value]) => `${key}${separator}${[value].flat().join('+')}`)
  return all.filter((field) => !field.endsWith(separator))
}

function checkOf(meshId: string, body: string): string {
  return hash('sha256', `${meshId} ${body}`).slice(0, 8)
}
