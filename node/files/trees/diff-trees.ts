import { CodedError } from '../../../protocols/shared/errors.ts'
import {
  diffContent,
  diffRows,
  joined,
  LocalTree,
  noteFailure,
  Omissions,
  parentOf,
  scanTree,
  type Change,
  type DiffRow,
  type Found,
  type ScanOptions,
  type TreeEntry,
} from '../content/index.ts'
import { fetchListing, type TreeContext } from './listing.ts'
import { LocalBytes } from './local-bytes.ts'
import { RecordFile } from './records.ts'
import { readRules, type Rules } from './rule-flags.ts'

/** Content, as the API takes it, or a file or directory of this machine. */
export type Side = string | { path: string }

/**
 * Compares two trees, of which one may be local.
 *
 * @param omitted - gets what was not compared of the local one
 * @throws {CodedError} E_USAGE; E_FILES_UNREADABLE, after the rows
 */
export async function* diffTrees(
  context: TreeContext,
  from: Side,
  to: Side,
  rules: Rules,
  omitted = new Omissions(),
): AsyncGenerator<DiffRow> {
  if (typeof from === 'string' && typeof to === 'string') return yield* context.client.rows(diffContent, { from, to })
  const isLocalFirst = typeof from !== 'string'
  const [stored, local] = isLocalFirst ? [to, from] : [from, to]
  if (typeof stored !== 'string' || typeof local === 'string')
    throw new CodedError('E_USAGE', 'both sides are local paths', {
      hint: 'give a name or a CID for one side, or compare two directories with `diff -r`',
    })
  yield* diffLocal(context, { stored, ...local, isLocalFirst }, await readRules(rules, context.signal), omitted)
}

/** Compares the bytes, and neither modes nor times. Hidden and ignored files count only where the stored tree has them. */
async function* diffLocal(
  context: TreeContext,
  { stored, path, isLocalFirst }: { stored: string; path: string; isLocalFirst: boolean },
  options: ScanOptions,
  omitted: Omissions,
): AsyncGenerator<DiffRow> {
  const records = (['read', 'written'] as const).flatMap(
    (kind) => new RecordFile(context.keeper, kind, path).load() ?? [],
  )
  const version = await fetchListing(context, stored, records[0]?.entries)
  using tree = new LocalTree(path)
  const onProgress = (done: number): void => context.report({ step: 'scan', done })
  const isWanted = (below: string): boolean => version.has(below)
  const local = await scanTree(tree, { ...options, isWanted, onProgress }, omitted)
  const bytes = new LocalBytes(context, tree, options.dereference)
  const unreadable = new Set(omitted.unreadable.map((one) => one.path))
  const pairs: [below: string, entry: TreeEntry | undefined, found: Found | undefined][] = []
  for (const [below, entry] of version) {
    if (unreadable.size > 0 && unreadable.has(tree.shown(parentOf(below)))) unreadable.add(tree.shown(below))
    if (!local.has(below) && !unreadable.has(tree.shown(below))) pairs.push([below, entry, undefined])
  }
  const removed = new Map(pairs.map(([, entry]) => [entry!.size, entry!]))
  for (const [below, found] of local) {
    const entry = version.get(below)
    const known = records.find(({ entries }) => entries.get(below)?.stamp === found.stamp)?.entries.get(below)
    try {
      if (bytes.isSurely(found, entry, known) ?? (await bytes.has(below, found, entry!, joined(stored, below))))
        continue
      // Only a file with the size of a removed one can be a rename.
      const like = entry === undefined && found.size > 0 ? removed.get(found.size) : undefined
      const cid = like && (await bytes.cidOf(below, found, like))
      pairs.push([below, entry, cid === undefined ? found : { ...found, cid }])
    } catch (error) {
      noteFailure(tree.shown(below), error, omitted)
    }
  }
  const sorted = pairs.map(([below, ...sides]) => [below.replaceAll('/', '\0'), below, ...sides] as const)
  const changes = sorted
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, below, entry, found]): Change => {
      const [before, after] = (isLocalFirst ? [found, entry] : [entry, found]).map((side) => side && plain(side))
      return { path: below, ...(before && { before }), ...(after && { after }) }
    })
  for await (const rows of diffRows([changes])) yield* rows
  omitted.requireReadable('leave them out with --ignore')
}

function plain({ type, cid, size, link }: TreeEntry): TreeEntry {
  return { type, ...(cid && { cid }), size, ...(link !== undefined && { link }) }
}
