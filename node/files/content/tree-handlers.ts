// The answers about whole trees, which a node loads on first use.
import type { CID } from 'multiformats/cid'
import { parseCid } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { ndjsonBatches } from '../../base/http/answer.ts'
import { mayAccess } from '../../base/http/rights.ts'
import { TAR_TYPE, type ParamsOf } from '../../base/http/route.ts'
import type { Call } from '../../base/http/serve.ts'
import { pipelined } from './blocks/pipelined.ts'
import { compareTrees, type Side } from './compare.ts'
import { diffRows } from './diff-rows.ts'
import { DirectoryReader } from './directory-reader.ts'
import { coded } from './error-mapping.ts'
import type * as routes from './routes.ts'
import type { Change, LsRow, TreeRow } from './schemas.ts'
import { writeTar, type TarEntry } from './tar/write.ts'
import { walkTree } from './tree.ts'
import type { Content, WalkEntry } from './types.ts'

const FILES_AHEAD = { tasks: 16, weight: Infinity, weightOf: () => 0 }

type CallOf<Name extends keyof typeof routes> = Call<ParamsOf<(typeof routes)[Name]>>

/** Reads the first batch before it answers, so that content which nobody has gets the status of its error. */
async function answer<Row>(call: Call<object>, batches: AsyncIterable<Row[]>) {
  const rest = coded(call.signal, batches)
  const first = await rest.next()
  async function* all(): AsyncGenerator<Row[]> {
    if (!first.done) yield first.value
    yield* rest
  }
  return ndjsonBatches(call, all())
}

async function* mapped<Row>(batches: AsyncIterable<Change[]>, rowsOf: (change: Change) => Row[]) {
  for await (const batch of batches) yield batch.flatMap(rowsOf)
}

export async function listRecursively(content: Content, root: string, call: CallOf<'listDirectory'>) {
  const changes = compareTrees({ after: await content.open(root, call.asker) })
  const rowsOf = ({ path, after }: Change): LsRow[] => {
    const { link: _link, cid = '', ...entry } = after!
    return path === '' && entry.type === 'directory' ? [] : [{ name: path.toWellFormed(), cid, ...entry }]
  }
  return answer(call, mapped(changes, rowsOf))
}

export async function diff(content: Content, call: CallOf<'diffContent'>) {
  const { params, asker } = call
  const [before, after] = await Promise.all([content.open(params.from, asker), content.open(params.to, asker)])
  return answer(call, diffRows(compareTrees({ before, after })))
}

export async function listTree(content: Content, call: CallOf<'listTree'>) {
  const { params, caller, signal, asker } = call
  const { path, since } = params
  async function get(cid: CID): Promise<Uint8Array> {
    const bytes = await content.stored(cid, 'checksum')
    if (bytes === undefined) throw new CodedError('E_CONTENT_NOT_FOUND', `${cid} is gone`)
    await content.guardOf(asker)?.requireBlock(cid, signal)
    return bytes
  }
  const after = await content.open(path, asker)
  const mayCompare = since !== undefined && mayAccess(caller, 'content.read', since)
  const before: Side | undefined = mayCompare ? { cid: parseCid(since), get, signal } : undefined
  const rowsOf = (change: Change): TreeRow[] => {
    const isPartial = change.before?.type === 'directory' && change.after?.type === 'directory'
    return [{ path: change.path, ...(change.after && { entry: change.after }), ...(isPartial && { isPartial }) }]
  }
  return answer(call, mapped(compareTrees({ before, after, isPatch: true }), rowsOf))
}

export async function getFiles(content: Content, { params, signal, asker, isForSending }: CallOf<'getFiles'>) {
  const { cid: root, ...tree } = await content.open(params.path, asker, { isForSending })
  const directories = new DirectoryReader(tree)
  async function find(path: string): Promise<TarEntry> {
    let cid: CID | undefined = root
    for (const name of path === '' ? [] : path.split('/')) cid &&= await directories.find(cid, name)
    const walk = cid && walkTree(cid, tree)
    const entry: WalkEntry | undefined = (await walk?.next())?.value
    await walk?.return(undefined)
    if (entry?.type === 'file') return { ...entry, path: path || 'file' }
    throw new CodedError('E_PATH_NOT_FOUND', `there is no file "${path}" in ${params.path}`)
  }
  const archive = writeTar(pipelined(params.files, FILES_AHEAD, find), { isPrivate: true, hasCids: true })
  return { type: TAR_TYPE, chunks: coded(signal, archive) }
}
