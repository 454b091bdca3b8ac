import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { confirm } from '../../../base/cli/confirm.ts'
import { advise, noteCut, type Io } from '../../../base/cli/io.ts'
import { clipped } from '../../../base/cli/narrow.ts'
import { countArgument, defaultVerb, examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { list, printable } from '../../../base/cli/text.ts'
import { showPeerOverview } from '../../../mesh/network/index.ts'
import { registerProve } from './cli-prove.ts'
import { registerExport, registerVerify } from './cli-verify.ts'
import { describeGap } from '../gaps.ts'
import { journalStatus, listJournal, orderEntries, renewJournal } from '../routes.ts'
import type { JournalHead, JournalRow, OrderDocument } from '../schemas.ts'
import { describeEntry, describeState } from '../sentences.ts'
import { timeArgument } from '../../../base/cli/time-argument.ts'

const PEER = ['--peer <peer>', 'use the local copy of another node’s journal (name or peer id)'] as const
const KINDS = ['phase', 'event', 'call', 'seen']

export const register: Register = (program, io) => {
  const journal = program.command('journal').description('read and verify the tamper-evident journals of nodes')
  examples(journal, 'kairos journal', 'kairos journal ls --from 1h --kind call', 'kairos journal head')
  registerList(journal, io)
  registerTail(journal, io)
  routeVerb(journal, io, journalStatus, {
    description: 'show the size of the journal and the witnesses that have signed it',
    examples: ['kairos journal head'],
    text: headText,
  })
  routeVerb(journal, io, orderEntries, {
    description: 'show which of two entries provably came first',
    examples: ['kairos journal order one#12 two#40'],
    text: orderText,
  })
  registerProve(journal, io)
  registerVerify(journal, io)
  registerExport(journal, io)
  registerRenew(journal, io)
}

function registerRenew(journal: Command, io: Io): void {
  const command = journal
    .command('renew')
    .description(
      'abandon the journal and start a new one; use this if a witness knows entries that a restored node has lost',
    )
    .option('--yes', 'do not ask')
    .action(async ({ yes }: { yes?: true }) => {
      if (yes === undefined) await confirm(io, 'The node leaves its journal for good, and begins one with another key.')
      const head = await createClient(io).ask(renewJournal)
      await io.document(head, () => headText(head))
    })
  examples(command, 'kairos journal renew --yes')
}

interface ListFlags {
  from?: number
  to?: number
  kind?: string
  after?: number
  limit: number
  peer?: string
}

function registerList(journal: Command, io: Io): void {
  const command = defaultVerb(journal, 'ls')
    .description('list entries, oldest first; the latest entries unless a start is given')
    .option('--from <time>', 'start at this time, or this long ago', timeArgument)
    .option('--to <time>', 'end at this time', timeArgument)
    .option('--after <index>', 'after this entry', countArgument(0))
    .option('--kind <kind>', `one of ${KINDS.join(', ')}`)
    .option('--limit <n>', 'the maximum number of entries', countArgument(1, 10_000), 100)
    .option(...PEER)
    .action(async (flags: ListFlags) => {
      requireKind(flags.kind)
      const names = await askNames(io)
      const indexes: number[] = []
      let [last, hasEarlier] = ['', false]
      for await (const row of listRows(io, flags)) {
        ;[last, hasEarlier] = [row.time, hasEarlier || row.origin !== undefined]
        await io.row(row, (width) => rowText(row, width, names))
        indexes.push(row.index)
      }
      if (indexes.length === 0) advise(io, `no such entry; ${kairos('journal head')} tells when the journal begins`)
      if (hasEarlier) advise(io, 'an index with * belongs to an earlier journal, which --json names')
      if ((flags.from ?? flags.to) !== undefined)
        noteCut(io, await describeGap(createClient(io).ask(journalStatus), flags.from))
      if (indexes.length < flags.limit) return
      if (hasEarlier && flags.from !== undefined) noteCut(io, `there may be more: --from ${last}`)
      else if ((flags.from ?? flags.after) !== undefined) noteCut(io, `there may be more: --after ${indexes.at(-1)}`)
      else if (indexes[0]! > 0) noteCut(io, 'there may be earlier entries: --from TIME, or a higher --limit')
    })
  examples(command, 'kairos journal ls --from 2026-03-01 --to 2026-03-02', 'kairos journal ls --kind call --json')
}

/** A time may lie in an earlier journal. */
function listRows(io: Io, flags: ListFlags): AsyncIterable<JournalRow> {
  const hasTime = (flags.from ?? flags.to) !== undefined
  return createClient(io).rows(listJournal, hasTime ? { ...flags, earlier: true } : flags)
}

function registerTail(journal: Command, io: Io): void {
  const command = journal
    .command('tail')
    .description('print the last entries, then follow the journal until Ctrl-C')
    .option('--kind <kind>', `one of ${KINDS.join(', ')}`)
    .option('--limit <n>', 'how many past entries to print first', countArgument(1, 10_000), 10)
    .option(...PEER)
    .action(async (flags: Pick<ListFlags, 'kind' | 'limit' | 'peer'>) => {
      requireKind(flags.kind)
      const names = await askNames(io)
      for await (const row of createClient(io).rows(listJournal, { ...flags, follow: true }))
        await io.row(row, (width) => rowText(row, width, names))
    })
  examples(command, 'kairos journal tail --kind event', 'kairos journal tail --peer one --json')
}

function requireKind(kind: string | undefined): void {
  if (kind === undefined || KINDS.includes(kind)) return
  throw new CodedError('E_USAGE', `there is no kind "${kind}"`, { hint: `kinds: ${KINDS.join(', ')}` })
}

/** The names of the peers by their ids. It is empty for a token that may not list the peers. */
async function askNames(io: Io): Promise<Map<string, string>> {
  if (io.flags.json) return new Map()
  const overview = await createClient(io)
    .ask(showPeerOverview, { limit: 1000 })
    .catch(() => undefined)
  return new Map(overview?.peers.map(({ peerId, name }) => [peerId, name || peerId]))
}

function rowText(row: JournalRow, width: number | undefined, names: ReadonlyMap<string, string>): string {
  const { index, time, state, origin } = row
  const head = `${String(index).padStart(8)}${origin === undefined ? ' ' : '*'} ${time}  `
  const sentence = describeEntry(row).replace(/\w{40,}/g, (id) => names.get(id) ?? id)
  const lines = [`${head}${printable(sentence)}`, ...(state ? [`${' '.repeat(10)}${describeState(state)}`] : [])]
  return lines.map((line) => `${clipped(line, width ?? Infinity)}\n`).join('')
}

function orderText({ first, second, order, steps, epoch }: OrderDocument): string {
  const [one, other] = [printable(first), printable(second)]
  const said = {
    before: `${one} was there before ${other}`,
    after: `${other} was there before ${one}`,
    same: `${one} is ${other}`,
    concurrent: `concurrent: neither ${one} nor ${other} is proved to have been there before the other`,
  }
  const seen = steps.map(
    ({ name, index, time, seenName, size }) =>
      `${printable(name)}#${index}  ${time}  had seen ${size} entries of ${printable(seenName)}\n`,
  )
  if (epoch === null) return `${said[order]}\n${seen.join('')}`
  const [earlier, later] = order === 'before' ? [one, other] : [other, one]
  const node = later.slice(0, later.lastIndexOf('#'))
  return `${said[order]}\nepoch ${epoch.height} fixes ${earlier}\n${node}#${epoch.index}  ${epoch.time}  had that epoch\n`
}

function headText({ origin, size, root, waiting, from, to, witnesses, key }: JournalHead): string {
  return list([
    ['journal', origin],
    ['entries', `${size}${waiting === 0 ? '' : `, ${waiting} more wait for the disk`}`],
    ['from', from ?? '-'],
    ['to', to ?? '-'],
    ['root', root],
    ['key', key],
    ['checked by', witnesses.map(({ name, size: of }) => `${printable(name)} up to ${of}`).join(', ') || 'nobody yet'],
  ])
}
