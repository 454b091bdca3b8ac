import type { Command } from 'commander'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import { pairArgument } from '../../../base/cli/program.ts'
import { printable } from '../../../base/cli/text.ts'
import { timeArgument } from '../../../base/cli/time-argument.ts'

export interface SpanFlags {
  from?: number
  to?: number
  site?: string
  where?: Record<string, string>
  partial?: true
}

export function selectionFlags(command: Command, parseTime: (text: string) => unknown = timeArgument): Command {
  return command
    .argument('<name>', 'the signal')
    .option('--from <time>', 'start at this time, or this long ago; by default at the oldest kept reading', parseTime)
    .option('--to <time>', 'end before this time, or this long ago', parseTime)
    .option('--site <site>', 'only this site; by default all sites')
    .option('--where <tag=value>', 'only the series with this tag; repeat it for other tags', pairArgument)
}

export function spanFlags(command: Command, parseTime?: (text: string) => unknown): Command {
  return selectionFlags(command, parseTime).option(
    '--partial',
    'go on with a warning if a site is away, or if readings have expired',
  )
}

/** Asks for the whole span first, even with --partial, because the node's refusal says what is missing. */
export class SpanBytes {
  /** What the answer lacks; null if it is whole. */
  missing: string | null = null

  /** @param ask - `strict` asks the node to refuse an export from which it would leave out steps */
  async *read(
    io: Io,
    { partial }: SpanFlags,
    ask: (how: { partial?: true; strict?: true }) => AsyncIterable<Uint8Array>,
  ): AsyncGenerator<Uint8Array> {
    let hasBegun = false
    try {
      for await (const chunk of ask({ strict: true })) {
        hasBegun = true
        yield chunk
      }
    } catch (error) {
      const isAllowed = codeOf(error) === 'E_READINGS_EXPIRED' || (partial && codeOf(error) === 'E_READINGS_PARTIAL')
      if (hasBegun || isAllowed !== true) throw error
      this.missing = messageOf(error)
      yield* ask({ ...(partial && { partial }) })
      io.note(`warning: ${printable(this.missing)}`)
    }
  }
}
