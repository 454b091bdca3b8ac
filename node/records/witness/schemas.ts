import { z } from 'zod'
import { count, isoTime } from '../../base/http/shapes.ts'

export const logRow = z
  .object({
    origin: z.string().describe('Name of the log'),
    size: count.describe('Its entries when it was last signed here'),
    root: z.string().describe('Root hash of their tree, base64'),
    checked: isoTime.nullable().describe('When that was; null where it never was'),
    state: z.enum(['whole', 'rewritten']),
    checkpoint: z.string().nullable().describe('The newest head, as the log signed it'),
    conflict: z.array(z.string()).nullable().describe('Two heads of one size that the log has signed'),
  })
  .meta({ id: 'LogRow' })
export type LogRow = z.output<typeof logRow>

export const witnessKey = z
  .object({ key: z.string().describe('Verifier key of this witness (C2SP signed-note)') })
  .meta({ id: 'WitnessKey' })
