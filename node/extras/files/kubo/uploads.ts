import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { addEntries, kuboLayout, readMultipart, type AddRow, type LayoutOptions } from '../../../files/content/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { CAR_TYPE, MULTIPART_TYPE, type GivenParams } from '../../../base/http/route.ts'
import type { Call, TypedBytes } from '../../../base/http/serve.ts'
import { addContent } from '../../../files/pins/index.ts'

/** Options that would change a result in a way that we do not offer, each with the value that changes nothing. */
const UNSUPPORTED: Readonly<Record<string, string>> = {
  hash: 'sha2-256',
  mhtype: 'sha2-256',
  mhlen: '-1',
  layout: 'balanced',
  'empty-dirs': 'true',
  'max-file-links': '174',
  'max-hamt-fanout': '256',
  ...Object.fromEntries(['max-directory-links', 'mode', 'mtime', 'sequence'].map((name) => [name, '0'])),
  ...Object.fromEntries(
    [
      'trickle',
      'inline',
      'nocopy',
      'no-copy',
      'shard',
      'preserve-mode',
      'preserve-mtime',
      'to-files',
      'compress',
      'stats',
      'local-only',
      'identify',
    ].map((name) => [name, 'false']),
  ),
}

/** @param known - options that mean something else to this caller, which handles them */
export function refuseOptions(params: Record<string, unknown>, known: readonly string[] = []): void {
  for (const [name, usual] of Object.entries(UNSUPPORTED))
    if (!known.includes(name) && ![undefined, '', usual].includes(params[name] as string))
      throw new CodedError('E_PARAMETER', `Kairos does not support this value of the option ${name}`, {
        hint: 'leave the option out',
      })
}

/** Kubo also takes an option by its short name, and a flag without a value as true. */
const SHORT_NAMES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  add: { n: 'only-hash', w: 'wrap-with-directory', t: 'trickle', s: 'chunker' },
  'block/put': { f: 'format' },
  'pin/add': { r: 'recursive', n: 'name' },
  'pin/rm': { r: 'recursive' },
  'name/publish': { k: 'key' },
}

/** Refuses the spellings of options that Kubo would act on, and that the routes would overlook. */
export function refuseSpellings(command: string, params: Record<string, unknown>): void {
  for (const [short, name] of Object.entries(SHORT_NAMES[command] ?? {}))
    if (params[short] !== undefined && !(short === 'r' && params[short] === 'true'))
      throw new CodedError('E_PARAMETER', `Kairos does not support the short option ${short}`, {
        hint: `write ${name}`,
      })
  const isBare = (name: string): boolean => params[name] === '' && UNSUPPORTED[name] === 'false' && name !== 'to-files'
  refuseOptions(
    Object.fromEntries(Object.entries(params).map(([name, value]) => [name, isBare(name) ? 'true' : value])),
    command === 'add' ? ['preserve-mode', 'preserve-mtime'] : [],
  )
}

type Pinning = GivenParams<typeof addContent>
/** The answer is kept in memory until the upload has ended. */
const MAX_ENTRIES = 250_000

type FileParams = {
  'cid-version': number
  'raw-leaves'?: boolean
  chunker?: string
  'wrap-with-directory': boolean
  'preserve-mode'?: boolean
  'preserve-mtime'?: boolean
}

/**
 * Adds the files of a multipart upload. The rows are returned only when all is stored and pinned: these APIs have no way
 * to report a later error, and some clients read nothing before they have sent everything.
 *
 * @param pinning - undefined computes the CIDs and stores nothing
 */
export async function addFiles(
  node: NodeContext,
  call: Call<FileParams>,
  pinning: Pinning | undefined,
): Promise<AddRow[]> {
  const { params, signal } = call
  const layout: LayoutOptions = {
    cidVersion: params['cid-version'],
    rawLeaves: params['raw-leaves'],
    chunker: params.chunker || undefined,
    preserveMode: params['preserve-mode'] || undefined,
    preserveMtime: params['preserve-mtime'] || undefined,
  }
  const wrap = params['wrap-with-directory']
  const type = (call.header('content-type') ?? '').replace(/^[^;]*/, MULTIPART_TYPE)
  if (pinning !== undefined) return add(node, call, { ...pinning, ...layout, wrap }, { type, chunks: call.upload() })
  const options = { wrapWithDirectory: wrap, layout: kuboLayout(layout)! }
  const store = { put: async <Cid>(cid: Cid) => cid }
  return collect(addEntries(readMultipart(call.upload(), type), options, { store, signal }))
}

/** Imports each part of a multipart upload as a CAR archive. @returns the roots, with the names of their archives */
export async function addArchives(node: NodeContext, call: Call<unknown>, pinning: Pinning): Promise<AddRow[]> {
  const roots: AddRow[] = []
  for await (const { path, content } of readMultipart(call.upload(), call.header('content-type'))) {
    if (content === undefined) continue
    for (const row of await add(node, call, pinning, { type: CAR_TYPE, chunks: content })) roots.push({ ...row, path })
  }
  return roots
}

async function add(
  { api }: NodeContext,
  { caller, signal }: Call<unknown>,
  params: Pinning,
  upload: TypedBytes,
): Promise<AddRow[]> {
  const { rows } = await api.call(
    addContent,
    { ...defined(params), makesName: false, wait: true, waitCopies: 1 },
    { caller, signal, upload },
  )
  const added = await collect(rows)
  if (added.length === 0) throw new CodedError('E_PARAMETER', 'the upload contains no file')
  return added
}

function defined<T extends object>(params: T): T {
  return Object.fromEntries(Object.entries(params).filter(([, value]) => value !== undefined)) as T
}

async function collect(rows: AsyncIterable<AddRow | object>): Promise<AddRow[]> {
  const added: AddRow[] = []
  for await (const row of rows)
    if ('cid' in row && added.push(row) > MAX_ENTRIES)
      throw new CodedError('E_PARAMETER', `the upload has more than ${MAX_ENTRIES} files and directories`, {
        hint: `add it in parts, or with ${kairos('add')}`,
      })
  return added
}
