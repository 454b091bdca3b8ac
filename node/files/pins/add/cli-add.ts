import { basename, dirname, resolve } from 'node:path'
import {
  type AddPinRow,
  type PinStatusDocument,
  expiryFlag,
  replicationFlags,
  waitFlags,
  type WaitFlags,
  showWaiting,
} from '../../pins/index.ts'
import { command as commandOf, elsewhere, formatCommand, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { AddRow } from '../../content/index.ts'
import type { listMembers } from '../../../mesh/cell/index.ts'
import { createClient } from '../../../base/cli/client.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import { examples, type Register, listArgument } from '../../../base/cli/program.ts'
import type { Progress } from '../../../base/cli/progress.ts'
import { printable } from '../../../base/cli/text.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import { keepArgument, tellOfVersions } from '../cli/cli-versions.ts'
import type { VersionOutcome } from '../schemas.ts'
import { checkSourceFlags, readSources, sourceFlags, type SourceFlags } from './cli-sources.ts'
import { warn } from './tree-summary.ts'

interface Flags extends WaitFlags, SourceFlags {
  pin?: boolean
  public?: true
  share?: string[]
  with?: string[]
  rmin?: number
  rmax?: number
  for?: number | 'never'
  keep?: string
  allowEmpty?: true
}

/** The flags, and what the node has answered. */
type Job = Flags & {
  pinName: string | undefined
  shared?: Extract<AddPinRow, { pin: unknown }>['shared']
  hosts?: PinStatusDocument['hosts']
  versions: [cid: string, outcome: VersionOutcome][]
  /** The holders of a pin that has fewer of them than it may have. */
  fewHolders?: string[]
}

export const register: Register = (program, io) => {
  const command = spelled(sourceFlags(program.command('add <path...>')), { pinName: '--name', name: '--name' })
    .description('add files and directories, each as the next version of its name, and pin them; - reads stdin')
    .option('-Q, --quieter', 'print only the last CID')
    .option('--name <name>', 'the name of which it is a version; by default that of the file or directory')
    .option('--keep <rule>', 'from now on, keep this many versions (5), those of this time (30d), or all', keepArgument)
    .option('--allow-empty', 'let a directory without files follow a version with files')
    .option('--pin', 'also print each pin; the content is pinned anyway, permanently unless --for is given')
    .option('--no-pin', 'do not pin the content, so that garbage collection may remove it')
    .option('--public', 'let anybody read the content from a gateway of the cell')
    .option('--share <cells>', 'let these other operators read the content; `mesh` means all', listArgument)
    .option(
      '--with <cells>',
      'share the content by its name, and have these operators keep a copy of each version',
      listArgument,
    )
  waitFlags(expiryFlag(replicationFlags(command))).action((paths: string[], flags: Flags) => add(io, paths, flags))
  examples(
    command,
    'kairos add hello.txt',
    'kairos add -r survey --keep 5',
    'kairos add -r -w photos',
    'echo hello | kairos add -Q - --name hello.txt',
    'kairos add hello.txt --rmin 2 --wait',
    'kairos add -r survey --with beta,gamma',
    'kairos add -r survey --name survey --share mesh',
    'kairos add -r site --public',
    'kairos add -r photos --cid-version 0',
    'kairos add -r photos --ignore "*.tmp" --preserve-mtime',
    'kairos add --car photos.car',
  )
}

async function add(io: Io, paths: string[], flags: Flags): Promise<void> {
  checkFlags(paths, flags)
  const [path = '-', ...others] = paths
  const ownName = flags.with && path !== '-' && others.length === 0 ? basename(resolve(path)).toLowerCase() : undefined
  const job: Job = { ...flags, pinName: flags.name ?? ownName, versions: [] }
  // As a path, a name with a slash would put directories around the content, and the name would stand for those.
  const { name, ...unnamed } = flags
  const source = name?.includes('/') && !flags.wrapWithDirectory ? unnamed : flags
  const { rows, progress, summarize } = readSources(io, paths, source, paramsOf(paths, job))
  await showWaiting(io, showRows(io, rows, progress, job), {
    asRow: (status) => ({ status }),
    isSilent: flags.quieter !== undefined,
  })
  progress.clear()
  await summarize()
  tellOfVersions(io, job.versions, flags.quieter !== undefined)
  if (flags.quieter !== undefined) return
  if (job.fewHolders && !io.flags.json && !io.flags.quiet) await tellOfQuarantine(io, job.fewHolders)
  tellOfSharing(io, job)
}

async function tellOfQuarantine(io: Io, holders: string[]): Promise<void> {
  // The content is pinned, so the command succeeds even if its token may not list the members.
  const listed = await createClient(io)
    .ask<typeof listMembers>({ method: 'GET', path: '/api/v1/members', accepts: [] }, { stale: true })
    .catch(() => undefined)
  for (const { peerId, name, quarantinedUntil } of listed?.members ?? []) {
    if (quarantinedUntil === undefined || holders.includes(peerId)) continue
    const shown = printable(name || peerId)
    const release = commandOf('member release', [shown])
    advise(
      io,
      suggest`${shown} gets no new copies, because it keeps losing contact and is in quarantine; ${release} ends that`,
    )
  }
}

function noteHolders(job: Job, { replicationMax }: { replicationMax: number }, holders: string[]): void {
  // A negative maximum asks for a copy on every member.
  if (holders.length > 0 && (holders.length < replicationMax || replicationMax < 0)) job.fewHolders = holders
}

function tellOfSharing(io: Io, { shared, hosts = [], pinName, ...flags }: Job): void {
  const allow = elsewhere('host allow', [`${shared?.cell}`, '--space', 'SIZE'], { on: 'cells' })
  for (const { host, state, message } of hosts) {
    if (state === 'refused' || state === 'full')
      warn(io, `${host} has no copy of this version. It gets one when its operator runs ${formatCommand(allow)}.`)
    if (state === 'full') warn(io, printable(`${message}.`))
  }
  if (hosts.some(({ state }) => state === 'full') && flags.versions.some(([, { number = 1 }]) => number > 1))
    warn(
      io,
      suggest`Earlier versions take space there too. ${elsewhere('du', [`${shared?.cell}`], { on: 'cells' })} shows them to that operator.`
        .text,
    )
  const readers = [...new Set([flags.share ?? [], flags.with ?? []].flat())].filter((word) => word !== 'none')
  if (readers.length === 0) return
  if (shared?.isReadable === false)
    warn(io, `Others cannot read this version by name yet. ${kairos('status')} shows who is away, or what is awaited.`)
  const next = shared
    ? ` as @${shared.cell}/${pinName}; repeat this command to publish a new version`
    : ` by its CID, which ${kairos('share ls')} shows them; with one path, add --name NAME to share a name too`
  advise(io, `shared with ${readers.join(', ')}${next}`)
}

/** Prints every row except the progress of a wait, which the caller shows. */
async function* showRows(
  io: Io,
  rows: AsyncIterable<AddRow | AddPinRow>,
  progress: Progress,
  job: Job,
): AsyncGenerator<PinStatusDocument> {
  // Without `--pin`, standard output has only the added files, as that of `ipfs add` has.
  const { quieter, pin: showsPins } = job
  let last: AddRow | undefined
  const showLast = async () => {
    if (last !== undefined && quieter !== undefined) await io.row(last, () => last?.cid ?? '')
    last = undefined
  }
  for await (const row of rows) {
    progress.clear()
    if ('cid' in row) last = row
    else await showLast()
    if ('pin' in row && row.pin.allocations.length === 0 && !io.flags.json)
      io.note('this node keeps the pin by itself, and its cell does not know it')
    if ('pin' in row) job.shared = row.shared
    if ('pin' in row) noteHolders(job, row.pin, row.pin.allocations)
    if ('status' in row)
      noteHolders(
        job,
        row.status,
        row.status.copies.map(({ peerId }) => peerId),
      )
    if ('pin' in row && row.pin.version) job.versions.push([row.pin.cid, row.pin.version])
    if ('status' in row && row.version) job.versions.push([row.status.cid, row.version])
    if ('pending' in row)
      warn(
        io,
        `${row.pending.cid} is not pinned yet: ${row.pending.reason}. Only this node has it, and keeps it until its cell has a copy.`,
      )
    if ('status' in row) job.hosts = row.status.hosts
    if ('status' in row) yield row.status
    else if (quieter === undefined && (showsPins || 'cid' in row)) await io.row(row, () => describe(row, io))
  }
  progress.clear()
  await showLast()
}

function checkFlags(paths: string[], flags: Flags): void {
  checkSourceFlags(paths, flags)
  const { name, pin, car, onlyHash } = flags
  const refuse = (message: string): never => {
    throw new CodedError('E_USAGE', message)
  }
  const isOfPin = [
    flags.rmin,
    flags.rmax,
    flags.for,
    flags.wait,
    flags.public,
    flags.share,
    flags.with,
    flags.keep,
  ].some((flag) => flag !== undefined)
  if (pin === false && isOfPin)
    refuse('--rmin, --rmax, --for, --keep, --wait, --public, --share and --with need a pin, so leave out --no-pin')
  if (flags.with !== undefined && name === undefined && (paths.length > 1 || paths[0] === '-'))
    refuse('--with needs exactly one path, or stdin and --name')
  if (flags.keep !== undefined && name === undefined && (paths[0] === '-' || (car ?? flags.wrapWithDirectory)))
    refuse('stdin, -w and --car make no name, so --keep needs --name')
  if (onlyHash !== undefined && (pin === true || isOfPin || car !== undefined))
    refuse('--only-hash stores nothing, so nothing can be pinned')
}

/** Several files are told by their directory. The node remembers it, to notice when a name comes from elsewhere. */
function sourceOf(paths: string[]): string | undefined {
  if (paths[0] === '-') return undefined
  if (paths.length === 1) return resolve(paths[0]!)
  return `${[...new Set(paths.map((path) => dirname(resolve(path))))].sort().join(' or ').slice(-1024)}/`
}

function paramsOf(paths: string[], flags: Job) {
  return {
    source: flags.pin === false ? undefined : sourceOf(paths)?.toWellFormed(),
    isNameFromPath: (flags.pinName !== undefined && flags.name === undefined) || undefined,
    keep: flags.keep,
    allowEmpty: flags.allowEmpty,
    public: flags.public,
    share: flags.share,
    with: flags.with,
    sharedName: (flags.share ?? flags.with) && flags.pinName,
    ...pinParams(flags),
  }
}

function pinParams({ pin = true, pinName, rmin, rmax, for: lifetime, wait, waitLimit, waitTimeout }: Job) {
  if (!pin) return { pin }
  const waitTimeoutMs = waitTimeout === undefined ? undefined : Math.ceil(waitTimeout * 1000)
  return {
    pin,
    pinName,
    replicationMin: rmin,
    replicationMax: rmax,
    expiresInSeconds: lifetime,
    wait,
    waitCopies: waitLimit,
    waitTimeoutMs,
  }
}

function describe(row: Exclude<AddRow | AddPinRow, { status: unknown }>, { flags }: Io): string {
  if ('pending' in row) return ''
  if ('pin' in row) return flags.quiet === undefined ? `pinned ${row.pin.cid} ${printable(row.pin.name)}`.trimEnd() : ''
  const { cid, path } = row
  return flags.quiet === undefined ? `added ${cid} ${printable(path) || cid}` : cid
}
