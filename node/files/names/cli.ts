import type { Command } from 'commander'
import { createClient } from '../../base/cli/client.ts'
import { noteCut, widthOf, type Io } from '../../base/cli/io.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { countArgument, examples, longFlag, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { staleFlag } from '../../base/cli/stale.ts'
import { printable } from '../../base/cli/text.ts'
import { contentMeant, plainName } from '../pins/index.ts'
import { registerIpns } from './cli-ipns.ts'
import { registerProofs } from './cli-prove.ts'
import { getName, listFollowed, listNames, removeName, setName, showNameHistory } from './routes.ts'
import type { NameDocument, NameListDocument, NameSetDocument } from './schemas.ts'

const CID = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
const OTHER = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy'
const LARGEST_PAGE = 1000

export const register: Register = (program, io) => {
  const name = program.command('name').description('manage names for content; @NAME is accepted wherever a CID is')
  examples(name, `kairos name set site ${CID}`, 'kairos cat @site', 'kairos name ls')
  routeVerb(name, io, setName, {
    flags: { was: { value: 'cid' }, share: { value: 'cells' }, with: { value: 'cells' } },
    description: 'point a name at a CID, and pin it; a conflicting change is refused and shows the current value',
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
      if (document.heldBack !== undefined) io.note(`the public site keeps its old version: ${document.heldBack}`)
      if (document.audience)
        io.note(`${document.name} and its content are shared with ${document.audience.join(', ')}.`)
      return io.flags.quiet === undefined ? setText(document) : document.cid
    },
  })
  routeVerb(name, io, getName, {
    description: 'print the CID of a name: NAME, CELL/NAME for another cell, or /ipns/… for an IPNS name',
    examples: ['kairos name get site', 'kairos name get home/site'],
    text: (document) => {
      for (const line of ipnsText(document)) io.note(line)
      return document.cid
    },
  })
  registerLs(name, io)
  routeVerb(name, io, removeName, {
    flags: { was: { value: 'cid' } },
    description: 'remove a name and its claim on the content; other claims stay',
    examples: ['kairos name rm site', `kairos name rm site --was ${CID}`],
    meant: async (given) => ({ ...given, name: plainName(given.name) }),
    text: (document) => removedText(document),
  })
  registerHistory(name, io)
  routeVerb(name, io, listFollowed, {
    description: 'list the names that pins follow (`kairos pin add @NAME --follow`) and their pinned versions',
    examples: ['kairos name followed'],
    text: ({ name, held, next }) => printable(`${name}: ${held} is kept${next === null ? '' : ` until ${next} is`}`),
  })
  registerIpns(name, io)
  registerProofs(name, io)
}

function registerHistory(name: Command, io: Io): void {
  routeVerb(name, io, showNameHistory, {
    description: 'list the latest versions of a name, who set them, and when',
    examples: ['kairos name history site'],
    isTable: true,
    text: ({ versions, names }, width) =>
      narrowTable(
        ['TIME', 'BY', 'CID'],
        versions.map(({ cid, by, time }) => [time, names[by] ?? by, cid]),
        width,
        { ids: ['CID', 'BY'] },
      ),
  })
}

interface LsFlags {
  start?: string
  limit?: number
  after?: string
  all?: true
}

function registerLs(name: Command, io: Io): void {
  const command = staleFlag(longFlag(name.command('ls [start]'), io), io)
    .description('list the names of the cell and those that other cells share with it, or those with a prefix')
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
            return page
          })
      if (all === undefined) {
        const document = await load(after)
        await io.document(document, (width) => listText(document, width))
        if (document.next !== null && !io.flags.json) noteCut(io, `there are more: --after ${document.next}, or --all`)
        return
      }
      let next: string | null | undefined = after
      for (let isContinued = false; next !== null; isContinued = true) {
        const document: NameListDocument = await load(next, limit ?? LARGEST_PAGE)
        if (io.flags.json)
          for (const row of [...document.entries, ...(document.shared ?? [])]) await io.row(row, () => '')
        else await io.write(listText(document, widthOf(io), isContinued))
        next = document.next
      }
    })
  examples(command, 'kairos name ls', 'kairos name ls site --all --json')
}

function listText({ entries, shared = [], names }: NameListDocument, width?: number, isContinued = false): string {
  const rows = [...entries, ...shared.map((row) => ({ ...row, ipns: null }))].map(
    ({ name, cid, by, time, ipns, total }) => [
      name,
      cid,
      names[by] ?? by,
      time,
      ipns ?? '-',
      total ? `${total.held} of ${total.planned}` : '-',
    ],
  )
  const options = { ids: ['CID'], drop: ['IPNS', 'TIME', 'BY'], isContinued }
  return narrowTable(['NAME', 'CID', 'BY', 'TIME', 'IPNS', 'COPIES'], rows, width, options)
}

/** Prints details for people, apart from the CID that scripts read. */
function ipnsText({ ipns, follows }: NameDocument): string[] {
  return [
    ...(ipns === null ? [] : [`published as ${ipns}`]),
    ...(follows === null ? [] : [`follows ${follows.ipns}, last seen ${follows.seen}`]),
  ]
}

function setText({ name, cid, was }: NameSetDocument): string {
  if (was === cid) return `${name} is ${cid} already`
  return `${name} is ${cid}${was === null ? '' : `\nbefore it was ${was}`}`
}

function removedText({ name, cid }: NameDocument): string {
  return printable(`${name} is removed; it was ${cid}`)
}
