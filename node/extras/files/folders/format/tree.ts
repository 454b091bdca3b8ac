/** The encrypted directories of a version. A wide directory is split into parts, so that an edit rewrites little. */
import { hash } from 'node:crypto'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { sharedIdentitiesOf, type Keyring } from './access.ts'
import type { Identity } from '../../../../base/age/age-keys.ts'
import { decodeListing, encodeListing, isName, type Entry, type FileEntry, type Listing, type Part } from './listing.ts'
import { getDecrypted, getPayload, putEncrypted } from './sealed.ts'
import { getEntry, invalid, putDirectory, type Blocks } from './unixfs.ts'

const LIST = 'list.age'
export const MAX_LINKS = 256
const MAX_FILES = 250_000
const MAX_ENTRIES = 50_000
const MAX_LEVELS = 64
const MAX_PART_LEVELS = 16
const HEADERS_AT_ONCE = 8
/** Below this depth, directories are encrypted again one by one, which bounds the listings in memory. */
const PARALLEL_LEVELS = 2

export interface TreeChange {
  path: string
  entry: FileEntry | { kind: 'directory'; isPrivate?: true } | undefined
}

type Named = [name: string, entry: Entry]

/** The CIDs of the parts of a wide directory, by the digits that lead to them. */
export type PartCids = ReadonlyMap<string, string>

export interface ListedChanges<Listed> {
  entries: [name: string, entry: Listed][]
  parts?: PartCids
  /** Whether the name lies in a part that was left out, because it is as it was before. */
  isUnchanged(name: string): boolean
}

interface DirectoryEdit {
  kind: 'edit'
  children: Map<string, Edit>
  /** An earlier change has removed or replaced what was stored here. */
  isEmptied: boolean
  /** The directory is created if it is missing. A removal below it is no reason for that. */
  isWanted: boolean
  /** It is set only if a change names the directory itself. */
  isPrivate?: boolean
}
type Edit = DirectoryEdit | FileEntry | { kind: 'removal' }

const limit = (what: string): CodedError =>
  new CodedError('E_FOLDER_LIMIT', `a folder can have at most ${what}`, {
    hint: 'list some directories in .kairosignore, or split the folder',
  })
/** The digits choose the part of a wide directory that holds the name. */
export const digitsOf = (name: string): string => hash('sha256', name)
const sum = (counts: Iterable<number>): number => [...counts].reduce((a, b) => a + b, 0)
const linksOf = (entry: Entry): string[] => (entry.kind === 'file' ? entry.pieces.map(({ cid }) => cid) : [entry.cid])
const emptyListing = (): Listing => ({ entries: new Map(), parts: new Map() })

function addChange(root: Map<string, Edit>, { path, entry }: TreeChange): void {
  const names = path.split('/')
  if (!names.every(isName)) throw invalid('a path has a name that cannot be stored')
  if (names.length > MAX_LEVELS) throw limit(`${MAX_LEVELS} levels`)
  const last = entry?.kind === 'directory' ? undefined : names.pop()
  let children = root
  for (const [level, name] of names.entries()) {
    let edit = children.get(name)
    if (edit?.kind !== 'edit') {
      if (edit !== undefined && entry === undefined) return
      edit = { kind: 'edit', children: new Map(), isEmptied: edit !== undefined, isWanted: false }
      children.set(name, edit)
    }
    edit.isWanted ||= entry !== undefined
    if (last === undefined && level === names.length - 1) edit.isPrivate = entry?.isPrivate === true
    children = edit.children
  }
  if (last !== undefined) children.set(last, entry?.kind === 'file' ? entry : { kind: 'removal' })
}

function byDigit<T>(named: Map<string, T>, level: number): [string, Map<string, T>][] {
  const groups = Map.groupBy(named, ([name]) => digitsOf(name)[level]!)
  return Array.from(groups, ([digit, group]) => [digit, new Map(group)])
}

/** What an entry hides from this device stays hidden from a guest too, and must not prevent an invitation. */
function passOverUnreadable(error: unknown): undefined {
  if (!['E_FOLDER_KEY', 'E_FOLDER_INVALID'].includes(codeOf(error))) throw error
}

export class Tree {
  readonly #blocks: Blocks
  readonly #keyring: Keyring
  /**
   * Whatever is synced or encrypted again is read only with these. A guest that writes could otherwise link a directory
   * or a piece of the past into the tree, and have an owner decrypt it.
   */
  readonly #shared: readonly Identity[]
  readonly #headers = new Semaphore(HEADERS_AT_ONCE)

  constructor(blocks: Blocks, keyring: Keyring) {
    this.#blocks = blocks
    this.#keyring = keyring
    this.#shared = sharedIdentitiesOf(keyring)
  }

  /**
   * @param onLost - if given, a part that cannot be fetched is left out, and this receives the number of its files
   * @param sought - if given, only the parts that may hold one of these names are read
   * @throws {CodedError} E_FOLDER_INVALID, E_FOLDER_KEY
   */
  list(directory: string, onLost?: (files: number) => void, sought?: readonly string[]): Promise<Named[]> {
    const hashes = sought?.map(digitsOf)
    const isWanted = (prefix: string): boolean => hashes?.some((digits) => digits.startsWith(prefix)) ?? true
    return this.#list(directory, this.#keyring.identities, isWanted, onLost)
  }

  /**
   * Reads only the parts that differ from those of an earlier listing of the directory, which must belong to a version with
   * this keyring. @throws as `list`
   */
  async listChanges(directory: string, before: PartCids = new Map()): Promise<ListedChanges<Entry>> {
    const [parts, kept] = [new Map<string, string>(), new Set<string>()]
    const entries = await this.#list(directory, this.#shared, (prefix, cid) => {
      parts.set(prefix, cid)
      if (before.get(prefix) === cid) kept.add(prefix)
      return !kept.has(prefix)
    })
    const isKept = (digits: string): boolean => {
      for (let length = 1; length <= MAX_PART_LEVELS; length++) if (kept.has(digits.slice(0, length))) return true
      return false
    }
    for (const [prefix, cid] of before) if (isKept(prefix)) parts.set(prefix, cid)
    return { entries, ...(parts.size > 0 && { parts }), isUnchanged: (name) => kept.size > 0 && isKept(digitsOf(name)) }
  }

  async #list(
    directory: string,
    identities: readonly Identity[],
    isWanted: (prefix: string, cid: string) => boolean,
    onLost?: (files: number) => void,
  ): Promise<Named[]> {
    const found: Named[] = []
    const visit = async (cid: string, prefix: string): Promise<void> => {
      const { entries, parts } = await this.#read(cid, identities)
      // A part that is empty or holds another part's names could be linked many times, which would never end.
      const isMisplaced = (): boolean => entries.keys().some((name) => !digitsOf(name).startsWith(prefix))
      if (prefix !== '' && (entries.size + parts.size === 0 || prefix.length > MAX_PART_LEVELS || isMisplaced()))
        throw invalid('a listing has a misplaced part')
      if (found.length + entries.size > MAX_ENTRIES) throw invalid('a listing has too many entries')
      found.push(...entries)
      if (prefix === '') await Promise.all(Array.from(parts, ([digit, part]) => visitPart(part, digit)))
      else for (const [digit, part] of parts) await visitPart(part, prefix + digit)
    }
    let lost = 0
    const visitPart = async ({ cid, files }: Part, prefix: string): Promise<void> => {
      if (!isWanted(prefix, cid)) return
      await visit(cid, prefix).catch((error: unknown) => {
        if (onLost === undefined || codeOf(error) !== 'E_CONTENT_NOT_FOUND' || ++lost > MAX_ENTRIES) throw error
        onLost(files)
      })
    }
    await visit(directory, '')
    return found
  }

  /** Applies changes in their order, and returns the new top directory. */
  async change(root: string | undefined, changes: readonly TreeChange[]): Promise<string> {
    if (root !== undefined && changes.length === 0) return root
    const edits = new Map<string, Edit>()
    for (const change of changes) addChange(edits, change)
    const { cid, files } = await this.#edit(root, edits, 0)
    if (files > MAX_FILES) throw limit(`${MAX_FILES} files`)
    return cid
  }

  /** Gives each piece of a file its key, so that the file can be read without an identity. */
  async withKeys(file: FileEntry): Promise<FileEntry> {
    const pieces = file.pieces.map(async (piece) => {
      if (piece.key !== undefined) return piece
      const read = () => getPayload(this.#blocks.get, this.#shared, piece.cid).catch(passOverUnreadable)
      const payload = await this.#headers.run(read)
      return payload === undefined ? piece : { ...piece, key: payload.key }
    })
    return { ...file, pieces: await Promise.all(pieces) }
  }

  /**
   * Writes every listing again for the newest identity of `next`, with the keys of its pieces. The pieces stay as they are.
   *
   * @param done - the directories that were written already for that identity, by their former CIDs
   * @returns the new top directory
   */
  async reseal(root: string, next: Keyring, done = new Map<string, Promise<string>>()): Promise<string> {
    // After a failure nothing more is fetched, and the call ends when all writes have, because they need the caller's lease.
    const failure = new AbortController()
    const get: Blocks['get'] = async (cid) => (failure.signal.throwIfAborted(), this.#blocks.get(cid))
    const [source, target] = [new Tree({ ...this.#blocks, get }, this.#keyring), new Tree(this.#blocks, next)]
    const all = async (tasks: Promise<unknown>[]): Promise<void> => {
      await Promise.all(tasks.map((task) => task.catch((error: unknown) => failure.abort(error))))
      failure.signal.throwIfAborted()
    }
    const rewrite = async (cid: string, depth: number, level: number): Promise<string> => {
      const listing = await (depth === 0 ? source.#read(cid) : source.#read(cid).catch(passOverUnreadable))
      if (listing === undefined) return cid
      const { entries, parts } = listing
      const below = [
        ...entries.values().flatMap((entry) => (entry.kind === 'file' ? [] : [[entry, 0] as const])),
        ...parts.values().map((part) => [part, level + 1] as const),
      ].map(([child, childLevel]) => async () => {
        // The phone's page runs this in browsers that lack `getOrInsertComputed`.
        if (!done.has(child.cid)) done.set(child.cid, rewrite(child.cid, depth + 1, childLevel))
        child.cid = await done.get(child.cid)!
      })
      const files = entries.entries().flatMap(([name, entry]) => (entry.kind === 'file' ? [{ name, entry }] : []))
      await all([...files].map(async ({ name, entry }) => entries.set(name, await source.withKeys(entry))))
      if (depth < PARALLEL_LEVELS) await all(below.map((visit) => visit()))
      else for (const visit of below) await visit()
      return (await target.#write(listing, level)).cid
    }
    return rewrite(root, 0, 0)
  }

  async #read(directory: string, identities = this.#shared): Promise<Listing> {
    const list = await getEntry(this.#blocks.get, directory, LIST)
    if (list === undefined) throw invalid('a directory has no listing')
    return decodeListing(await getDecrypted(this.#blocks.get, identities, list))
  }

  async #edit(cid: string | undefined, edits: Map<string, Edit>, level: number): Promise<Part> {
    const listing = cid === undefined ? emptyListing() : await this.#read(cid)
    const { entries, parts } = listing
    const editPart = async ([digit, group]: [string, Map<string, Edit>]): Promise<void> => {
      const part = await this.#edit(parts.get(digit)?.cid, group, level + 1)
      if (part.entries === 0) parts.delete(digit)
      else parts.set(digit, part)
    }
    const editEntry = async ([name, edit]: [string, Edit]): Promise<void> => {
      const entry = await this.#edited(entries.get(name), edit)
      if (entry === undefined) entries.delete(name)
      else entries.set(name, entry)
    }
    if (parts.size === 0) await Promise.all(Array.from(edits, editEntry))
    // All parts at once would hold the whole directory in memory.
    else if (level > 0) for (const group of byDigit(edits, level)) await editPart(group)
    else await Promise.all(byDigit(edits, level).map(editPart))
    return this.#write(listing, level)
  }

  async #edited(old: Entry | undefined, edit: Edit): Promise<Entry | undefined> {
    if (edit.kind === 'removal') return undefined
    if (edit.kind === 'file') return edit
    const kept = old?.kind === 'directory' && !edit.isEmptied ? old : undefined
    if (kept === undefined && !edit.isWanted) return old
    const { cid, files } =
      kept !== undefined && edit.children.size === 0 ? kept : await this.#edit(kept?.cid, edit.children, 0)
    return { kind: 'directory', cid, files, ...((edit.isPrivate ?? kept?.isPrivate) && { isPrivate: true }) }
  }

  async #write({ entries, parts }: Listing, level: number): Promise<Part> {
    const links = [...entries.values().flatMap(linksOf), ...parts.values().map(({ cid }) => cid)]
    if (entries.size > 1 && links.length > MAX_LINKS) {
      const split = byDigit(entries, level).map(
        async ([digit, group]) => [digit, await this.#write({ entries: group, parts: new Map() }, level + 1)] as const,
      )
      return this.#write({ entries: new Map(), parts: new Map(await Promise.all(split)) }, level)
    }
    const count = entries.size + sum(parts.values().map((part) => part.entries))
    if (count > MAX_ENTRIES) throw limit(`${MAX_ENTRIES} entries in one directory`)
    const { put } = this.#blocks
    const list = await putEncrypted(put, this.#keyring, encodeListing({ entries, parts }))
    const cid = await putDirectory(put, [[LIST, list], ...links.map((link) => [link, link] as const)])
    const files = sum([...entries.values(), ...parts.values()].map((child) => ('files' in child ? child.files : 1)))
    return { cid, files, entries: count }
  }
}
