import { z } from 'zod'
import { cellSchema } from '../../../protocols/admission/names.ts'
import { definePeerRoute } from '../../base/http/peer-route.ts'
import { MAX_CELLS } from './commands.ts'

/** The kinds of things that a light node can have without its cell. */
const kind = z.enum(['signal', 'space'])
export type LocalKind = z.output<typeof kind>

const name = z.string().regex(/^[\x21-\x7e]{1,128}$/)
const cells = z.array(cellSchema).max(MAX_CELLS)

export const readAudiences = definePeerRoute({
  name: 'shares/audiences',
  from: 'cell',
  need: 'everybody',
  isRepeatable: true,
  summary: 'Returns the audience of each of these signals or spaces.',
  params: z.strictObject({ kind, names: z.array(name).max(64) }),
  answers: { document: z.array(z.array(cellSchema).max(2 * MAX_CELLS)).max(64) },
})

export const setAudience = definePeerRoute({
  name: 'shares/set',
  from: 'cell',
  need: ['share.write'],
  summary: 'Records the audience of a signal or a space.',
  params: z.strictObject({ kind, name, audience: cells }),
  answers: { document: z.null() },
})
