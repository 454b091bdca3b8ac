// `kairos memory ls` and `kairos memory rm`.
import type { Command } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { createClient } from '../../base/cli/client.ts'
import { confirm } from '../../base/cli/confirm.ts'
import { noteCut, type Io } from '../../base/cli/io.ts'
import { countArgument, examples, longFlag } from '../../base/cli/program.ts'
import { printable, someOf } from '../../base/cli/text.ts'
import { timeArgument } from '../../base/cli/time-argument.ts'
import type { DocumentOf } from '../../base/http/route.ts'
import { listSnapshots } from '../journal/index.ts'
import { forgetMemory, listMemory } from './routes.ts'
import { formatKept, formatMemories } from './text.ts'

const USUAL_LIMIT = 100

const KEPT_IN = {
  journal: `Its text is from before the upgrade of the cell, so it stands in the journal and cannot be erased. ${kairos('memory')} leaves it out.`,
  block: 'Its note was shared, so other members may have a copy.',
}

interface Flags {
  peer?: string
  all?: true
  from?: number
  to?: number
  limit?: number
  newestFirst?: true
  after?: string
  long?: true
}

export function registerList(memory: Command, io: Io): void {
  const command = memory
    .command('ls')
    .argument('[words...]', 'only the memories whose note or record has all these words')
    .description('list the pinned memory of the cell; with words or flags, find the memories of its nodes')
    .option('--peer <peer>', 'only the memories of this node; by default those of all nodes of the cell')
    .option('--all', 'list the memories of all nodes, also without words')
    .option('--from <time>', 'from this time on, such as 2026-03-01 or 7d', timeArgument)
    .option('--to <time>', 'up to this time', timeArgument)
    .option('--limit <n>', `the most memories to list (default: ${USUAL_LIMIT})`, countArgument(1, 100_000))
    .option('--newest-first', 'begin with the newest memory')
    .option('--after <cursor>', 'continue a list that was cut')
  longFlag(command, io, 'also show the records').action(async (words: string[], { long: _long, ...typed }: Flags) => {
    const client = createClient(io)
    if (words.length === 0 && Object.keys(typed).length === 0) {
      const kept = await client.ask(listMemory)
      return io.document(kept, () => formatKept(kept))
    }
    const { limit = USUAL_LIMIT, peer } = typed
    const params = { ...typed, all: typed.all ?? peer === undefined, text: words.join(' '), limit: limit + 1 }
    const rows = await Array.fromAsync(client.rows(listSnapshots, params))
    const memories = rows.slice(0, limit)
    const next = rows.length > limit ? memories.at(-1)!.cursor! : null
    await io.document({ memories, next }, () => formatMemories(memories, io.isLong === true))
    if (next !== null) noteCut(io, `More memories follow; --after ${next} gets the next page.`)
  })
  examples(
    command,
    'kairos memory ls',
    'kairos memory ls new meter',
    'kairos memory ls --from 7d --newest-first --limit 5',
  )
}

export function registerForget(memory: Command, io: Io): void {
  const command = memory
    .command('rm')
    .argument('<cid>', `the CID of a memory, as ${kairos('memory ls --all')} shows it`)
    .description('forget a memory: erase its note and record from every node of the cell, and unpin it')
    .option('-y, --yes', 'do not ask')
    .action(async (cid: string, { yes }: { yes?: true }) => {
      const client = createClient(io)
      if (yes === undefined) {
        const planned = await client.ask(forgetMemory, { cid, dryRun: true })
        await confirm(io, `The memory of ${planned.time} will be forgotten for good. ${limitsOf(planned).join(' ')}`)
      }
      const done = await client.ask(forgetMemory, { cid })
      await io.document(done, () => [`The memory of ${done.time} is forgotten.`, ...limitsOf(done)].join('\n'))
    })
  examples(command, 'kairos memory rm bafyreibenogkf6sxavvyw4eeoiwrj5tvgkzkfepgv2wtvphlhozlqbvz7e')
}

function limitsOf({ kept, waiting }: DocumentOf<typeof forgetMemory>): string[] {
  return [
    ...kept.map((place) => KEPT_IN[place]),
    waiting.length > 0 && printable(`These nodes are away, and erase it when they return: ${someOf(waiting)}.`),
    'Backups that were made before keep it.',
  ].filter((text) => text !== false)
}
