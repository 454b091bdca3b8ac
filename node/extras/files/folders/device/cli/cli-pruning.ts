import type { Command } from 'commander'
import { advise, type Io } from '../../../../../base/cli/io.ts'
import { routeVerb } from '../../../../../base/cli/route-verb.ts'
import { humanSize, printable } from '../../../../../base/cli/text.ts'
import { keepFolder, pruneFolder } from '../history-routes.ts'
import { retentionText } from '../text.ts'

const HOSTS =
  'Hosts keep their copies for their own retention time. Only they protect the history against a stolen full node.'

export function pruningVerbs(folder: Command, io: Io): void {
  const after = (): void => (io.flags.json ? undefined : advise(io, HOSTS))
  routeVerb(folder, io, keepFolder, {
    name: 'keep',
    description: 'show or set how long the home cell keeps earlier versions',
    flags: { keepSeconds: { name: 'for', help: 'keep earlier versions this long, from 1d to 30d' } },
    examples: ['kairos folder keep photos --thin-after 2d', 'kairos folder keep photos --for 7d'],
    text: (kept) => printable(`${kept.name} keeps ${retentionText(kept)}`),
    after,
  })
  routeVerb(folder, io, pruneFolder, {
    description: 'remove earlier versions from the home cell now, and free their room',
    examples: ['kairos folder prune photos --keep 7d', 'kairos folder prune photos'],
    warning({ name, keepSeconds }) {
      const which = keepSeconds === undefined ? 'All earlier versions' : 'The older versions'
      return printable(`${which} of ${name} are removed, and their files can no longer be restored.`)
    },
    text({ name, since, freedBytes }) {
      const history = since === null ? 'has no version that can be removed' : `now begins at ${since}`
      return printable(`The history of ${name} ${history}; this node has freed ${humanSize(freedBytes)}.`)
    },
    after,
  })
}
