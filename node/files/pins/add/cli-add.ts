import { stat } from 'node:fs/promises'
import { basename, resolve } from 'node:path'
import { Option } from 'commander'
import { readAtMost } from '../../../../protocols/shared/read-bytes.ts'
import {
  addContent,
  type AddPinRow,
  type PinStatusDocument,
  expiryFlag,
  replicationFlags,
  waitFlags,
  type WaitFlags,
  showWaiting,
} from '../../pins/index.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import {
  writeTar,
  type TarEntry,
  type AddRow,
  type HandedFile,
  notUtf8,
  kuboLayout,
  localEntries,
  type FilesOptions,
  watchStdin,
  type AddEntry,
} from '../../content/index.ts'
import { createClient, onSocket } from '../../../base/cli/client.ts'
import { readInput, readStdin } from '../../../base/cli/input.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import { BYTES_TYPE, CAR_TYPE, PATH_TYPE, TAR_TYPE } from '../../../base/http/route.ts'
import type { Ignores } from '../../../base/storage/ignore.ts'
import { examples, type Register, listArgument, repeatedArgument } from '../../../base/cli/program.ts'
import { createProgress, createStatusLine, type Progress } from '../../../base/cli/progress.ts'
import { humanSize, printable, someOf } from '../../../base/cli/text.ts'
import { TreeSummary } from './tree-summary.ts'
import { spelled } from '../../../base/cli/typed-words.ts'

/** A smaller file gains nothing from being handed over by its path. */
const BY_PATH_FROM_BYTES = 4 * 1_048_576
/** After these refusals nothing has been added, and the file can still be streamed. */
const STREAM_INSTEAD = new Set([
  'E_USAGE',
  'E_CONTENT_TYPE',
  'E_BY_PATH_DENIED',
  'E_BY_PATH_UNSEEN',
  'E_BY_PATH_CHANGED',
  'E_NODE_UNREACHABLE',
])

interface Flags extends WaitFlags {
  recursive?: true
  wrapWithDirectory?: true
  quieter?: true
  hidden?: true
  dereference?: true
  ignore?: string[]
  ignoreRulesPath?: string
  preserveMode?: true
  preserveMtime?: true
  onlyHash?: true
  car?: true
  byPath?: true
  cidVersion?: '0' | '1'
  rawLeaves?: boolean
  chunker?: string
  name?: string
  pin?: boolean
  public?: true
  share?: string[]
  with?: string[]
  rmin?: number
  rmax?: number
  for?: number | 'never'
}

/** The flags, what the walk of the paths has found, and what the node has answered. */
type Job = Flags & {
  pinName: string | undefined
  summary: TreeSummary
  shared?: Extract<AddPinRow, { pin: unknown }>['shared']
  hosts?: PinStatusDocument['hosts']
}

export const register: Register = (program, io) => {
  const command = spelled(program.command('add <path...>'), { pinName: '--name', name: '--name' })
    .description('add files and directories, and pin them; - reads stdin')
    .option('-r, --recursive', 'add directories recursively')
    .option('-w, --wrap-with-directory', 'wrap the added files in a directory')
    .option('-Q, --quieter', 'print only the last CID')
    .option('-H, --hidden', 'include names that begin with a dot')
    .option('--dereference', 'follow symbolic links instead of adding the links')
    .option('--ignore <pattern>', 'leave out the paths that match, as in .gitignore; may be repeated', repeatedArgument)
    .option('--ignore-rules-path <file>', 'leave out the paths that the rules in this file match')
    .option('--preserve-mode', 'store the permissions; the CIDs match those of `ipfs add`')
    .option('--preserve-mtime', 'store the modification times; the CIDs match those of `ipfs add`')
    .option('-n, --only-hash', 'print the CIDs without storing anything; no node is needed')
    .option('--car', 'import the blocks of a CAR archive')
    .option('--by-path', 'let the node read the file itself, and fail if it cannot')
    .addOption(
      new Option('--cid-version <n>', 'make the same CIDs as `ipfs add`, whose default version is 0').choices([
        '0',
        '1',
      ]),
    )
    .option('--raw-leaves', 'as in `ipfs add`: store the data of files in raw blocks')
    .option('--no-raw-leaves', 'as in `ipfs add --raw-leaves=false`')
    .option('--chunker <size-bytes>', 'as in `ipfs add`: the size of the chunks, such as size-262144')
    .option('--name <name>', 'name the pin, and a single file or stdin; other cells read a shared pin by this name')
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
  const progress = createProgress(io, flags.onlyHash === undefined ? 'sent' : 'read')
  const [path = '-', ...others] = paths
  const ownName = flags.with && path !== '-' && others.length === 0 ? basename(resolve(path)).toLowerCase() : undefined
  const job: Job = { ...flags, pinName: flags.name ?? ownName, summary: new TreeSummary() }
  const rows = flags.onlyHash === undefined ? sent(io, paths, job, progress) : hashed(io, paths, job)
  await showWaiting(io, showRows(io, rows, progress, job), {
    asRow: (status) => ({ status }),
    isSilent: flags.quieter !== undefined,
  })
  progress.clear()
  job.summary.print(io, flags.onlyHash === undefined ? 'added' : 'hashed')
  const { executables } = job.summary
  if (executables.length > 0 && !io.flags.quiet && flags.onlyHash === undefined)
    io.note(`The executable bit of ${printable(someOf(executables))} is not stored. To keep it, add --preserve-mode.`)
  if (flags.quieter === undefined) tellOfSharing(io, job)
}

function tellOfSharing(io: Io, { shared, hosts = [], pinName, ...flags }: Job): void {
  const allow = `kairos host allow ${shared?.cell} --space SIZE`
  for (const { host, state } of hosts)
    if (state === 'refused' || state === 'full')
      warn(io, `${host} has no copy of this version. It gets one when its operator runs \`${allow}\`.`)
  const readers = [...new Set([flags.share ?? [], flags.with ?? []].flat())].filter((word) => word !== 'none')
  if (readers.length === 0) return
  if (shared?.isReadable === false)
    warn(io, 'Others can read this version by name only when the chain advances. `kairos status` shows who is away.')
  const next = shared
    ? ` as @${shared.cell}/${pinName}; repeat this command to publish a new version`
    : '; `kairos share ls` lists all shares'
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
  const { name, pin, car, onlyHash, wrapWithDirectory } = flags
  const refuse = (message: string): never => {
    throw new CodedError('E_USAGE', message)
  }
  if (name?.includes('\uFFFD') === true) throw notUtf8('the value of --name')
  if (paths.length > 1 && (name !== undefined || car !== undefined || paths.includes('-')))
    refuse('stdin, --name and --car work with only one path')
  const isOfPin = [flags.rmin, flags.rmax, flags.for, flags.wait, flags.public, flags.share, flags.with].some(
    (flag) => flag !== undefined,
  )
  if (pin === false && isOfPin)
    refuse('--rmin, --rmax, --for, --wait, --public, --share and --with need a pin, so leave out --no-pin')
  if (flags.with !== undefined && name === undefined && (paths.length > 1 || paths[0] === '-'))
    refuse('--with needs exactly one path, or stdin and --name')
  if (flags.byPath !== undefined && (paths.length > 1 || paths[0] === '-' || (car ?? onlyHash) !== undefined))
    refuse('--by-path needs exactly one file, and cannot be combined with stdin, --car or --only-hash')
  if (flags.byPath !== undefined && keepsAttributes(flags))
    refuse('--by-path cannot preserve a mode or a modification time')
  if (flags.recursive === undefined && (flags.ignore ?? flags.ignoreRulesPath) !== undefined)
    refuse('--ignore and --ignore-rules-path need -r')
  if (paths[0] === '-' && keepsAttributes(flags)) refuse('stdin has no mode and no time to preserve')
  if (onlyHash !== undefined && (pin === true || isOfPin || car !== undefined))
    refuse('--only-hash stores nothing, so nothing can be pinned')
  if (car !== undefined && wrapWithDirectory !== undefined)
    refuse('--car stores blocks unchanged, so it cannot wrap them in a directory')
  if (kuboLayout(layoutOptions(flags)) !== undefined && car !== undefined)
    refuse('--car stores blocks as they are, so --cid-version, --raw-leaves, --chunker and --preserve-… do not apply')
}

function layoutOptions({ cidVersion, rawLeaves, chunker, preserveMode, preserveMtime }: Flags) {
  const version = cidVersion === undefined ? undefined : Number(cidVersion)
  return { cidVersion: version, rawLeaves, chunker, preserveMode, preserveMtime }
}

const keepsAttributes = (flags: Flags): boolean => (flags.preserveMode ?? flags.preserveMtime) === true

async function* sent(io: Io, paths: string[], flags: Job, progress: Progress): AsyncIterable<AddRow | AddPinRow> {
  let hasRows = false
  try {
    for await (const row of handedOver(io, paths, flags)) {
      hasRows = true
      yield row
    }
  } catch (error) {
    if (hasRows || flags.byPath !== undefined || !STREAM_INSTEAD.has(codeOf(error))) throw error
  }
  if (hasRows) return
  const { type, query, chunks } = await bodyOf(io, paths, flags, progress)
  yield* createClient(io).upload(addContent, { ...query, ...paramsOf(flags) }, { type, chunks })
}

/** Lets the node read a single large file itself. Yields nothing for any other input. */
async function* handedOver(io: Io, [given = '', ...others]: string[], flags: Job): AsyncIterable<AddRow | AddPinRow> {
  const isAsked = flags.byPath !== undefined
  if (given === '-' || others.length > 0 || flags.car !== undefined || given.includes('\uFFFD')) return
  if (keepsAttributes(flags)) return
  const found = await stat(given, { bigint: true }).catch((error: unknown) => {
    if (isAsked) throw error
  })
  if (found === undefined) return
  if (!isAsked && !(found.isFile() && found.size >= BY_PATH_FROM_BYTES && flags.name?.includes('/') !== true)) return
  const path = resolve(given)
  const file: HandedFile = { path, device: String(found.dev), inode: String(found.ino) }
  const params = { name: flags.name ?? basename(path), ...paramsOf(flags) }
  const body = { type: PATH_TYPE, chunks: [Buffer.from(JSON.stringify(file))] }
  const line = createStatusLine(io)
  line.show(() => `the node reads ${humanSize(Number(found.size))}`)
  try {
    for await (const row of onSocket(io, (client) => client.upload(addContent, params, body))) {
      line.clear()
      yield row
    }
    if (found.mode & 0o100n) flags.summary.executables.push(given)
  } finally {
    line.clear()
  }
}

function paramsOf(flags: Job) {
  return {
    ...layoutOptions(flags),
    wrap: flags.wrapWithDirectory,
    public: flags.public,
    share: flags.share,
    with: flags.with,
    sharedName: (flags.share ?? flags.with) && flags.pinName,
    ...pinParams(flags),
  }
}

/** Computes the CIDs that the node would give, without a node and without storing anything. */
async function* hashed(io: Io, paths: string[], flags: Job): AsyncGenerator<AddRow> {
  const { addEntries } = await import('../../content/index.ts')
  const layout = kuboLayout(layoutOptions(flags))
  const options = { wrapWithDirectory: flags.wrapWithDirectory === true, ...(layout && { layout }) }
  const store = { put: async <Cid>(cid: Cid) => cid }
  const stream = await streamOf(io, paths, flags)
  const entries = stream === undefined ? filesOf(io, paths, flags) : [stream]
  for await (const { root: _root, ...row } of addEntries(entries as AsyncIterable<AddEntry>, options, {
    store,
    signal: io.signal,
  }))
    yield row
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

interface Body {
  type: string
  query: { name?: string }
  chunks: AsyncIterable<Uint8Array>
}

/** The progress counts the bytes of the files, and not those of the archive around them. */
async function bodyOf(io: Io, paths: string[], flags: Job, { count }: Progress): Promise<Body> {
  const stream = await streamOf(io, paths, flags)
  if (flags.car !== undefined)
    return { type: CAR_TYPE, query: {}, chunks: count(stream?.content ?? readInput(paths[0]!, io.signal)) }
  if (stream !== undefined) return { type: BYTES_TYPE, query: { name: stream.path }, chunks: count(stream.content) }
  async function* counted(): ReturnType<typeof filesOf> {
    for await (const entry of filesOf(io, paths, flags))
      yield entry.content === undefined ? entry : { ...entry, content: count(entry.content) }
  }
  return { type: TAR_TYPE, query: {}, chunks: writeTar(counted()) }
}

/** Returns the only input if its size is not known before it is read: stdin, a pipe, or a file such as those in /proc. */
async function streamOf(io: Io, [path = '', ...others]: string[], flags: Flags) {
  const { name } = flags
  if (path === '-')
    return {
      path: name ?? 'stdin',
      content: watchStdin(readStdin(io), (io.stdin as { fd?: number }).fd, (text) => warn(io, text)),
    }
  const found = others.length === 0 && !keepsAttributes(flags) ? await stat(path).catch(() => undefined) : undefined
  if (found === undefined || !(found.isFIFO() || (found.isFile() && found.size === 0))) return undefined
  return { path: name ?? basename(path), content: readInput(path, io.signal) }
}

/** The patterns come after the rules of the file, so they have the last word. */
async function readIgnores(io: Io, { ignore = [], ignoreRulesPath: file }: Flags): Promise<Ignores | undefined> {
  if (file === undefined && ignore.length === 0) return undefined
  const { parseIgnores, rulesIn, MAX_IGNORE_BYTES } = await import('../../../base/storage/ignore.ts')
  const bytes = file === undefined ? Buffer.of() : await readAtMost(readInput(file, io.signal), MAX_IGNORE_BYTES, file)
  try {
    return parseIgnores([rulesIn(bytes, file ?? ''), ...ignore].join('\n'))
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', messageOf(cause))
  }
}

async function* filesOf(io: Io, paths: string[], flags: Job): AsyncIterable<TarEntry> {
  const { name, recursive, hidden, dereference, wrapWithDirectory } = flags
  const options: FilesOptions = {
    recursive: recursive === true,
    hidden: hidden === true,
    dereference: dereference === true,
    wrap: wrapWithDirectory === true,
    ignores: await readIgnores(io, flags),
    hasAttributes: keepsAttributes(flags),
    note: io.note,
    leftOut: (text) => flags.summary.leftOut.push(text),
    onExecutable: (path) => flags.summary.executables.push(path),
    warn: (text) => warn(io, text),
    signal: io.signal,
  }
  const entries = flags.summary.count(localEntries(paths, options))
  yield* name === undefined ? entries : renamed(entries, name)
}

/** Unlike a note, this is also printed with `-q`. */
function warn(io: Io, text: string): void {
  io.stderr.write(`warning: ${printable(text)}\n`)
}

async function* renamed<T extends { path: string }>(entries: AsyncIterable<T>, name: string): AsyncIterable<T> {
  let root: string | undefined
  for await (const entry of entries) {
    root ??= entry.path
    yield { ...entry, path: `${name}${entry.path.slice(root.length)}` }
  }
}

function describe(row: Exclude<AddRow | AddPinRow, { status: unknown }>, { flags }: Io): string {
  if ('pending' in row) return ''
  if ('pin' in row) return flags.quiet === undefined ? `pinned ${row.pin.cid} ${printable(row.pin.name)}`.trimEnd() : ''
  const { cid, path } = row
  return flags.quiet === undefined ? `added ${cid} ${printable(path) || cid}` : cid
}
