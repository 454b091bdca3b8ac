import type { Command } from 'commander'
import type { Io } from './io.ts'

/** For verbs that read agreed state: with `--stale`, every route that the verb calls answers without a quorum. */
export function staleFlag(command: Command, io: Io): Command {
  return command
    .option('--stale', 'read this node’s own copy, which works without a quorum but may be out of date')
    .on('option:stale', () => (io.isStale = true))
    .hook('postAction', () => {
      if (io.isStale) io.note('stale: this answer was not confirmed by a quorum and may lack the latest changes')
    })
}
