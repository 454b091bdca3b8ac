// The library's work on local directories. It is loaded on first use.
import { resolve } from 'node:path'
import type { Client } from '../../../base/cli/client.ts'
import { TAR_TYPE } from '../../../base/http/route.ts'
import { getContent, writeTar, type DiffRow } from '../../../files/content/index.ts'
import { addContent } from '../../../files/pins/routes.ts'
import { diffTrees, getTree, readRules, TreeAdd, updateTree } from '../../../files/trees/index.ts'
import type { Side, TreeContext, Update } from '../../../files/trees/index.ts'
import type { Report } from './progress.ts'
import type * as types from './types.ts'
import { keepOf, versionMeant } from './versions.ts'

export function contextOf(client: Client, nodeDirectory: string, signal: AbortSignal, report: Report): TreeContext {
  return { client, keeper: { env: process.env, node: nodeDirectory, nodeDirectory }, signal, report }
}

/** Returns a function that passes chunks on, and reports the sum of all that it has passed. */
function counting({ report }: TreeContext, step: 'send' | 'receive') {
  let done = 0
  return async function* (chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      report({ step, done: (done += chunk.length) })
      yield chunk
    }
  }
}

export async function addPath(context: TreeContext, path: string, options: types.AddPathOptions): Promise<string> {
  const { signal: _signal, onProgress: _onProgress, name, keep, reread, skipUnreadable, onSummary, ...rest } = options
  const { hidden, dereference, ignore, ignoreRulesPath, ...params } = rest
  const add = new TreeAdd({
    ...(await readRules({ hidden, dereference, ignore, ignoreRulesPath }, context.signal)),
    recursive: true,
    wrap: false,
    hasAttributes: params.preserveMode || params.preserveMtime,
    skipsUnreadable: skipUnreadable,
    layout: params,
    keeper: context.keeper,
    reread,
    onProgress: (done) => context.report({ step: 'scan', done }),
    note() {},
  })
  const source = params.pin === false ? undefined : resolve(path).toWellFormed()
  const count = counting(context, 'send')
  let cid: string | undefined
  const rows = add.run([path], (entries, bases) => {
    const body = { type: TAR_TYPE, chunks: count(writeTar(entries, { hasCids: true })) }
    return context.client.upload(addContent, { ...params, pinName: name, keep: keepOf(keep), bases, source }, body)
  })
  for await (const row of rows) if ('cid' in row) cid = row.cid
  onSummary?.({ changes: add.readings[0]!.changes(), leftOut: add.omitted.toJSON() })
  return cid!
}

export async function* diff(
  context: TreeContext,
  from: Side,
  to: Side,
  { at, onProgress: _onProgress, ...rules }: types.DiffOptions,
): AsyncGenerator<DiffRow> {
  const meant = (side: Side, version?: typeof at) =>
    typeof side === 'string' ? versionMeant(context.client, side, version) : side
  let done = 0
  for await (const row of diffTrees(context, await meant(from, at), await meant(to), rules)) {
    context.report({ step: 'diff', done: ++done })
    yield row
  }
}

export async function get(
  context: TreeContext,
  cid: string,
  target: string,
  { at }: types.VersionOptions,
): Promise<void> {
  const path = await versionMeant(context.client, cid, at)
  const archive = counting(context, 'receive')(context.client.bytes(getContent, { path, cids: true }))
  await getTree(context.keeper, archive, target, { mayBlock: true, hint: 'choose another place, or call updateCopy' })
}

export async function update(
  context: TreeContext,
  cid: string,
  target: string,
  { at, from }: types.UpdateCopyOptions,
): Promise<Update> {
  const stored = await versionMeant(context.client, cid, at)
  return updateTree(context, { stored, target, from: from && (await versionMeant(context.client, from)) })
}
