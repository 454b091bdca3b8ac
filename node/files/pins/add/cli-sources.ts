import { stat } from 'node:fs/promises'
import { basename, resolve } from 'node:path'
import { Option, type Command } from 'commander'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import {
  writeTar,
  type TarEntry,
  type AddRow,
  type HandedFile,
  notUtf8,
  kuboLayout,
  watchStdin,
  type AddEntry,
} from '../../content/index.ts'
import { createClient, onSocket } from '../../../base/cli/client.ts'
import { readInput, readStdin } from '../../../base/cli/input.ts'
import type { Io } from '../../../base/cli/io.ts'
import { BYTES_TYPE, CAR_TYPE, PATH_TYPE, TAR_TYPE, type GivenParams } from '../../../base/http/route.ts'
import { createProgress, createStatusLine, type Progress } from '../../../base/cli/progress.ts'
import { humanSize, printable } from '../../../base/cli/text.ts'
import { keeperOf, progressText, readRules, ruleFlags, TreeAdd, type Rules } from '../../trees/index.ts'
import type { AddPinRow } from '../schemas.ts'
import { ADD } from '../endpoints.ts'
import type { addContent } from './add-route.ts'
import { printRows, TreeSummary, warn } from './tree-summary.ts'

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

export interface SourceFlags extends Rules {
  quieter?: true
  recursive?: true
  wrapWithDirectory?: true
  reread?: true
  skipUnreadable?: true
  preserveMode?: true
  preserveMtime?: true
  onlyHash?: true
  car?: true
  byPath?: true
  cidVersion?: '0' | '1'
  rawLeaves?: boolean
  chunker?: string
  name?: string
}

type AddInput = GivenParams<typeof addContent>

/** The flags, the parameters of the request, and what the walk of the paths has found. */
type Job = SourceFlags & { params: AddInput; summary: TreeSummary }

export interface Reading {
  rows: AsyncIterable<AddRow | AddPinRow>
  progress: Progress
  /** Says what was read. Call it after the last row. */
  summarize(): Promise<void>
}

/** Declares the flags of `add` that say what is read, and how it is laid out in blocks. */
export function sourceFlags(command: Command): Command {
  return ruleFlags(command.option('-r, --recursive', 'add directories recursively'))
    .option('-w, --wrap-with-directory', 'wrap the added files in a directory')
    .option('--reread', 'read every file of a directory, also those that look unchanged since the last add')
    .option('--skip-unreadable', 'go on without the files that cannot be read, and name them')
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
}

export function checkSourceFlags(paths: string[], flags: SourceFlags): void {
  const { name, car, onlyHash, wrapWithDirectory } = flags
  const refuse = (message: string): never => {
    throw new CodedError('E_USAGE', message)
  }
  if (name?.includes('\uFFFD') === true) throw notUtf8('the value of --name')
  if (paths.length > 1 && (name !== undefined || car !== undefined || paths.includes('-')))
    refuse('stdin, --name and --car work with only one path')
  if (flags.byPath !== undefined && (paths.length > 1 || paths[0] === '-' || (car ?? onlyHash) !== undefined))
    refuse('--by-path needs exactly one file, and cannot be combined with stdin, --car or --only-hash')
  if (flags.byPath !== undefined && keepsAttributes(flags))
    refuse('--by-path cannot preserve a mode or a modification time')
  if (flags.recursive === undefined && (flags.ignore ?? flags.ignoreRulesPath) !== undefined)
    refuse('--ignore and --ignore-rules-path need -r')
  if (paths[0] === '-' && keepsAttributes(flags)) refuse('stdin has no mode and no time to preserve')
  if (car !== undefined && wrapWithDirectory !== undefined)
    refuse('--car stores blocks unchanged, so it cannot wrap them in a directory')
  if (kuboLayout(layoutOptions(flags)) !== undefined && car !== undefined)
    refuse('--car stores blocks as they are, so --cid-version, --raw-leaves, --chunker and --preserve-… do not apply')
}

/** Reads the paths and sends them to the node, with the given parameters about pins, names and sharing. */
export function readSources(io: Io, paths: string[], flags: SourceFlags, given: AddInput): Reading {
  const progress = createProgress(io, flags.onlyHash === undefined ? 'sent' : 'read')
  const params = { ...layoutOptions(flags), wrap: flags.wrapWithDirectory, ...given }
  const job: Job = { ...flags, params, summary: new TreeSummary() }
  const rows = flags.onlyHash === undefined ? sent(io, paths, job, progress) : hashed(io, paths, job, progress)
  const summarize = async (): Promise<void> =>
    job.summary.print(io, flags.onlyHash === undefined ? 'added' : 'hashed', keepsAttributes(flags))
  return { rows, progress, summarize }
}

function layoutOptions({ cidVersion, rawLeaves, chunker, preserveMode, preserveMtime }: SourceFlags) {
  const version = cidVersion === undefined ? undefined : Number(cidVersion)
  return { cidVersion: version, rawLeaves, chunker, preserveMode, preserveMtime }
}

const keepsAttributes = (flags: SourceFlags): boolean => (flags.preserveMode ?? flags.preserveMtime) === true

async function* sent(io: Io, paths: string[], flags: Job, { count }: Progress): AsyncIterable<AddRow | AddPinRow> {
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
  const [client, stream] = [createClient(io), await streamOf(io, paths, flags)]
  const upload = (params: AddInput, type: string, chunks: AsyncIterable<Uint8Array>) =>
    client.upload<typeof addContent>(ADD, { ...params, ...flags.params }, { type, chunks })
  if (flags.car !== undefined) yield* upload({}, CAR_TYPE, count(stream?.content ?? readInput(paths[0]!, io.signal)))
  else if (stream !== undefined) yield* upload({ name: stream.path }, BYTES_TYPE, count(stream.content))
  else
    yield* addTrees(io, paths, flags, (entries, bases) =>
      upload({ bases }, TAR_TYPE, writeTar(counted(entries, count), { hasCids: true })),
    )
}

/** The progress counts the bytes of the files, and not those of the archive around them. */
async function* counted(entries: AsyncIterable<TarEntry>, count: Progress['count']): AsyncIterable<TarEntry> {
  for await (const entry of entries)
    yield entry.content === undefined ? entry : { ...entry, content: count(entry.content) }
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
  const params = { name: flags.name ?? basename(path), ...flags.params }
  const body = { type: PATH_TYPE, chunks: [Buffer.from(JSON.stringify(file))] }
  const line = createStatusLine(io)
  line.show(() => `the node reads ${humanSize(Number(found.size))}`)
  try {
    for await (const row of onSocket(io, (client) => client.upload<typeof addContent>(ADD, params, body))) {
      line.clear()
      yield row
    }
    if (found.mode & 0o100n) flags.summary.executables.push(given)
  } finally {
    line.clear()
  }
}

/** Computes the CIDs that the node would give, without a node and without storing anything. */
async function* hashed(io: Io, paths: string[], flags: Job, { count }: Progress): AsyncGenerator<AddRow> {
  const { addEntries } = await import('../../content/index.ts')
  const layout = kuboLayout(layoutOptions(flags))
  const options = { wrapWithDirectory: flags.wrapWithDirectory === true, ...(layout && { layout }) }
  const store = { put: async <Cid>(cid: Cid) => cid }
  async function* hash(entries: AsyncIterable<AddEntry>): AsyncGenerator<AddRow> {
    for await (const { root: _root, ...row } of addEntries(entries, options, { store, signal: io.signal })) yield row
  }
  const stream = await streamOf(io, paths, flags)
  if (stream === undefined) yield* addTrees(io, paths, flags, (entries) => hash(counted(entries, count)))
  else yield* hash([{ ...stream, content: count(stream.content) }] as unknown as AsyncIterable<AddEntry>)
}

/** Returns the only input if its size is not known before it is read: stdin, a pipe, or a file such as those in /proc. */
async function streamOf(io: Io, [path = '', ...others]: string[], flags: SourceFlags) {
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

async function* addTrees<Other extends object>(
  io: Io,
  paths: string[],
  flags: Job,
  send: (entries: AsyncIterable<TarEntry>, bases: string[] | undefined) => AsyncIterable<AddRow | Other>,
): AsyncGenerator<AddRow | Other> {
  const { summary, quieter, onlyHash } = flags
  const line = createStatusLine(io)
  summary.trees = new TreeAdd({
    ...(await readRules(flags, io.signal)),
    recursive: flags.recursive === true,
    wrap: flags.wrapWithDirectory === true,
    name: flags.name,
    hasAttributes: keepsAttributes(flags),
    skipsUnreadable: flags.skipUnreadable,
    layout: layoutOptions(flags),
    keeper: onlyHash === undefined ? keeperOf(io) : undefined,
    reread: flags.reread,
    // A person wants to see the change, and a program may want the CID of every file.
    onUnchanged: quieter || (io.stdout.isTTY && !io.flags.json) ? undefined : (rows) => printRows(io, rows),
    onProgress: (done) => line.show(() => progressText({ step: 'scan', done })),
    note: (text) => io.note(printable(text)),
    warn: (text) => warn(io, text),
  })
  try {
    for await (const row of summary.trees.run(paths, (entries, bases) => (line.clear(), send(entries, bases)))) {
      if ('changes' in row && row.changes) summary.changes.push([row.path, row.changes])
      yield row
    }
  } finally {
    line.clear()
  }
}
