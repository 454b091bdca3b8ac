// The line that one operator prints and the others accept. It carries no authority: each of them decides for itself.
import { hash } from 'node:crypto'
import { z } from 'zod'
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
})
export type Terms = z.output<typeof terms>

/** The line is one word for a shell. Its last field ties it to the mesh, and shows whether it was cut or mistyped. */
export function lineOf(meshId: string, given: Terms): string {
  const body = Object.entries(given)
    .map(([key, value]) => `${key}=${[value].flat().join('+')}`)
    .filter((field) => !field.endsWith('='))
    .join(',')
  return `${body},check=${checkOf(meshId, body)}`
}

/** @throws {CodedError} E_INVALID_INPUT */
export function readLine(meshId: string, line: string): Terms {
  // oxlint-disable-next-line kairos/no-english-match -- this is a command line
  const [, body = '', check] = /^(?:kairos recover --accept )?(\S+),check=(\w+)$/.exec(line.trim()) ?? []
  const { data } = terms.safeParse(Object.fromEntries(body.split(',').map((field) => field.split('='))))
  if (data !== undefined && check === checkOf(meshId, body)) return data
  throw new CodedError('E_INVALID_INPUT', 'the line is incomplete or mistyped, or it belongs to another mesh', {
    hint: 'ask the other operator for the whole line that `kairos recover` prints there',
  })
}

function checkOf(meshId: string, body: string): string {
  return hash('sha256', `${meshId} ${body}`).slice(0, 8)
}
