import { kairos } from '../../../../../protocols/shared/advice.ts'
import { stampOf, trustedStamp } from '../../../../base/storage/stamps.ts'
import { findCause } from './causes.ts'
import { Changed, hashOf, inParallel, readUnchanged } from './content.ts'
import { isAbsence, readBytes, reasonOf, type Facts } from './disk.ts'
import type { Folder } from './folder.ts'
import {
  ignoresOfAll,
  isRuleCopy,
  MAX_IGNORE_BYTES,
  MAX_RULE_COPIES,
  parseIgnores,
  rulesIn,
} from '../../../../base/storage/ignore.ts'
import type { Ignores } from '../../../../base/storage/ignore.ts'
import { IGNORE_FILE, isOwnName, isTooDeep, MAX_DIRECTORY_ENTRIES, MAX_ENTRIES, OWN_DIRECTORY } from './names.ts'
import { TOO_DEEP, TOO_MANY_FILES, TOO_WIDE } from './names.ts'
import type { Entries } from './sync-index.ts'
import { childOf, directoryOf, nameOf, parentOf } from './tree.ts'
import type { Blocked, LocalEntry } from './tree.ts'
import { LITTER } from '../../../../base/system/names.ts'
import { IS_WINDOWS } from '../../../../base/system/system.ts'
import { Spelling } from './spelling.ts'

/** After so many hints the system may have dropped some, so everything is scanned. */
const MAX_HINTS = 4000

const blocked = (reason: string): Blocked => ({ kind: 'blocked', reason })
const foreign = (reason: string): Blocked => ({ ...blocked(reason), isForeign: true })
const UNSYNCED_LINK = `it is a symbolic link${IS_WINDOWS ? '' : `; see ${kairos('folder symlinks', '"')}`}`
const MOUNTED = 'another disk is mounted there'

/** @param rules - the texts of several ignore files, with a zero byte between them */
const ignoresOf = (rules: string): Ignores => ignoresOfAll(rules.split('\0'))

const litterOf = (rules: string): Ignores =>
  parseIgnores(
    [
      ...LITTER,
      ...rules
        .split('\0')[0]!
        .split('\n')
        .filter((line) => line.startsWith('!')),
    ].join('\n'),
  )

/** Keeps the local tree equal to the disk. It watches the directories, and takes events only as hints where to look. */
export class Scanner {
  ignores: Ignores = () => false
  /** Whether a directory could not be watched, so that only a scan finds its changes. */
  isBlind = false
  /** The paths that could not be read. Each scan tries them again. */
  readonly unreadable = new Set<string>()
  /** Sees each file that is scanned, and whether it was read for that. */
  onFile: (path: string, facts: Facts, wasRead: boolean) => void = () => {}
  readonly #folder: Folder
  readonly #onHint: () => void
  readonly #watches = new Map<string, () => void>()
  #hints = new Set<string>()
  #mounts = new Set<string>()
  /** The files whose content may have changed although their stamp has not. */
  readonly #distrusted = new Set<string>()
  /** The rules of the ignore file come after the usual ones, so they can take a name back. */
  #isLitter = litterOf('')
  #spelling: Spelling | undefined
  #everything = true
  #rules = ''
  /** The conflict copies of the ignore file. */
  #ruleCopies: string[] = []

  constructor(folder: Folder, onHint: () => void) {
    this.#folder = folder
    this.#onHint = onHint
  }

  get hasHints(): boolean {
    return this.#everything || this.#hints.size > 0
  }

  /** Has the next scan look at a path, or at everything. */
  hint(path = ''): void {
    if (path === '' || this.#hints.size >= MAX_HINTS) this.#everything = true
    else this.#hints.add(path)
  }

  /** Has the next scan read a file, whatever its stamp says. */
  distrust(path: string): void {
    this.#distrusted.add(path)
    this.hint(path)
  }

  unwatch(path: string): void {
    this.#watches.get(path)?.()
    this.#watches.delete(path)
  }

  close(): void {
    for (const path of this.#watches.keys()) this.unwatch(path)
  }

  /** @returns whether the ignore rules have changed */
  async scan(signal: AbortSignal): Promise<boolean> {
    await this.#readMounts()
    await this.#dropStamps()
    const hints = this.#hints.union(this.unreadable)
    const everything = this.#everything
    this.#hints = new Set()
    this.#everything = false
    this.unreadable.clear()
    try {
      const rules = await this.#readRules(everything || hints.values().some((path) => path.startsWith(IGNORE_FILE)))
      const hasNewRules = rules !== this.#rules
      if (hasNewRules) this.ignores = ignoresOf(rules)
      this.#spelling = new Spelling(this.#folder)
      if (everything || hasNewRules) {
        this.#isLitter = litterOf(rules)
        this.isBlind = false
        await this.#scanDirectory('', signal)
      } else {
        for (const [parent, paths] of Map.groupBy(hints, parentOf)) {
          if (parent !== '' && this.#folder.local.get(parent)?.kind !== 'directory') continue
          await this.#scanDirectory(parent, signal, paths.map(nameOf))
        }
      }
      if (this.#folder.local.size > MAX_ENTRIES) throw new Error(TOO_MANY_FILES)
      await this.#folder.check()
      if (await this.#readMounts()) throw new Changed()
      if (rules === (await this.#readRules(false))) {
        this.#rules = rules
        return hasNewRules
      }
      // An editor empties or removes the ignore file while it saves, so this scan may have let secrets through.
      this.ignores = ignoresOf(this.#rules)
      this.hint()
      await this.scan(signal)
      return true
    } catch (error) {
      this.#everything = true
      this.ignores = ignoresOf(this.#rules)
      throw error
    }
  }

  /** No watch reports a mount. What was synced below one is forgotten at once. @returns whether the mounts have changed */
  async #readMounts(): Promise<boolean> {
    const { index } = this.#folder
    const mounts = await this.#folder.mounts()
    const hidden = [...mounts].filter((path) => index.base.get(path) !== undefined)
    const ancestors = hidden.flatMap((path) => [...index.base.filesAt(path)])
    if (hidden.length > 0) await index.save({ entries: hidden.map((path) => [path, null]), ancestors })
    const changed = mounts.symmetricDifference(this.#mounts)
    for (const path of changed) this.hint(path)
    this.#mounts = mounts
    return changed.size > 0
  }

  async #dropStamps(): Promise<void> {
    const { index, local } = this.#folder
    const entries: Entries = []
    for (const path of this.#distrusted) {
      const [base, seen] = [index.base.get(path), local.get(path)]
      if (base?.kind === 'file' && base.stamp !== '') entries.push([path, { ...base, stamp: '' }])
      if (seen?.kind === 'file') local.set(path, { ...seen, stamp: '' })
    }
    this.#distrusted.clear()
    if (entries.length > 0) await index.save({ entries })
  }

  /** Rules that lost a conflict still apply, because the device would otherwise send what they keep private. */
  async #readRules(mayHaveNewCopies: boolean): Promise<string> {
    if (mayHaveNewCopies) {
      const names = [...(await this.#folder.disk.list(this.#folder.at(''))).keys()]
      this.#ruleCopies = names.filter(isRuleCopy).sort()
    }
    if (this.#ruleCopies.length > MAX_RULE_COPIES)
      throw new Error(`${IGNORE_FILE} has more than ${MAX_RULE_COPIES} conflict copies; merge and delete them`)
    const texts: string[] = []
    for (const name of [IGNORE_FILE, ...this.#ruleCopies]) texts.push(await this.#readRuleFile(name))
    return texts.join('\0')
  }

  /** Rules that cannot be read stop the sync, for the same reason. */
  async #readRuleFile(name: string): Promise<string> {
    const file = this.#folder.at(name)
    const facts = await this.#folder.disk.stat(file)
    if (facts !== undefined && (facts.kind !== 'file' || facts.size > MAX_IGNORE_BYTES)) {
      throw new Error(`${name} must be a regular file of at most 64 KiB`)
    }
    return rulesIn((await readBytes(this.#folder.disk, file)) ?? Buffer.alloc(0), name)
  }

  /** Scans the given names of a directory, or all of them. */
  async #scanDirectory(path: string, signal: AbortSignal, only?: string[]): Promise<void> {
    const { disk, local } = this.#folder
    if (local.size > MAX_ENTRIES) return
    const directories: string[] = []
    try {
      if (only === undefined) this.#watch(path)
      else await this.#folder.checkDirectories(path)
      // Only a listing shows how a name is spelled: a disk that folds case finds a file under any spelling.
      const listing = await disk.list(this.#folder.at(path))
      if (path === '') listing.delete(OWN_DIRECTORY)
      if (listing.size > MAX_DIRECTORY_ENTRIES) throw new Error(TOO_WIDE)
      await this.#spelling!.restore(path, listing)
      const wanted = only && this.#spelling!.formsOf(path, only)
      const names = [...new Set(wanted ?? [...listing.keys(), ...local.children(path).keys()])]
      await inParallel(names, async (name) => {
        signal.throwIfAborted()
        const child = childOf(path, name)
        const isValid = listing.get(name)
        const entry = isValid === undefined ? undefined : await this.#look(child, isValid, signal)
        local.set(child, entry)
        if (entry?.kind === 'directory') directories.push(child)
      })
      if (path !== '') await this.#folder.checkDirectory(path)
    } catch (error) {
      if (path === '' || signal.aborted) throw error
      local.set(path, this.#failed(path, error))
      return
    }
    for (const directory of directories) await this.#scanDirectory(directory, signal)
  }

  async #look(path: string, isValid: boolean, signal: AbortSignal): Promise<LocalEntry | undefined> {
    if (isOwnName(nameOf(path)) || (!isValid && this.ignores(path, false))) return { kind: 'ignored' }
    if (!isValid) return blocked('its name is not valid UTF-8')
    // A network disk that has gone would not answer.
    if (this.#mounts.has(path)) return this.ignores(path, true) ? { kind: 'ignored' } : foreign(MOUNTED)
    try {
      const facts = await this.#folder.disk.stat(this.#folder.at(path))
      if (facts === undefined) return undefined
      if (this.ignores(path, facts.kind === 'directory')) return { kind: 'ignored' }
      if (facts.kind === 'file' && this.isNewLitter(path)) return { kind: 'ignored', isLitter: true }
      if (isTooDeep(path)) return blocked(TOO_DEEP)
      if (facts.kind === 'link' && !this.#folder.index.notes.syncsLinks) return foreign(UNSYNCED_LINK)
      if (facts.kind === 'special') return foreign('it is not a regular file')
      if (facts.kind !== 'directory') return await this.#lookAtFile(path, facts, signal)
      return facts.dev === this.#folder.dev ? directoryOf(this.#folder.privacyOf(facts)) : foreign(MOUNTED)
    } catch (error) {
      signal.throwIfAborted()
      return this.#failed(path, error)
    }
  }

  /** Litter that is synced already stays so, like any other file. */
  isNewLitter(path: string): boolean {
    const { options, index } = this.#folder
    return options.ignoresLitter === true && index.base.get(path) === undefined && this.#isLitter(path, false)
  }

  async #lookAtFile(path: string, facts: Facts, signal: AbortSignal): Promise<LocalEntry> {
    const { disk, local, index, options, keepsModes } = this.#folder
    const base = index.base.get(path)
    const current = stampOf(facts)
    const closed = this.#folder.privacyOf(facts)
    for (const known of [base, local.get(path)]) {
      if (known?.kind !== 'file' || known.stamp !== current) continue
      this.onFile(path, facts, false)
      // An index of release 1d45bbe does not say which files are private.
      return closed.isPrivate && !known.isPrivate ? { ...known, ...closed } : known
    }
    this.onFile(path, facts, true)
    const stamp = trustedStamp(facts, options.now())
    const hash = await hashOf(readUnchanged(disk, this.#folder.at(path), facts, signal))
    if (facts.kind === 'link') return { kind: 'file', hash, size: facts.size, executable: false, stamp, isLink: true }
    const { taking, revision } = index.handed.get(path) ?? {}
    const synced = (taking ?? revision)?.content ?? base
    const executable = keepsModes ? (facts.mode & 0o100) !== 0 : synced?.kind === 'file' && synced.executable
    return { kind: 'file', hash, size: facts.size, executable, stamp, ...closed }
  }

  #failed(path: string, error: unknown): Blocked {
    if (error instanceof Changed || isAbsence(error)) this.hint(path)
    else this.unreadable.add(path)
    return { ...blocked(reasonOf(error)), cause: findCause(error) }
  }

  /** A watch of the whole tree also reports paths in directories that are new or ignored. @returns where to look */
  #inTree(reported: string, contentOnly: boolean): string | undefined {
    let path = ''
    for (const name of reported.split('/')) {
      path = childOf(path, name)
      const kind = this.#folder.local.get(path)?.kind
      if (path !== reported && (kind === 'ignored' || path === OWN_DIRECTORY)) return undefined
      if (kind !== 'directory') return path
    }
    // Windows reports a directory as changed with each entry, which is reported itself.
    return contentOnly ? undefined : path
  }

  /** Always makes a new watch, because a directory of the same name and inode may be a new one. */
  #watch(path: string): void {
    if (path !== '' && this.#folder.disk.watchesTrees === true) return
    const endOld = this.#watches.get(path)
    this.#watches.delete(path)
    try {
      const end = this.#folder.disk.watch(this.#folder.at(path), (name, contentOnly) => {
        const reported = name === undefined ? path : childOf(path, name)
        const child = this.#folder.disk.watchesTrees === true ? this.#inTree(reported, contentOnly) : reported
        if (child === undefined || (child === OWN_DIRECTORY && contentOnly)) return
        if (contentOnly && this.#folder.local.get(child)?.kind === 'ignored') return
        this.hint(child)
        this.#onHint()
      })
      this.#watches.set(path, end)
    } catch (error) {
      if (!isAbsence(error)) this.isBlind = true
    }
    endOld?.()
  }
}
