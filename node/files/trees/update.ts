/**
 * Brings a directory to a version. It compares three things for each path: the version, the local file, and the record of what
 * a `get` has put there. A local file that matches neither of the others is the user's work, and stays.
 */
import { lstatSync, mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { clearLeftover, clearLeftovers, isTemporaryName } from '../../base/cli/leftovers.ts'
import { findRealPath } from '../../base/cli/output.ts'
import { checkSeparator, joined, LocalTree, Omissions, parentOf, scanTree, type Found } from '../content/index.ts'
import { fetchListing, type TreeContext } from './listing.ts'
import { LocalBytes } from './local-bytes.ts'
import { RecordFile, type Known, type Listing, type TreeRecord } from './records.ts'
import { UpdateWriter } from './update-writer.ts'

export interface UpdateOptions {
  /** `CID[/path]` or a name. */
  stored: string
  target: string
  /** A version whose files count as written by `get`. It serves where this user has no record of the directory. */
  from?: string | undefined
  /** Hears that there is no such record. */
  onUnrecorded?(): void
}

export interface Update {
  cid: string
  /** These four count files and links. */
  added: number
  changed: number
  removed: number
  unchanged: number
  /** The paths at which the version has not replaced or removed local work. Unless it is empty, the directory differs from it. */
  kept: string[]
  /** The paths that no version has brought. */
  localOnly: string[]
}

export async function updateTree(context: TreeContext, options: UpdateOptions): Promise<Update> {
  const { stored, target, from } = options
  const file = new RecordFile(context.keeper, 'written', target)
  const record: TreeRecord = file.load() ?? { entries: new Map(), others: [] }
  if (record.entries.size + record.others.length === 0) options.onUnrecorded?.()
  const version = await fetchListing(context, stored, record.entries)
  if (from !== undefined) for (const other of await fetchListing(context, from)) record.others.push(other)
  const path = await prepare(target, version.get('')!)
  using tree = new LocalTree(path)
  return await new Updater(context, tree, stored, version, record).run(file)
}

/** @returns the path of the target. The user has named it, so it may be a link. */
async function prepare(target: string, root: Known): Promise<string> {
  const isDirectory = root.type === 'directory'
  const path = findRealPath(target)
  if (path === undefined && isDirectory) mkdirSync(target, { mode: 0o700 })
  else if (root.type === 'symlink' || (path !== undefined && lstatSync(path).isDirectory() !== isDirectory))
    throw new CodedError('E_PATH_KIND', `${target} cannot be brought to this version, which is a ${root.type}`, {
      hint: 'choose another place with -o, and leave out --update',
    })
  await clearLeftovers(dirname(path ?? target))
  return path ?? target
}

class Updater {
  readonly #context: TreeContext
  readonly #tree: LocalTree
  readonly #stored: string
  readonly #version: Listing
  readonly #record: TreeRecord
  readonly #others: Map<string, TreeRecord['others']>
  readonly #bytes: LocalBytes
  readonly #kept = new Set<string>()
  readonly #localOnly: string[] = []
  /** What a `get` has written and the version does not have, a directory before what it holds. */
  readonly #outdated = new Map<string, Found>()
  /** The entries that have the version's bytes. */
  readonly #current = new Set<string>()
  #hasNewStamps = false

  constructor(context: TreeContext, tree: LocalTree, stored: string, version: Listing, record: TreeRecord) {
    this.#context = context
    this.#tree = tree
    this.#stored = stored
    this.#version = version
    this.#record = record
    this.#others = Map.groupBy(record.others, ([below]) => below)
    this.#bytes = new LocalBytes(context, tree, false)
  }

  async run(file: RecordFile): Promise<Update> {
    const [version, outdated, kept] = [this.#version, this.#outdated, this.#kept]
    const local = await this.#sortLocal()
    const wanted = version
      .entries()
      .filter(([below]) => !this.#current.has(below))
      .toArray()
    for (const [below] of wanted) checkSeparator(below)
    if (wanted.length > 0) await file.extend(this.#record, wanted)
    const writer = new UpdateWriter(this.#context, this.#tree, local, kept)
    // The new files come first, because an interruption must not leave a renamed file missing under both names.
    const inTheWay = new Set<string>()
    for (const [below, found] of outdated) {
      const isOtherKind =
        version.has(below) && (found.type === 'directory') !== (version.get(below)!.type === 'directory')
      if (isOtherKind || inTheWay.has(parentOf(below))) inTheWay.add(below)
    }
    await writer.remove([...inTheWay], (below) => version.has(below))
    await writer.write(this.#stored, wanted)
    await writer.remove([...outdated.keys()].filter((below) => !version.has(below) && !inTheWay.has(below)))
    await writer.finish(
      version,
      (below) => this.#current.has(below) && version.get(below) !== this.#record.entries.get(below),
    )
    const isSame = version.get('') === this.#record.entries.get('') && wanted.length + this.#others.size === 0
    if (!isSame || this.#hasNewStamps) {
      const others = [...kept]
        .filter((below) => version.has(below))
        .flatMap((below) => this.#knownAt(below).map((known): [string, Known] => [below, known]))
      await file.save({
        entries: version,
        others: others.filter(([below, known]) => known.cid !== version.get(below)?.cid),
      })
    }
    let unchanged = 0
    for (const below of this.#current) if (version.get(below)!.type !== 'directory') unchanged++
    const named = [...kept].filter((below) => below === '' || !kept.has(parentOf(below))).sort()
    return { cid: version.get('')!.cid!, ...writer.counts, unchanged, kept: named, localOnly: this.#localOnly }
  }

  #knownAt(below: string): Known[] {
    const last = this.#record.entries.get(below)
    const all = [...(last ? [last] : []), ...(this.#others.get(below) ?? []).map(([, known]) => known)]
    return all.filter((known, at) => all.findIndex(({ cid }) => cid === known.cid) === at)
  }

  /** Decides for each local entry whether it is current, outdated or the user's. */
  async #sortLocal(): Promise<Map<string, Found>> {
    const [tree, version, omitted, { signal, report }] = [this.#tree, this.#version, new Omissions(), this.#context]
    if (lstatSync(tree.root, { throwIfNoEntry: false }) === undefined) return new Map()
    const isDirectory = ({ type }: Known): boolean => type === 'directory'
    const descends = (below: string): boolean =>
      version.get(below)?.type === 'directory' || this.#knownAt(below).some(isDirectory)
    const onProgress = (done: number): void => report({ step: 'scan', done })
    const local = await scanTree(tree, { hidden: true, dereference: false, descends, onProgress, signal }, omitted)
    for (const [below, found] of local) {
      const [entry, last] = [version.get(below), this.#record.entries.get(below)]
      const isCurrent = this.#bytes.isSurely(found, entry, last)
      if (isCurrent === true && found.type === 'file' && found.size > 0) entry!.stamp = found.stamp
      if (isCurrent === true) this.#current.add(below)
      else await this.#examine(below, found)
    }
    const prefix = tree.shown('x').length - 1
    for (const path of [...omitted.special.values(), omitted.unreadable.map((one) => one.path)].flat())
      if (version.has(path.slice(prefix))) this.#kept.add(path.slice(prefix))
      else this.#localOnly.push(path.slice(prefix))
    return local
  }

  async #examine(below: string, found: Found): Promise<void> {
    const [bytes, entry, known] = [this.#bytes, this.#version.get(below), this.#knownAt(below)]
    const name = below.slice(below.lastIndexOf('/') + 1)
    if (entry === undefined && known.length === 0)
      return isTemporaryName(name) ? clearLeftover(name, this.#tree.at(below)) : void this.#localOnly.push(below)
    const has = async (one: Known, stored?: string): Promise<boolean> =>
      bytes.isSurely(found, one, one) ??
      bytes.has(below, found, one, stored).catch((error: unknown) => {
        // A file that cannot be read may be anything.
        if (!(error instanceof Error && 'syscall' in error)) throw error
        return false
      })
    // An outdated file is replaced without being read, even if another CID should stand for the same bytes.
    const sure = known.find((one) => found.type === 'file' && one.stamp === found.stamp)
    const differs = sure !== undefined && sure.cid !== entry?.cid
    if (entry !== undefined && !differs && (await has(entry, joined(this.#stored, below)))) {
      entry.stamp = bytes.stampOf(found)
      this.#hasNewStamps = true
      return void this.#current.add(below)
    }
    if (entry !== undefined) entry.stamp = ''
    for (const one of sure ? [sure] : known)
      if (one.cid !== entry?.cid && (await has(one))) return void this.#outdated.set(below, found)
    this.#kept.add(below)
  }
}
