import type { Command } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { createClient } from '../../base/cli/client.ts'
import { advise, noteCut, widthOf, type Io } from '../../base/cli/io.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { countArgument, examples, longFlag, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { staleFlag } from '../../base/cli/stale.ts'
import { counted, humanSize, printable, shellWord, someOf } from '../../base/cli/text.ts'
import { receivedText } from '../../mesh/shares/index.ts'
import {
  atArgument,
  contentMeant,
  keepArgument,
  plainName,
  tellSurprises,
  type NameHistoryDocument,
} from '../pins/index.ts'
import { registerIpns } from './cli-ipns.ts'
import { registerProofs } from './cli-prove.ts'
import {
  getName,
  keepVersions,
  listFollowed,
  listNames,
  removeName,
  renameName,
  revertName,
  setName,
  showNameHistory,
} from './routes.ts'
import type { NameDocument, NameListDocument, NameRemovalDocument, NameSetDocument } from './schemas.ts'

const CID = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
const OTHER = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy'
const LARGEST_PAGE = 1000
const AT = { value: 'version', parse: atArgument }
const KEEP = { value: 'rule', parse: keepArgument }
/** Only `add` gives the other parameters. */
const typedSet = { ...setName, params: setName.params.omit({ added: true, pin: true }) }

export const register: Register = (program, io) => {
  const name = program
    .command('name')
    .description('manage names and their versions; a name is accepted wherever a CID is')
  examples(name, 'kairos name ls', 'kairos name history survey', 'kairos cat survey~1/sites.csv')
  routeVerb(name, io, typedSet, {
    flags: { was: { value: 'cid' }, share: { value: 'cells' }, with: { value: 'cells' }, keep: KEEP },
    description:
      'make a CID the next version of a name, and pin it; a conflicting change is refused and shows the current value',
    examples: [
      `kairos name set site ${CID}`,
      `kairos name set site ${OTHER} --was ${CID}`,
      `kairos name set site ${CID} --share mesh`,
    ],
    meant: async (given, client) => ({
      ...given,
      name: plainName(given.name),
      cid: await contentMeant(client, given.cid),
    }),
    text(document) {
      return movedText(io, document)
    },
  })
  routeVerb(name, io, getName, {
    flags: { at: AT },
    description:
      'print the CID of a name: NAME, NAME~1 for the version before, CELL/NAME for another cell, or /ipns/… for an IPNS name',
    examples: ['kairos name get site', 'kairos name get site --at 7d', 'kairos name get home/site'],
    text: (document) => {
      for (const line of ipnsText(document)) io.note(line)
      return document.cid
    },
  })
  registerLs(name, io)
  registerHistory(name, io)
  registerChanges(name, io)
  routeVerb(name, io, listFollowed, {
    description: `list the names that pins follow (${kairos('pin add @NAME --follow')}) and their pinned versions`,
    examples: ['kairos name followed'],
    text: ({ name, held, next }) => printable(`${name}: ${held} is kept${next === null ? '' : ` until ${next} is`}`),
  })
  registerIpns(name, io)
  registerProofs(name, io)
}

function registerChanges(name: Command, io: Io): void {
  routeVerb(name, io, revertName, {
    flags: { at: { ...AT, help: 'the version with this number, or that of a time such as 7d' } },
    examples: ['kairos name revert survey', 'kairos name revert survey --at 3'],
    text: (document) => movedText(io, document),
    after({ name: text, version }) {
      if (version?.isNew && !io.flags.json) io.note(printable(`${text} is now at version ${version.number}`))
    },
  })
  routeVerb(name, io, removeName, {
    flags: { was: { value: 'cid' }, at: AT },
    warning: ({ name: text, at }) =>
      printable(
        at === undefined && !/~\d+$/.test(text)
          ? `This removes ${text} with all its versions.`
          : `This drops one version of ${text}.`,
      ),
    examples: ['kairos name rm survey', 'kairos name rm survey --at 3', `kairos name rm site --was ${CID}`],
    text: (document) => removedText(document),
    after({ stillPinned }) {
      if (stillPinned)
        advise(
          io,
          `the owner still pins, shares or publishes ${someOf(stillPinned)}; ${kairos('pin rm CID')} ends that`,
        )
    },
  })
  routeVerb(name, io, keepVersions, {
    flags: { keep: KEEP },
    examples: ['kairos name keep survey 5', 'kairos name keep survey 30d', 'kairos name keep survey all'],
    text: ({ name: text, count = 0, dropped }) =>
      printable(`${text} has ${counted(count, 'version')}, and has dropped ${dropped}`),
    after({ keep, dropped, isWaiting }) {
      if (!io.flags.json) io.note(ruleText(keep))
      if (isWaiting) io.note('Further versions go once the newest has its copies.')
      if (dropped > 0) advise(io, `a node frees their room when it needs it, or at once with ${kairos('repo gc')}`)
    },
  })
  routeVerb(name, io, renameName, {
    examples: ['kairos name mv IMG_0042.jpg wedding.jpg'],
    text: (document, _, given) => printable(`${given.name} is now called ${document.name}`),
  })
}

function registerHistory(name: Command, io: Io): void {
  const command = staleFlag(longFlag(name.command('history <name>'), io), io)
    .description('list the versions of a name, the newest first, with their authors, sizes and copies')
    .option('--limit <n>', 'how many to list, up to 1000; 100 by default', countArgument(1, LARGEST_PAGE))
    .option('--before <number>', 'continue before the version with this number', countArgument(1))
    .option('--all', 'list all pages')
    .action(async (text: string, { all, limit, before }: { all?: true; limit?: number; before?: number }) => {
      const client = createClient(io)
      const load = (from: number | undefined, most = limit) =>
        client.ask(showNameHistory, { name: text, limit: most, before: from, copies: true })
      if (all === undefined) {
        const document = await load(before)
        await io.document(document, (width) => historyText(document, width))
        if (document.keep !== undefined && !io.flags.json) io.note(ruleText(document.keep))
        if (document.next !== null && !io.flags.json) noteCut(io, `there are more: --before ${document.next}, or --all`)
        return
      }
      let next: number | null | undefined = before
      for (let isContinued = false; next !== null; isContinued = true) {
        const document: NameHistoryDocument = await load(next, limit ?? LARGEST_PAGE)
        if (io.flags.json) for (const row of document.versions) await io.row(row, () => '')
        else await io.write(historyText(document, widthOf(io), isContinued))
        next = document.next
      }
    })
  examples(command, 'kairos name history survey', 'kairos name history alpha/survey --all --json')
}

const ruleText = (keep: string | undefined): string =>
  keep === undefined ? 'This name keeps all its versions.' : `This name drops old versions, by the rule --keep ${keep}.`
const sizeText = (bytes: number | undefined): string => (bytes === undefined ? '-' : humanSize(bytes))
const copiesText = (total: { held: number; planned: number } | undefined): string =>
  total ? `${total.held} of ${total.planned}` : '-'

function historyText({ versions, names }: NameHistoryDocument, width?: number, isContinued = false): string {
  const hasExpiry = isContinued || versions.some(({ expires }) => expires !== undefined)
  const rows = versions.map(({ number, time, by, bytes, files, total, cid, expires = 'never' }) => [
    String(number ?? '-'),
    time,
    names[by] ?? by,
    sizeText(bytes),
    String(files ?? '-'),
    copiesText(total),
    cid,
    ...(hasExpiry ? [expires] : []),
  ])
  const header = ['VERSION', 'TIME', 'BY', 'SIZE', 'FILES', 'COPIES', 'CID', ...(hasExpiry ? ['EXPIRES'] : [])]
  return narrowTable(header, rows, width, { ids: ['CID', 'BY'], drop: ['FILES', 'BY'], isContinued })
}

interface LsFlags {
  start?: string
  limit?: number
  after?: string
  all?: true
}

function registerLs(name: Command, io: Io): void {
  const command = staleFlag(longFlag(name.command('ls [start]'), io), io)
    .description('list what the cell has stored by name and what other cells share with it, or the names with a prefix')
    .option('--limit <n>', 'how many to list, up to 1000; 100 by default', countArgument(1, LARGEST_PAGE))
    .option('--after <name>', 'continue after this name')
    .option('--all', 'list all pages')
    .action(async (start: string | undefined, { all, limit, after }: LsFlags) => {
      const client = createClient(io)
      const load = (from: string | undefined, most = limit) =>
        client
          .ask(listNames, { start: start && plainName(start), limit: most, after: from, sharing: true })
          .then((page) => {
            if (page.silent && !io.flags.json)
              io.note(`what ${page.silent.join(', ')} may share is missing, because no answer came`)
            if (page.partial && !io.flags.json)
              advise(
                io,
                `only the first names of ${page.partial.join(', ')} are listed; ${kairos(`name ls ${page.partial[0]}/START`)} lists others`,
              )
            return page
          })
      if (all === undefined) {
        const document = await load(after)
        await io.document(document, (width) => listText(io, document, width))
        if (document.next !== null && !io.flags.json)
          noteCut(io, `there are more: --after ${shellWord(document.next)}, or --all`)
        return
      }
      let next: string | null | undefined = after
      for (let isContinued = false; next !== null; isContinued = true) {
        const document: NameListDocument = await load(next, limit ?? LARGEST_PAGE)
        if (io.flags.json)
          for (const row of [...document.entries, ...(document.shared ?? []), ...(document.received?.rows ?? [])])
            await io.row(row, () => '')
        else await io.write(listText(io, document, widthOf(io), isContinued))
        next = document.next
      }
    })
  examples(command, 'kairos name ls', 'kairos name ls site --all --json')
}

function listText(
  io: Io,
  { entries, shared = [], received, names }: NameListDocument,
  width?: number,
  isContinued = false,
): string {
  const rows = [
    ...entries,
    ...shared.map((row): NameListDocument['entries'][0] => ({ ...row, ipns: null, follows: null })),
  ].map(({ name, cid, by, time, ipns, total, kind, count, bytes }) => [
    name,
    cid,
    names[by] ?? by,
    time,
    ipns ?? '-',
    copiesText(total),
    String(count ?? '-'),
    sizeText(bytes),
    kind ?? '-',
  ])
  const options = { ids: ['CID'], drop: ['IPNS', 'BY', 'KIND', 'TIME'], isContinued }
  const header = ['NAME', 'CID', 'BY', 'TIME', 'IPNS', 'COPIES', 'VERSIONS', 'SIZE', 'KIND']
  return narrowTable(header, rows, width, options) + (received ? receivedText(io, received, width) : '')
}

/** Prints details for people, apart from the CID that scripts read. */
function ipnsText({ ipns, follows }: NameDocument): string[] {
  return [
    ...(ipns === null ? [] : [`published as ${ipns}`]),
    ...(follows === null ? [] : [`follows ${follows.ipns}, last seen ${follows.seen}`]),
  ]
}

function movedText(io: Io, { name, cid, was, heldBack, audience, version }: NameSetDocument): string {
  if (heldBack !== undefined) io.note(`the public site keeps its old version: ${heldBack}`)
  if (audience) io.note(`${name} and its content are shared with ${audience.join(', ')}.`)
  if (version) tellSurprises(io, cid, version)
  if (io.flags.quiet !== undefined) return cid
  if (was === cid) return printable(`${name} is ${cid} already`)
  return `${printable(name)} is ${cid}${was === null ? '' : `\nbefore it was ${was}`}`
}

function removedText({ name, cid, number, now = null }: NameRemovalDocument): string {
  return printable(
    now === null
      ? `${name} is removed; it was ${cid}`
      : `dropped version ${number} of ${name}, whose newest version is ${now}`,
  )
}
