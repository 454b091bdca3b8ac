import { z } from 'zod'
import type { ErrorCase } from '../../../protocols/shared/errors.ts'
import type { ErrorDocument } from '../host/errors.ts'
import { actions } from '../host/findings.ts'

/** Schemas that several features share. */

export const nothing = z.strictObject({})
export const peer = z.string().min(1).max(128).describe('Peer id or name')

/** One line of text that a cell can store. The error names a forbidden character, because it may be invisible. */
export const lineOfText = (max: number) =>
  z
    .string()
    .max(max)
    .superRefine((text, { addIssue }) => {
      const fault = text.isWellFormed() ? controlIn(text) : 'half of a surrogate pair'
      if (fault !== undefined) addIssue({ code: 'custom', message: `contains ${fault}, which is not allowed` })
    })

const CONTROL_NAMES: Readonly<Record<string, string>> = { '\t': 'a tab', '\n': 'a line break', '\r': 'a line break' }

function controlIn(text: string): string | undefined {
  // oxlint-disable-next-line no-control-regex
  const [found] = /[\u0000-\u001f\u007f-\u009f]/.exec(text) ?? []
  if (found === undefined) return undefined
  const code = `U+${found.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`
  return `${CONTROL_NAMES[found] ?? 'a control character'} (${code})`
}

export const errorDetails = z
  .object({
    // A later release may add kinds, so the schema does not list them.
    kind: z.string().describe('Tells the cases of one code apart') as z.ZodType as z.ZodType<ErrorCase>,
    subject: z.string().exactOptional().describe('The parameter, configuration key or directory concerned'),
    values: z.array(z.string()).exactOptional(),
  })
  .meta({ id: 'ErrorDetails' })

export const errorDocument = z
  .object({
    code: z.string(),
    message: z.string(),
    hint: z.string().exactOptional().describe('What to do'),
    actions,
    details: errorDetails.exactOptional(),
  })
  .meta({ id: 'ErrorDocument' }) satisfies z.ZodType<ErrorDocument>

export const complex = z.tuple([z.number(), z.number()]).describe('[re, im]')
export const names = z.record(z.string(), z.string()).describe('Names of the peers in this document, by peer id')
export const count = z.number().int().min(0)
export const isoTime = z.string().describe('ISO 8601')

/** The parameter of every route that reads agreed state. */
export const stale = z
  .boolean()
  .exactOptional()
  .describe('Read this node’s own copy, which works without a quorum but may be out of date')
/** The field that the API adds to the document of a stale read. */
export const staleMark = z.literal(true).exactOptional().describe('Present if the answer was read without a quorum')

export const cidPath = z.string().min(1).max(4096).describe('CID[/path]')

/** A version of a name. */
export const atParam = z
  .string()
  .max(40)
  .refine(
    (text) => /^\d{1,15}$/.test(text) || z.iso.datetime({ offset: true }).safeParse(text).success,
    'give the number of a version, or a time such as 2030-01-31T12:00:00Z',
  )
  .exactOptional()
  .describe('The version with this number, or the one that was the newest at this time')

export const memberLimit = z
  .array(z.string())
  .exactOptional()
  .describe('Only for a limited light node: all of its rights')
