import { Option } from 'commander'
import { createClient } from '../../../base/cli/client.ts'
import { advise } from '../../../base/cli/io.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import type { GivenParams, RowOf } from '../../../base/http/route.ts'
import { timeArgument } from '../../../base/cli/time-argument.ts'
import { listRollups } from './routes.ts'

const HEADER = 'FROM                      VALUES       MEAN      LEAST   GREATEST  MEAN PHASOR\n'
const DAY_MS = 86_400_000

export const register: Register = (program, io) => {
  const command = program
    .command('rollup')
    .description('show past coherence or a signal by the minute or the hour')
    .addOption(new Option('--of <series>', 'whose coherence to show; this node’s by default').choices(['node', 'mesh']))
    .addOption(new Option('--signal <name>', 'one of this node’s signals, instead of coherence').conflicts('of'))
    .addOption(new Option('--step <step>', 'the length of a row; an hour by default').choices(['minute', 'hour']))
    .option('--from <time>', 'start at this time, or this long ago; one day by default', timeArgument)
    .option('--to <time>', 'end at this time', timeArgument)
    .action(async (flags: GivenParams<typeof listRollups>) => {
      const from = flags.from ?? Math.max(0, (flags.to ?? Date.now()) - DAY_MS)
      let count = 0
      for await (const row of createClient(io).rows(listRollups, { ...flags, from }))
        await io.row(row, () => (count++ === 0 ? HEADER : '') + rowText(row))
      if (count === 0 && io.flags.json !== true)
        advise(io, 'this node has no roll-up for that time; a node with a signal adds them every five minutes')
    })
  examples(command, 'kairos rollup --from 30d', 'kairos rollup --of mesh --step minute --from 2h --json')
}

function rowText({ from, count, mean, min, max, t: [re, im] }: RowOf<typeof listRollups>): string {
  const values = [mean, min, max].map((value) => value.toFixed(3).padStart(9)).join('  ')
  const phasor = `${Math.hypot(re, im).toFixed(3)} at ${Math.round((Math.atan2(im, re) * 180) / Math.PI)}°`
  return `${from}  ${String(count).padStart(6)}  ${values}  ${phasor}\n`
}
