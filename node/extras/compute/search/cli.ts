import { Option } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { styled, advise, colours, noteCut, type Io } from '../../../base/cli/io.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { routeFlags } from '../../../base/cli/route-verb.ts'
import { counted, humanSize, list, printable } from '../../../base/cli/text.ts'
import { timeArgument } from '../../../base/cli/time-argument.ts'
import { deleteSearchIndex, findContent, showSearchIndex } from './routes.ts'
import type { Hit, IndexDocument, SearchDocument } from './routes.ts'

type Asked = { offset?: number | undefined; within?: string | undefined }

const FILTERS = ['kind', 'within', 'from', 'to']

function hitText({ kind, name, address, size, time, snippet, marks, path }: Hit, isColoured: boolean): string {
  const bold = (text: string): string => styled(isColoured, 'bold', text)
  const facts = [kind, size === null ? '' : humanSize(size), time?.slice(0, 16).replace('T', ' ')].filter(Boolean)
  const bounds = [0, ...marks.flat(), snippet.length]
  const parts = bounds.slice(1).map((end, at) => printable(snippet.slice(bounds[at], end)))
  const marked = parts.map((part, at) => (at % 2 === 1 ? bold(part) : part)).join('')
  const lines = [
    ...(address === name ? [] : [printable(address)]),
    ...([name, path, ''].includes(snippet) ? [] : [marked]),
  ]
  return `${bold(printable(name))}  (${facts.join(', ')})\n${lines.map((line) => `  ${line}\n`).join('')}`
}

function indexText(index: IndexDocument, width: number | undefined): string {
  if (index.state === 'none') return 'this node has no search index; the first search builds it'
  const skipped = Object.entries(index.skipped).filter(([, count]) => count > 0)
  const rows: [string, string][] = [
    ['state', index.reason === null ? index.state : `${index.state}: ${index.reason}`],
    ['items', String(index.items)],
    ['passages', `${index.passages} of at most ${index.maxPassages}`],
    ['size', humanSize(index.bytes)],
    ['skipped', skipped.map(([reason, count]) => `${count} ${reason}`).join(', ') || 'none'],
    ['model', index.model === null ? 'none' : `${index.model}, ${counted(index.embedded, 'passage')} embedded`],
  ]
  return list(index.notice === null ? rows : [...rows, ['notice', index.notice]], width)
}

function explain(io: Io, answer: SearchDocument, { offset = 0, within }: Asked): void {
  const { hits, more, searched, skipped, complete, corrected, notice } = answer
  const unread =
    skipped === 0 ? '' : `; the text of ${counted(skipped, 'file')} was skipped (see ${kairos('search --status')})`
  const found = hits.length > 0 ? counted(hits.length, 'hit') : offset > 0 ? 'no further hits' : 'nothing found'
  advise(io, `${found} among ${counted(searched, 'item')}${unread}`)
  if (corrected) io.note('no word matched as typed, so words that differ by one letter were searched')
  if (searched === 0 && within !== undefined)
    io.note(`check --within ${printable(within)}: an address begins with @NAME, folder:NAME or the CID of a pin`)
  if (more) noteCut(io, `--offset ${offset + hits.length} shows more`)
  if (!complete) noteCut(io, 'the index is still being built, so hits may be missing; --wait waits for it')
  if (notice !== null) advise(io, printable(notice))
}

export const register: Register = (program, io) => {
  const command = program
    .command('search')
    .description('find files, names, glyphs and events')
    .argument(
      '[query...]',
      'plain text, or none with a filter to list the newest items; write -- before a query that begins with a hyphen',
    )
  const params = findContent.params.omit({ query: true, from: true, to: true })
  const flags = { within: { value: 'address' }, limit: { short: '-n' }, kind: { value: 'kinds' } }
  const flagsOf = routeFlags(command, { ...findContent, params }, { flags })
  command
    .option('--from <time>', 'from this time on: a date, or how long ago, such as 30d', timeArgument)
    .option('--to <time>', 'up to this time', timeArgument)
    .option('--status', 'show the state of this node’s index')
    .addOption(new Option('--delete-index', 'delete the index; the next search builds it again').conflicts('status'))
  command.action(async (words: string[], given: { from?: number; to?: number; status?: true; deleteIndex?: true }) => {
    const client = createClient(io)
    const isSearch = words.length > 0 || FILTERS.some((name) => command.getOptionValueSource(name) === 'cli')
    if ((given.status ?? given.deleteIndex ?? false) === isSearch)
      throw new CodedError('E_USAGE', 'give either a query or a filter, or --status, or --delete-index', {
        hint: `for example: ${kairos('search "how do I restore a backup"', '')}`,
      })
    if ((given.from ?? 0) > (given.to ?? Infinity))
      throw new CodedError('E_USAGE', '--from is later than --to', { hint: 'for example: --from 30d --to 7d' })
    if (given.status) {
      const index = await client.ask(showSearchIndex, {})
      return io.document(index, (width) => indexText(index, width))
    }
    if (given.deleteIndex) {
      const removal = await client.ask(deleteSearchIndex, {})
      const deleted = `deleted the search index, which frees ${humanSize(removal.freedBytes)}`
      return io.document(removal, () => (removal.freedBytes === 0 ? 'this node has no search index' : deleted))
    }
    const asked = { ...flagsOf([given]), query: words.join(' '), from: given.from, to: given.to }
    const found = await client.ask(findContent, asked)
    const textOf = (hit: Hit): string =>
      io.flags.quiet ? printable(hit.address) : hitText(hit, colours(io, io.stdout))
    await io.document(found, () => found.hits.map(textOf).join('\n'))
    if (!io.flags.json) explain(io, found, asked)
  })
  examples(
    command,
    'kairos search "how do I restore a backup" --kind file --from 30d',
    'kairos search invoice --wait --json',
    'kairos search --within @handbook --from 7d',
    'kairos search --status',
  )
}
