import type { Command } from 'commander'
import { setLogLevel, showLog, tailLog } from './routes.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { defaultVerb, examples, type Register } from '../../base/cli/program.ts'
import { printable, table } from '../../base/cli/text.ts'
import { peerFlag } from '../../base/cli/peer-flag.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'

type Line = Record<string, unknown>

export const register: Register = (program, io) => {
  const log = program.command('log').description('read the log of the running node, or set its level')
  examples(log, 'kairos log tail --no-follow', 'kairos log level debug kairos:network')
  registerTail(log, io)
  routeVerb(log, io, setLogLevel, {
    arguments: ['level', 'component'],
    flags: {
      level: { help: 'the lowest level to log' },
      component: { help: 'a component such as kairos:network; all components by default' },
    },
    description: 'set the lowest level that is logged, until the node stops',
    examples: ['kairos log level debug', 'kairos log level warn libp2p'],
    text: ({ levels }) => table(['COMPONENT', 'LEVEL'], Object.entries(levels)),
  })
}

function registerTail(log: Command, io: Io): void {
  const command = peerFlag(defaultVerb(log, 'tail'), io)
    .description('print the last lines, then follow the log until Ctrl-C')
    .option('--no-follow', 'print the last lines and exit')
    .action(async ({ follow }: { follow: boolean }) => {
      const client = createClient(io)
      const lines = follow ? client.rows(tailLog) : (await client.ask(showLog)).lines
      for await (const line of lines) await io.row(line, () => describe(line))
    })
  examples(command, 'kairos log tail --no-follow --json', 'kairos log --peer nas')
}

function describe({ time, level, component, msg, ...fields }: Line): string {
  const rest = Object.keys(fields).length === 0 ? '' : ` ${JSON.stringify(fields)}`
  return printable(`${String(time)} ${String(level)} ${String(component)}: ${String(msg)}${rest}`)
}
