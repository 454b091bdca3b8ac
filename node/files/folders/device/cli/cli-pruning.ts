import type { Command } from 'commander'
import { createClient } from '../../../../base/cli/client.ts'
import { confirm } from '../../../../base/cli/confirm.ts'
import { advise, type Io } from '../../../../base/cli/io.ts'
import { durationArgument, examples } from '../../../../base/cli/program.ts'
import { humanSize, printable } from '../../../../base/cli/text.ts'
import { spelled } from '../../../../base/cli/typed-words.ts'
import { keepFolder, pruneFolder } from '../history-routes.ts'
import { retentionText } from '../text.ts'

const HOSTS =
  'Hosts keep their copies for their own retention time. Only they protect the history against a stolen full node.'

export function pruningVerbs(folder: Command, io: Io): void {
  const keep = folder
    .command('keep')
    .description('show or set how long the home cell keeps earlier versions')
    .argument('<name>', 'the name or id of the folder')
    .option('--for <time>', 'keep earlier versions this long, from 1d to 30d', durationArgument)
    .option('--thin-after <time>', 'beyond this age, keep one version of each day', durationArgument)
    .action(async (name: string, flags: { for?: number; thinAfter?: number }) => {
      const kept = await createClient(io).ask(keepFolder, {
        name,
        keepSeconds: flags.for,
        thinAfterSeconds: flags.thinAfter,
      })
      await io.document(kept, () => printable(`${kept.name} keeps ${retentionText(kept)}`))
      if (io.flags.json === undefined) advise(io, HOSTS)
    })
  spelled(keep, { keepSeconds: '--for', thinAfterSeconds: '--thin-after' })
  examples(keep, 'kairos folder keep photos --thin-after 2d', 'kairos folder keep photos --for 7d')
  const prune = folder
    .command('prune')
    .description('remove earlier versions from the home cell now, and free their room')
    .argument('<name>', 'the name or id of the folder')
    .option('--keep <time>', 'keep the versions of this period; by default only the newest stays', durationArgument)
    .option('-y, --yes', 'do not ask on a terminal')
    .action(async (name: string, flags: { keep?: number; yes?: true }) => {
      const which = flags.keep === undefined ? 'All earlier versions' : 'The older versions'
      if (io.stdin.isTTY === true && flags.yes !== true)
        await confirm(io, printable(`${which} of ${name} are removed, and their files can no longer be restored.`))
      const done = await createClient(io).ask(pruneFolder, { name, keepSeconds: flags.keep })
      const history = done.since === null ? 'has no version that can be removed' : `now begins at ${done.since}`
      const freed = `this node has freed ${humanSize(done.freedBytes)}`
      await io.document(done, () => printable(`The history of ${done.name} ${history}; ${freed}.`))
      if (io.flags.json === undefined) advise(io, HOSTS)
    })
  spelled(prune, { keepSeconds: '--keep' })
  examples(prune, 'kairos folder prune photos --keep 7d', 'kairos folder prune photos')
}
