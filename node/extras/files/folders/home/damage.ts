/** Tells the devices which parts of a folder's head this node should have and lacks, so that they can store them again. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { pinOf } from '../../../../../consensus/cell-state/index.ts'
import { keyOf } from '../../../../../protocols/shared/key-of.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { isLeaf } from '../../../../files/content/index.ts'
import { folders } from './commands.ts'
import { getterOf } from './commits.ts'
import { MAX_LEVELS } from './deltas.ts'
import { addCheckpoint } from './pruning.ts'
import { rootsOf, rootsOfHead } from './records.ts'
import { MAX_DAMAGED } from './schemas.ts'

/** A request waits this long for the first search of a large folder. */
const TIMEOUT_MS = 10_000
const FETCH_MS = 3000
const MAX_WHOLE = 500_000

interface Survey {
  /** The directories below which nothing lacked since the store last lost a block. */
  whole: Set<string>
  /** The multihashes of the blocks that the last search did not find. */
  lacking?: ReadonlySet<string>
  running?: { key: string; found: Promise<string[]> } | undefined
  /** The last head in which something lacked. */
  damagedVersion?: string | undefined
}

export class Damage {
  /** It rises whenever the devices should ask again. */
  changes = 0
  readonly listeners = new Set<() => void>()
  readonly #node: NodeContext
  readonly #stopped: AbortSignal
  readonly #surveys = new Map<string, Survey>()
  /** Nothing is searched on a node whose pins were complete at its start, until it loses a block. */
  #isSuspected: Promise<boolean>

  constructor(node: NodeContext, stopped: AbortSignal) {
    this.#node = node
    this.#stopped = stopped
    this.#isSuspected = node.content.local.stat().then(
      ({ pins }) => pins.failed + pins.pinning > 0,
      () => true,
    )
    node.content.local.onDamaged(({ multihash }) => {
      // Each check of a device reports the block again.
      if (this.#surveys.values().some(({ lacking }) => lacking?.has(keyOf(multihash.bytes)))) return
      this.#isSuspected = Promise.resolve(true)
      for (const survey of this.#surveys.values()) survey.whole = new Set()
      this.#announce()
    })
  }

  /** Returns the pieces that lack a block, and the lacking blocks of listings. Another node may have them. */
  async of(id: string, version: string): Promise<string[]> {
    const { content, cellState } = this.#node
    if (!(await this.#isSuspected) && (await content.local.stat()).pins.failed === 0) return []
    this.#isSuspected = Promise.resolve(true)
    for (const known of this.#surveys.keys()) if (!folders.get(cellState!.tree, known)) this.#surveys.delete(known)
    const survey = this.#surveys.getOrInsertComputed(id, () => ({ whole: new Set() }))
    const key = `${version} ${this.changes}`
    if (survey.running?.key !== key) {
      const search = (): Promise<string[]> => this.#search(id, version, survey)
      const found = (survey.running?.found ?? Promise.resolve()).then(search, search)
      survey.running = { key, found }
      const end = (): unknown => survey.running?.found === found && (survey.running = undefined)
      found.then(end, end)
    }
    const { found } = survey.running
    return unlessAborted(found, AbortSignal.timeout(TIMEOUT_MS)).catch(() => {
      found.then(
        (late) => late.length > 0 && this.#announce(),
        () => undefined,
      )
      return []
    })
  }

  #announce(): void {
    this.changes++
    for (const listener of this.listeners) listener()
  }

  async #search(id: string, version: string, survey: Survey): Promise<string[]> {
    const { cellState, membership } = this.#node
    const isHolder = ({ cid }: { cid: string }): boolean =>
      pinOf(cellState!.tree, cid)?.allocations.includes(membership.self.peerId) === true
    const holdsAll = rootsOfHead(rootsOf(cellState!.tree, id)).every(isHolder)
    if (survey.whole.size > MAX_WHOLE) survey.whole = new Set()
    const search = new Search(this.#node, { id, holdsAll, whole: survey.whole }, this.#stopped)
    await search.visit(CID.parse(version), false)
    survey.lacking = search.lacking
    const found = [...search.found].slice(0, MAX_DAMAGED)
    const isRepaired = found.length === 0 && (survey.damagedVersion ?? version) !== version
    survey.damagedVersion = found.length > 0 ? version : undefined
    // The deltas still list the lost blocks, so no node or host could complete them. The daily checkpoint is the fallback.
    if (isRepaired) addCheckpoint(this.#node, id).catch(() => undefined)
    return found
  }
}

/** Walks a version by its UnixFS links, for which no key is needed. It reads no leaf. */
class Search {
  readonly found = new Set<string>()
  readonly lacking = new Set<string>()
  readonly #seen = new Set<string>()
  readonly #node: NodeContext
  readonly #folder: { id: string; holdsAll: boolean; whole: Set<string> }
  readonly #signal: AbortSignal

  constructor(node: NodeContext, folder: { id: string; holdsAll: boolean; whole: Set<string> }, signal: AbortSignal) {
    this.#node = node
    this.#folder = folder
    this.#signal = signal
  }

  /** @param mayBePiece - a directory names its pieces and subdirectories by their CIDs. @returns whether nothing lacks */
  async visit(cid: CID, mayBePiece: boolean, depth = 0): Promise<boolean> {
    const { content } = this.#node
    const { id, whole } = this.#folder
    this.#signal.throwIfAborted()
    if (whole.has(`${cid}`) || depth > MAX_LEVELS) return true
    // A writer can link one directory many times.
    if (this.#seen.has(`${cid}`)) return false
    if (this.found.size >= MAX_DAMAGED) return false
    if (isLeaf(cid)) return !(await this.#lacks(cid)) || this.#note(cid)
    let bytes = await content.stored(cid)
    if (bytes === undefined && (await this.#lacks(cid))) return this.#note(cid)
    bytes ??= await getterOf(this.#node, id, this.#signal, undefined, FETCH_MS)(cid).catch(() => undefined)
    if (bytes === undefined) return this.#note(cid)
    const Links = cid.code === dagPb.code ? dagPb.decode(bytes).Links : []
    if (mayBePiece && Links.every(({ Name }) => !Name)) {
      return !(await Promise.all(Links.map(({ Hash }) => this.#lacks(Hash)))).includes(true) || this.#note(cid)
    }
    let isWhole = true
    for (const { Hash, Name } of Links) isWhole = (await this.visit(Hash, Name === `${Hash}`, depth + 1)) && isWhole
    ;(isWhole ? whole : this.#seen).add(`${cid}`)
    return isWhole
  }

  async #lacks(cid: CID): Promise<boolean> {
    const { content } = this.#node
    if ((await content.has(cid)) || !(this.#folder.holdsAll || (await content.local.isPinned(cid)))) return false
    this.lacking.add(keyOf(cid.multihash.bytes))
    return true
  }

  #note(cid: CID): false {
    this.found.add(`${cid}`)
    return false
  }
}
