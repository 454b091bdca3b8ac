import { isUtf8 } from 'node:buffer'
import { Option, type Command } from 'commander'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import { noteCut, type Io } from '../../../base/cli/io.ts'
import { countArgument, examples, longFlag } from '../../../base/cli/program.ts'
import { staleFlag } from '../../../base/cli/stale.ts'
import { printable, shortened } from '../../../base/cli/text.ts'
import type { GivenParams } from '../../../base/http/route.ts'
import { listKeys, watchKeys } from './routes.ts'
import type { WatchRow } from './schemas.ts'

/** A page of the largest values stays within the limit of an answer. */
const PAGE = 160
const PAGE_OF_KEYS = 10_000
const WHOLE_VALUES = 'show long values whole on a terminal'

export type Shown = Pick<WatchRow, 'key' | 'value' | 'encoding'>

export function bytesIn(entry: Shown, field: 'key' | 'value'): Buffer {
  return Buffer.from(entry[field] ?? '', entry.encoding ?? 'utf8')
}

function shown(entry: Shown, field: 'key' | 'value', width?: number): string {
  const bytes = bytesIn(entry, field)
  return shortened(printable(bytes.toString().replaceAll('\n', '\\n')), width, bytes.length)
}

export function lineOf(entry: Shown, width?: number): string {
  return `${shown(entry, 'key')} = ${shown(entry, 'value', width)}`
}

export function registerReading(kv: Command, io: Io): void {
  registerLs(kv, io)
  type Flags = { from?: number; exact?: true; changes?: true; previous?: true }
  const command = kv
    .command('watch [prefix]')
    .description('print the present keys with a prefix, and then every change')
    .option(
      '--from <revision>',
      'print the changes from this revision on, instead of the present keys',
      countArgument(1),
    )
    .option('--changes', 'leave out the present keys')
    .option('--exact', 'watch only the key that equals the prefix')
    .option('--previous', 'also print the value that each change replaced')
    .action(async (prefix = '', { from, exact, changes, previous }: Flags) => {
      const params = { ...(exact ? { key: prefix } : { prefix }), from, previous, present: !changes }
      for await (const row of createClient(io).rows(watchKeys, params))
        if (row.type !== 'progress') await io.row(row, (width) => changeText(row, width))
    })
  longFlag(command, io, WHOLE_VALUES)
  examples(command, 'kairos kv watch app/', 'kairos kv watch app/ --from 1200 --json')
}

function changeText(row: WatchRow, width: number | undefined): string {
  const before = row.previous === undefined ? '' : ` (was ${shown(row.previous, 'value', width)})`
  return `${row.revision} ${row.type} ${row.type === 'delete' ? shown(row, 'key') : lineOf(row, width)}${before}`
}

type LsFlags = Pick<GivenParams<typeof listKeys>, 'limit' | 'revision' | 'sortBy' | 'descending' | 'keysOnly'> & {
  count?: true
}

function registerLs(kv: Command, io: Io): void {
  const command = staleFlag(kv.command('ls [prefix]'), io)
    .description('list the keys with a prefix, and their values')
    .option('--keys-only', 'leave out the values')
    .option('--count', 'print only the number of keys')
    .option('--limit <n>', 'list at most this many', countArgument(1))
    .option('--revision <n>', 'list the keys as they were at this revision', countArgument(1))
    .addOption(
      new Option('--sort-by <field>', 'the field to sort by').choices(['key', 'version', 'create', 'mod', 'value']),
    )
    .option('--descending', 'reverse the order')
    .action(async (prefix = '', { count, limit, revision, sortBy, descending, keysOnly }: LsFlags) => {
      const client = createClient(io)
      if (count === undefined) return listAll(client, io, prefix, { limit, revision, sortBy, descending, keysOnly })
      const document = await client.ask(listKeys, { prefix, revision, countOnly: true })
      await io.document({ revision: document.revision, count: document.count }, () => `${document.count}`)
    })
  longFlag(command, io, WHOLE_VALUES)
  examples(command, 'kairos kv ls app/', 'kairos kv ls --sort-by mod --descending --limit 10')
}

/** Reads all pages at the revision of the first, so that the list is of one moment. */
async function listAll(client: Client, io: Io, prefix: string, flags: LsFlags): Promise<void> {
  const isSorted = flags.descending === true || (flags.sortBy ?? 'key') !== 'key'
  const size = isSorted || flags.keysOnly ? PAGE_OF_KEYS : PAGE
  const base = { ...flags, prefix: Buffer.from(prefix).toString('base64'), encoding: 'base64' } as const
  let { limit: left = Infinity, revision } = flags
  let after: string | undefined
  while (left > 0) {
    const page = await client.ask(listKeys, { ...base, after, revision, limit: Math.min(left, size) })
    for (const entry of page.entries)
      await io.row(asText(entry), (width) => (flags.keysOnly ? shown(entry, 'key') : lineOf(entry, width)))
    left -= page.entries.length
    if (!page.more) return
    if (isSorted && left > 0)
      throw new CodedError(
        'E_INVALID_INPUT',
        `only the first ${size} of ${page.count} keys can be listed in this order`,
        {
          hint: 'give --limit or a longer prefix, or list the keys in ascending order of their names',
        },
      )
    if (left === 0) noteCut(io, `there are more: ${isSorted ? 'give a higher' : 'leave out'} --limit`)
    revision ??= page.revision
    after = page.entries.at(-1)!.key
  }
}

/** Pages are read in base64, because any key may end one. */
function asText<T extends Shown>(entry: T): Shown {
  const { encoding: _, ...rest } = entry
  const [key, value] = [bytesIn(entry, 'key'), bytesIn(entry, 'value')]
  return isUtf8(key) && isUtf8(value) ? { ...rest, key: key.toString(), value: value.toString() } : entry
}
