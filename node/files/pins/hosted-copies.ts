import { z } from 'zod'
import { humanDuration, printable } from '../../base/cli/text.ts'
import { isoTime } from '../../base/http/shapes.ts'

// How the status of a pin shows its copies at other operators (docs/hosting.md).

export const cellName = z.string().regex(/^[a-z0-9][a-z0-9-]{0,31}$/, 'give the name of a cell, such as beta')

export const hostedCopy = z
  .object({
    host: z.string().describe('The cell that keeps the copy'),
    state: z.enum(['fetching', 'held', 'full', 'refused', 'unreachable', 'failed']),
    message: z.string().describe('Why the copy is not held; may be empty'),
    since: isoTime,
    proven: isoTime.nullable().describe('When the copy last passed an audit'),
    fault: z
      .object({ at: isoTime, message: z.string() })
      .nullable()
      .describe('When the host last lost, altered or rolled back something, even if that is mended'),
  })
  .meta({ id: 'HostedCopy' })
export type HostedCopy = z.output<typeof hostedCopy>

/** For example `at beta: held, proven 3h ago`. */
export function hostedCopyText({ host, state, message, proven, fault }: HostedCopy, now: number): string {
  const ago = (time: string): string => `${humanDuration(Math.max(0, now - Date.parse(time)) / 1000)} ago`
  const parts = [
    `at ${host}: ${state}`,
    message === '' ? '' : ` (${message})`,
    proven === null ? '' : `, proven ${ago(proven)}`,
    fault === null || fault.message === message ? '' : `; ${ago(fault.at)}, ${fault.message}`,
  ]
  return printable(parts.join(''))
}

