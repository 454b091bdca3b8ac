import { z } from 'zod'
import { commandShape } from '../../base/host/findings.ts'

const receivedRow = z
  .object({
    cell: z.string().describe('The cell that shares it'),
    kind: z.string(),
    name: z.string(),
    label: z.string().nullable().describe('Another name, such as that of a file or a folder'),
    read: z.string().nullable().describe('The command that reads it'),
    reading: commandShape.nullable().describe('The same command, as its verb and arguments'),
    isWritable: z.literal(true).exactOptional().describe('A node of this cell may change it too'),
  })
  .meta({ id: 'ReceivedRow' })
export type ReceivedRow = z.output<typeof receivedRow>

export const received = z
  .object({
    rows: z.array(receivedRow),
    silent: z.array(z.string()).describe('The cells that did not answer'),
    partial: z.array(z.string()).describe('The cells that share more than is listed'),
  })
  .meta({ id: 'ReceivedShares' })
export type Received = z.output<typeof received>
