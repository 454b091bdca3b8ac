import { Option, type Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import {
  examples,
  listArgument,
  countArgument,
  longFlag,
  sizeArgument,
  type Register,
} from '../../../base/cli/program.ts'
import { timeArgument } from '../../../base/cli/time-argument.ts'
import {
  addPin,
  updatePin,
  getPin,
  listPins,
  listPinStatuses,
  showPinStatus,
  planRepairs,
  recoverPins,
  type PinPage,
} from '../routes.ts'
import type {
  MarkOptions,
  PinDocument,
  PinOptions,
  PinMode,
  PinListDocument,
  PinStatusDocument,
  PinStatusListDocument,
  PinStatus,
} from '../schemas.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import { advise, noteCut, widthOf, type Io } from '../../../base/cli/io.ts'
import { pinText, pinsText, remainingText, statusText, planText } from '../text.ts'
import { optionsOf, pinFlags, waitFlags, waitOf, metadataOption, type PinFlags, type WaitFlags } from './cli-flags.ts'
import { showWaiting } from './cli-waiting.ts'
import { contentPath, isNamed } from '../../../../protocols/shared/content-path.ts'
import { followName } from '../follow-routes.ts'
import { atFlag, contentMeant, nameForAt } from '../meant.ts'
import { narrowTable } from '../../../base/cli/narrow.ts'
import { resolveName, showNameHistory } from '../name-routes.ts'
import { type Resolved } from '../name-schemas.ts'
import { each, type Show } from './cli-each.ts'
import { registerRm } from './cli-rm.ts'
import type { GivenParams } from '../../../base/http/route.ts'
import { askRole, noteOwnView, type OwnView } from '../../../base/cli/own-view.ts'
import { staleFlag } from '../../../base/cli/stale.ts'
import { counted, printable, shellWord, someOf } from '../../../base/cli/text.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import { peerFlag } from '../../../base/cli/peer-flag.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'

export const register: Register = (program, io) => {
  const pin = program.command('pin').description('manage pins, the content that the cell keeps')
  examples(pin, 'kairos pin ls', 'kairos pin status --filter pin_error')
  for (const registerOne of [
    registerAdd,
    registerRm,
    registerUpdate,
    registerLs,
    registerStatus,
    registerRecover,
    registerPlan,
  ])
    registerOne(pin, io)
}

const OWN_PINS: OwnView = { what: 'pins', roles: ['witness'] }
const CID = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
const OTHER = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy'

interface AddFlags extends PinFlags, WaitFlags {
  name?: string
  mode?: PinMode
  origins?: string[]
  local?: true
  follow?: true
  public?: boolean
  confirmPublic?: true
  share?: string[]
  confirmShare?: true
  outside?: true
  maxSize?: number
  with?: string[]
  without?: string[]
}

function registerAdd(pin: Command, io: Io): void {
  const command = pin
    .command('add <cid...>')
    .description('pin content (CID or CID/path), or change an existing pin')
    .option('--name <name>', 'a label for the pin; need not be unique')
    .addOption(
      new Option('--mode <mode>', 'pin the whole DAG, or only its root block').choices(['recursive', 'direct']),
    )
    .option('--origins <addresses>', 'comma-separated multiaddrs of peers that have the content', listArgument)
    .option('--local', 'on a light node, pin on this node only instead of in its cell')
    .option('--follow', 'for a @NAME, also pin each new version; the previous one stays until the new one is pinned')
    .option('--with <cells>', `have these other operators keep a copy; see ${kairos('host')}`, listArgument)
    .option('--without <cells>', 'have these operators release their copy', listArgument)
    .option(
      '--share <cells>',
      'let these other operators read it; `mesh` means all, and `none` ends that',
      listArgument,
    )
    .option(
      '--confirm-share',
      'share content even if no member has made its blocks, as after a CAR import; this includes all that it links to',
    )
    .option('--public', 'let anybody read the content from a gateway of the cell')
    .option('--no-public', 'make a public pin private again')
    .option(
      '--confirm-public',
      'publish content even if no member has made its blocks, as after a CAR import; this includes all that it links to',
    )
    .option('--outside', 'fetch what the mesh lacks from the sources in ipfs.gateways and ipfs.routers')
    .option('--max-size <size>', 'with --outside, fetch at most this much; 1GiB by default', sizeArgument)
  spelled(command, { maxBytes: '--max-size' })
  waitFlags(pinFlags(command)).action((paths: string[], flags: AddFlags) =>
    each(io, paths, (path, show) => add(io, path, flags, show)),
  )
  examples(
    command,
    `kairos pin add ${CID} --name hello --replication 1`,
    `kairos pin add ${CID} --rmin 2 --rmax 3 --for 30d --metadata team=sky --wait --wait-timeout 5m`,
    `kairos pin add ${CID} --share beta`,
    `kairos pin add ${CID} --with beta --wait`,
    'kairos pin add @site --follow',
    `kairos pin add ipfs://${CID} --outside --public --wait`,
  )
}

async function add(io: Io, text: string, flags: AddFlags, show: Show): Promise<void> {
  const { name, mode, origins, local, share, confirmShare } = flags
  const wait = waitOf(flags)
  const marks = {
    public: flags.public,
    confirmPublic: flags.confirmPublic,
    outside: flags.outside,
    maxBytes: flags.maxSize,
  }
  if (marks.maxBytes !== undefined && !marks.outside) throw new CodedError('E_USAGE', '--max-size needs --outside')
  const client = createClient(io)
  const meant = await contentMeant(client, text)
  const options = { name, mode, origins, ...optionsOf(flags) }
  if (flags.follow !== undefined) {
    if (local !== undefined) throw new CodedError('E_USAGE', 'only a cell can follow a name: leave out --local')
    if (flags.with ?? flags.without)
      throw new CodedError('E_USAGE', 'a host keeps one fixed version, so leave out --follow')
    if (share !== undefined)
      throw new CodedError('E_USAGE', 'the versions of a name are shared with that name: leave out --share', {
        hint: `run ${kairos('name set NAME CID --share CELLS')}`,
      })
    const pin = await followed(client, meant, options as PinOptions, marks)
    if (marks.public === true && !marks.outside && /\//.test(meant))
      io.note('a pin that follows a foreign name publishes only blocks that came from outside; see --outside')
    if (wait === undefined) return told(io, pin, show)
    // Waiting through `addPin` would add a claim of the owner, and this version would stay for good.
    const { untilPinned } = await import('../wait.ts')
    return showWaiting(
      io,
      untilPinned(() => client.ask(showPinStatus, { path: pin.cid }), wait, io.signal),
    )
  }
  const request = {
    path: meant,
    local,
    ...options,
    ...marks,
    share,
    confirmShare,
    with: flags.with,
    without: flags.without,
  }
  if (wait === undefined) {
    const pin = await client.ask(addPin, request)
    if (typeof options.expiresInSeconds === 'number' && pin.expires === null && pin.added !== undefined)
      io.note(
        printable(
          `it does not expire while it is a version of ${someOf(Object.keys(pin.added))}; ${kairos('name rm')} drops a version`,
        ),
      )
    if (flags.without === undefined || flags.with !== undefined) return told(io, pin, show)
    io.note(printable(`the copy at ${flags.without.join(', ')} will be released`))
    return shown(io, pin, show)
  }
  return showWaiting(io, client.rows(addPin, { ...request, wait }))
}

async function followed(client: Client, path: string, pin: PinOptions, marks: MarkOptions): Promise<PinDocument> {
  if (!isNamed(path))
    throw new CodedError('E_USAGE', `${path} is not a name that can be followed`, { hint: 'give @NAME or @CELL/NAME' })
  return client.ask(followName, { name: path, pin, ...marks })
}

function registerUpdate(pin: Command, io: Io): void {
  const command = pin
    .command('update <from> <to>')
    .description('pin a new CID with the options of an existing pin, and unpin the old CID once the new one is held')
    .option('--keep', 'keep the old CID pinned')
    .action(async (before: string, after: string, { keep }: { keep?: true }) => {
      const client = createClient(io)
      const [from, to] = [await contentMeant(client, before), await contentMeant(client, after)]
      const pin = await client.ask(updatePin, { from, to, keep })
      await (keep ? told : shown)(io, pin, io.document)
      if (keep !== undefined || io.flags.json !== undefined || io.flags.quiet !== undefined) return
      const left = await client.ask(getPin, { path: from }).catch(() => undefined)
      if (left?.claims !== undefined && left.cid !== pin.cid) io.note(remainingText(left.cid, left.claims))
    })
  examples(command, `kairos pin update ${CID} ${OTHER}`, `kairos pin update ${CID} ${OTHER} --keep`)
}

async function told(io: Io, pin: PinDocument, show: Show): Promise<void> {
  if (io.flags.quiet === undefined && io.flags.json === undefined)
    advise(
      io,
      `${pin.allocations.length > 0 ? 'agreed' : 'kept on this node only'}; ${kairos('pin status')} tells when it is held`,
    )
  await shown(io, pin, show)
}

async function shown(io: Io, pin: PinDocument, show: Show): Promise<void> {
  await show(pin, (width) => (io.flags.quiet === undefined ? pinText(pin, width) : pin.cid))
}

const LARGEST_PAGE = 1000
const USUAL_PAGE = 100
const PAGING = ['features', 'limit', 'after', 'order', 'stale']

interface LookFlags {
  name?: string
  metadata?: Record<string, string>
  mode?: PinMode
  type?: PinMode | 'all'
  allocatedTo?: string
  createdAfter?: number
  createdBefore?: number
  order?: PinPage['order']
  limit?: number
  after?: string
  all?: true
  features?: true
  filter?: PinStatus[]
  local?: true
}

function lookFlags(command: Command, io: Io): Command {
  return staleFlag(longFlag(command, io), io)
    .option('--name <start>', 'only pins whose label, or one of whose names, has this prefix')
    .addOption(metadataOption('only pins with this metadata; repeatable'))
    .addOption(new Option('--mode <mode>', 'only pins of this mode').choices(['recursive', 'direct']))
    .addOption(new Option('--type <mode>', 'same as --mode, as in Kubo').choices(['recursive', 'direct', 'all']))
    .option('--allocated-to <peer>', 'only pins allocated to this node (peer id or name)')
    .option(
      '--created-after <time>',
      'only pins made since this time, or since this long ago, such as 7d',
      timeArgument,
    )
    .option('--created-before <time>', 'only pins made before this time, or before this long ago', timeArgument)
    .addOption(new Option('--order <order>', 'the field to sort by').choices(['cid', 'name', 'created']))
    .option('--limit <n>', 'how many to list, up to 1000; 100 by default', countArgument(1))
    .option('--after <cursor>', 'continue from the cursor that the previous page printed')
    .option('--all', 'list all pages')
    .option('--features', 'also list the pins of folders, jobs, glyphs, models and other features')
}

function registerLs(pin: Command, io: Io): void {
  const command = pin
    .command('ls [cid]')
    .description('list the agreed pins, or show one')
    .option('--local', 'list what this node stores itself')
  lookFlags(command, io).action(async (text: string | undefined, flags: LookFlags) => {
    const client = createClient(io)
    if (text !== undefined) {
      const document = await client.ask(getPin, { path: await contentMeant(client, text) })
      await io.document(document, (width) => textOf(io, [document], () => pinText(document, width)))
      return tellOfHistory(io, client, text)
    }
    const role = await askRole(client)
    noteOwnView(io, role, OWN_PINS)
    let hidden = 0
    await pages(io, flags, {
      load: (page) => client.ask(listPins, io.flags.quiet ? page : { ...page, sizes: true }),
      rowsOf: ({ pins, memory = 0 }: PinListDocument) => ((hidden = memory), pins),
      text: (pins, isFirst) => textOf(io, pins, () => pinsText(pins, isFirst, widthOf(io))),
    })
    if (hidden > 0 && !io.flags.json)
      advise(io, `${kairos('memory ls')} lists ${counted(hidden, 'more pin')}, of snapshots and journals.`)
    if (role === 'light' && !flags.local && !io.flags.json && !io.flags.quiet) await showOwnPins(io, client, flags)
  })
  examples(
    command,
    'kairos pin ls',
    'kairos pin ls --name hello --metadata team=sky --order created',
    'kairos pin ls --local --created-after 7d',
    'kairos pin ls --all --json',
  )
}

/** Lists the other versions, if the text is a name that has some. */
async function tellOfHistory(io: Io, client: Client, text: string): Promise<void> {
  if (io.flags.json || io.flags.quiet || contentPath(text) !== undefined) return
  const { name, number = 1, kind } = await client.ask(resolveName, { path: text }).catch(() => ({}) as Resolved)
  if (name === undefined || kind === 'foreign' || number === 1) return
  const { versions, next } = await client.ask(showNameHistory, { name })
  const others = versions.filter((version) => version.number !== number)
  const rows = others.map((version) => [String(version.number), version.time, version.cid])
  if (rows.length > 0)
    await io.write(
      `\nOther versions, which stay pinned:\n${narrowTable(['VERSION', 'TIME', 'CID'], rows, widthOf(io), { ids: ['CID'] })}`,
    )
  if (next !== null) noteCut(io, `${kairos(`name history ${shellWord(name)} --all`)} lists them all`)
}

/** `pin add --local` makes pins that the cell does not list. */
async function showOwnPins(io: Io, client: Client, flags: LookFlags): Promise<void> {
  const { pins, next } = await client.ask(listPins, { ...queryOf(flags), after: undefined, local: true })
  if (pins.length === 0) return
  await io.write(`\nOn this node only:\n${pinsText(pins, true, widthOf(io))}`)
  if (next !== null) advise(io, `${kairos('pin ls --local')} lists the pins that this node keeps by itself`)
}

/** IPFS Cluster's names for groups of states. */
const GROUPS: Readonly<Record<string, PinStatus[]>> = {
  error: ['pin_error', 'unpin_error', 'cluster_error'],
  queued: ['pin_queued', 'unpin_queued'],
}

function statusesArgument(text: string, before?: string[]): string[] {
  return listArgument(text, before).flatMap((word) => GROUPS[word] ?? [word])
}

function registerStatus(pin: Command, io: Io): void {
  const command = pin
    .command('status [cid]')
    .description('show the status of each copy of one or all pins, with its error and its last audit')
    .option('--local', 'only on this node')
    .option(
      '--filter <statuses>',
      'only pins with a copy in one of these states, such as pinning,pin_error',
      statusesArgument,
    )
  spelled(lookFlags(peerFlag(atFlag(command), io, 'pins'), io), { statuses: '--filter' }).action(
    async (text: string | undefined, { at, ...flags }: LookFlags & { at?: string }) => {
      const client = createClient(io)
      const show = (rows: PinStatusDocument[]) =>
        textOf(io, rows, () => rows.map((row) => statusText(row, Date.now(), widthOf(io))).join('\n'))
      if ((text ?? at) !== undefined) {
        const path = await contentMeant(client, nameForAt(text), at)
        const document = await client.ask(showPinStatus, { path, local: flags.local })
        return io.document(document, () => show([document]))
      }
      noteOwnView(io, await askRole(client), OWN_PINS)
      return pages(io, flags, {
        load: (page) => client.ask(listPinStatuses, page),
        rowsOf: ({ statuses }: PinStatusListDocument) => statuses,
        text: (rows, isFirst) => `${isFirst || rows.length === 0 || io.flags.quiet ? '' : '\n'}${show(rows)}`,
      })
    },
  )
  examples(
    command,
    `kairos pin status ${CID}`,
    'kairos pin status --filter pinning,pin_error',
    'kairos pin status --local --all --json',
  )
}

/** With `-q`, only the CIDs are printed. */
function textOf({ flags }: Io, rows: { cid: string }[], text: () => string): string {
  return flags.quiet === undefined ? text() : rows.map(({ cid }) => `${cid}\n`).join('')
}

interface Pages<D extends { next: string | null }, R> {
  load(page: GivenParams<typeof listPinStatuses>): Promise<D>
  rowsOf(document: D): R[]
  text(rows: R[], isFirst: boolean): string
}

/** Prints one page, or streams all pages. */
async function pages<D extends { next: string | null }, R>(
  io: Io,
  flags: LookFlags,
  { load, rowsOf, text }: Pages<D, R>,
): Promise<void> {
  const query = queryOf(flags)
  if (flags.all === undefined) {
    const limit = flags.limit ?? USUAL_PAGE
    const document = await load(query)
    const rows = rowsOf(document)
    // A node answers with a short page when its search takes long, and a light node always does above 100 pins.
    while (document.next !== null && rows.length < limit) {
      const more = await load({ ...query, limit: limit - rows.length, after: document.next })
      rows.push(...rowsOf(more))
      document.next = more.next
    }
    await io.document(document, () => text(rows, true))
    // Pins follow the cursor, but nobody has checked that a filter matches one of them.
    const isFiltered = Object.entries(query).some(([key, value]) => value !== undefined && !PAGING.includes(key))
    if (document.next !== null && !io.flags.json)
      noteCut(io, `there ${isFiltered ? 'may be' : 'are'} more: --after ${shellWord(document.next)}, or --all`)
    return
  }
  let after = flags.after
  for (let isFirst = true; isFirst || after !== undefined; isFirst = false) {
    const document = await load({ ...query, limit: flags.limit ?? LARGEST_PAGE, after })
    const rows = rowsOf(document)
    if (io.flags.json) for (const row of rows) await io.row(row, () => '')
    else await io.write(text(rows, isFirst))
    after = document.next ?? undefined
  }
}

function queryOf({
  filter,
  type,
  all: _all,
  createdAfter,
  createdBefore,
  ...given
}: LookFlags): GivenParams<typeof listPinStatuses> {
  const { long: _long, peer: _peer, ...flags } = given as typeof given & { long?: true; peer?: string }
  const mode = flags.mode ?? (type === 'all' ? undefined : type)
  const isoOf = (ms: number | undefined) => (ms === undefined ? undefined : new Date(ms).toISOString())
  // Whoever filters by a label, by metadata or by a fault has asked for every pin that matches.
  const features = (flags.features ?? flags.name ?? flags.metadata ?? filter) === undefined ? false : undefined
  return {
    ...flags,
    features,
    mode,
    statuses: filter,
    createdAfter: isoOf(createdAfter),
    createdBefore: isoOf(createdBefore),
  }
}

function registerRecover(pin: Command, io: Io): void {
  routeVerb(pin, io, recoverPins, {
    arguments: ['path'],
    flags: { path: { value: 'cid' }, local: { help: 'only on this node' } },
    examples: ['kairos pin recover', `kairos pin recover ${CID} --local`],
    meant: async ({ path, local }, client) => ({
      path: path === undefined ? path : await contentMeant(client, path),
      local,
    }),
    text: ({ recovered }) => `${recovered} ${recovered === 1 ? 'is' : 'are'} tried again`,
  })
}

function registerPlan(pin: Command, io: Io): void {
  routeVerb(pin, io, planRepairs, {
    description: 'show which copies repair and rebalancing would move, and why; nothing is changed',
    flags: { limit: { help: 'how many moves, and pins with too few copies, to list; 1000 of each by default' } },
    examples: ['kairos pin plan', 'kairos pin plan --json'],
    isTable: true,
    ownView: OWN_PINS,
    text: (document, width, _, role) => (role === undefined ? planText(document, width) : ''),
    cut({ moves, short, lacking = [], more, moreShort = 0 }) {
      if (more + moreShort === 0 || io.flags.json) return undefined
      const all = Math.max(moves.length + more, (lacking.length || short.length) + moreShort)
      return `there are ${more} more moves and ${moreShort} more short pins: --limit ${all}`
    },
  })
}
