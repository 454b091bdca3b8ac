import { CID } from 'multiformats/cid'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { Caller } from '../../../../base/http/caller.ts'
import { ALL_RESOURCES, type Resource } from '../../../../base/http/rights.ts'
import { isHiddenBy, kindsClosedTo } from '../../../../files/pins/index.ts'
import type { Shelf } from '../store/shelf.ts'
import type { Catalog, Pinned } from './catalog.ts'
import { FETCH_SILENCE_MS, PinReader } from './pin-reader.ts'
import { put, stampOf, type AccessPath, type Source, type Work } from './source.ts'

/** A pin that found no room or lacked a block is read again after this time, or when this node has pinned it. */
const RETRY_MS = 600_000
const BATCH = 32
const NAMES = { kind: 'names', id: 'names', name: 'Names' } as const
const GLYPHS = { kind: 'glyphs', id: 'glyphs', name: 'Glyphs' } as const

const may = (caller: Caller, action: string, resource: Resource): boolean => caller.may?.(action, resource) ?? true
const below = (top: string, path: string): string => (path === '' ? top : `${top}/${path}`)

/** The pins, glyphs and names of the cell. A group is the CID of a pin, or `@NAME`. */
export class PinSource implements Source {
  readonly embedding = 'anywhere'
  readonly shelf: Shelf
  readonly #node: NodeContext
  readonly #catalog: Catalog
  readonly #fetches: boolean
  /** The groups that found no room. */
  readonly #crowdedOut = new Set<string>()
  /** The time of the next attempt, by group. */
  readonly #retries = new Map<string, number>()
  /** The groups that the running update has yet to finish. */
  #working = new Set<string>()
  #losses = -1

  constructor(node: NodeContext, shelf: Shelf, catalog: Catalog, fetches: boolean) {
    this.#node = node
    this.shelf = shelf
    this.#catalog = catalog
    this.#fetches = fetches
  }

  isFull(caller?: Caller): boolean {
    return this.#knowsOneOf(this.#crowdedOut, caller) || (this.#catalog.isCut && caller?.may === undefined)
  }

  get problem(): string | undefined {
    return this.#catalog.problem
  }

  async look(occasion: 'timer' | 'search' | 'wait', signal: AbortSignal): Promise<void> {
    await this.#catalog.refresh(occasion, signal)
    for (const [cid, at] of this.#retries) {
      if (at > performance.now()) continue
      this.#retries.delete(cid)
      this.#catalog.changed.add(cid)
    }
  }

  isDue(caller?: Caller): boolean {
    if (caller !== undefined && !this.#catalog.isWhole && this.problem === undefined) return true
    this.#noteLosses()
    return [this.#catalog.changed, this.#working].some((groups) => this.#knowsOneOf(groups, caller))
  }

  /** After a start, and whenever a segment turns out to be damaged, every group is compared with the catalog. */
  #noteLosses(): void {
    const { changed, pins, names, isWhole } = this.#catalog
    if (this.#losses === this.shelf.losses || !isWhole) return
    this.#losses = this.shelf.losses
    for (const group of [...this.shelf.groups.keys(), ...pins.keys()]) changed.add(group)
    for (const name of names.keys()) changed.add(`@${name}`)
  }

  /** A token may learn the state of a pin if it may read the pin's top, or a name that points to it. */
  #knowsOneOf(groups: ReadonlySet<string>, caller: Caller | undefined): boolean {
    if (caller?.may === undefined) return groups.size > 0
    const isTold = ({ address, allows }: AccessPath): boolean =>
      (allows?.('') ?? true) || (address.startsWith('@') && may(caller, 'name.read', address.slice(1)))
    return groups.values().some((group) => this.doorsOf(caller, group).some(isTold))
  }

  async update(work: Work): Promise<void> {
    const { changed, pins, names } = this.#catalog
    const slots = this.shelf.slots
    const groups = (this.#working = new Set(changed))
    changed.clear()
    try {
      for (const group of groups) {
        if (group.startsWith('@') ? names.has(group.slice(1)) : pins.has(group)) continue
        this.shelf.removeGroup(group)
        for (const some of [groups, this.#crowdedOut, this.#retries]) some.delete(group)
      }
      if (this.shelf.slots < slots) for (const group of this.#crowdedOut) groups.add(group)
      await this.shelf.flush(work.slice)
      await this.#indexAll(groups, work)
    } finally {
      for (const group of groups) changed.add(group)
      groups.clear()
    }
  }

  /**
   * Names and glyphs come first, because they are small, and content that must be fetched comes last. The work gives way to
   * later changes, which may be removals.
   */
  async #indexAll(groups: Set<string>, work: Work): Promise<void> {
    const { content } = this.#node
    const { pins, changed } = this.#catalog
    const done: string[] = []
    const remote: string[] = []
    const goesOn = (): boolean => changed.size === 0 || done.length < BATCH
    const { small = [], large = [] } = Object.groupBy(groups, (group) =>
      pins.get(group)?.sort === 'content' ? 'large' : 'small',
    )
    for (const group of [...small, ...large]) {
      if (!goesOn()) break
      const isRead = ['content', 'glyph'].includes(pins.get(group)?.sort ?? '')
      if (this.#fetches && isRead && !this.#isCurrent(group, work) && !(await content.has(CID.parse(group))))
        remote.push(group)
      else done.push(await this.#index(group, this.#fetches, work))
    }
    for (let at = 0; at < remote.length && goesOn(); at += BATCH) {
      await this.shelf.flush(work.slice)
      // Pins that nobody has then cost one time-out together.
      const batch = remote.slice(at, at + BATCH)
      const fetch = (cid: string) => content.fetching({ silenceMs: FETCH_SILENCE_MS })(CID.parse(cid), work.signal)
      const roots = work.room() > 0 ? await Promise.allSettled(batch.map(fetch)) : []
      for (const [index, cid] of batch.entries())
        done.push(await this.#index(cid, roots[index]?.status === 'fulfilled', work))
    }
    await this.shelf.flush(work.slice)
    for (const finished of done) groups.delete(finished)
  }

  async #index(group: string, fetches: boolean, work: Work): Promise<string> {
    const pin = this.#catalog.pins.get(group)
    const fits = await (pin === undefined ? this.#indexName(group, work) : this.#indexPin(group, pin, fetches, work))
    if (fits) this.#crowdedOut.delete(group)
    else {
      this.#crowdedOut.add(group)
      this.#retries.set(group, performance.now() + RETRY_MS)
    }
    await work.slice()
    return group
  }

  /** The stamp of a pin's top counts the items below it, so that a lost segment or a kill cannot leave a gap. */
  #stampOf(cid: string, { maxFileBytes, maxDocumentBytes }: Work, isPartial = false): string {
    const count = (this.shelf.groups.get(cid)?.size ?? 0) - Number(this.shelf.get(cid, '') !== undefined)
    return stampOf(JSON.stringify([this.#catalog.pins.get(cid), maxFileBytes, maxDocumentBytes, isPartial || count]))
  }

  #isCurrent(cid: string, work: Work): boolean {
    const top = this.shelf.get(cid, '')
    return top?.stamp === this.#stampOf(cid, work) && top.skipped !== 'unavailable'
  }

  async #indexName(group: string, work: Work): Promise<boolean> {
    const name = group.slice(1)
    const value = this.#catalog.names.get(name)
    if (value === undefined || this.shelf.get(group, '')?.stamp === stampOf(value.cid)) return true
    const facts = { group, path: '', kind: 'name', stamp: stampOf(value.cid), size: null } as const
    return put(this.shelf, { ...facts, ...value, name, label: name }, work)
  }

  async #indexPin(cid: string, pin: Pinned, fetches: boolean, work: Work): Promise<boolean> {
    const { shelf } = this
    if (this.#isCurrent(cid, work)) return true
    if (work.room() <= 0 && !shelf.groups.has(cid)) return false
    for (const item of shelf.groups.get(cid)?.values() ?? [])
      if (item.path !== '' && (item.time !== pin.time || pin.sort !== 'content')) shelf.remove(item)
    const isIndexed = (path: string): boolean => {
      const item = shelf.get(cid, path)
      return item?.kind === 'file' && item.skipped !== 'unavailable' && item.skipped !== 'huge'
    }
    const reader = new PinReader(cid, pin, this.#node.content, { ...work, fetches })
    for await (const draft of reader.drafts(isIndexed)) {
      // A pin that has changed meanwhile is due again.
      if (this.#catalog.pins.get(cid) !== pin) return true
      const stamp = draft.path === '' ? this.#stampOf(cid, work, reader.isPartial) : draft.stamp
      const old = shelf.get(cid, draft.path)
      const hasText = draft.bytes !== undefined || draft.markdown !== undefined
      const isSame = old?.stamp === stamp && old.kind === draft.kind && old.skipped === (draft.skipped ?? null)
      if (isSame && !hasText) continue
      if (!(await put(shelf, { ...draft, stamp }, work))) return false
      // The process that reads documents may have been lost.
      reader.isPartial ||= shelf.get(cid, draft.path)?.skipped === 'unavailable'
    }
    if (reader.isPartial) this.#retries.set(cid, performance.now() + RETRY_MS)
    return true
  }

  /** A token finds only what it could find and read without a search, because a CID is as good as the content. */
  doorsOf(caller: Caller, group: string): AccessPath[] {
    if (group.startsWith('@')) {
      const name = group.slice(1)
      return this.#catalog.names.has(name) && may(caller, 'name.read', name) ? [{ address: group, place: NAMES }] : []
    }
    const pin = this.#catalog.pins.get(group)
    if (pin === undefined || isHiddenBy(kindsClosedTo(caller), pin.reserved)) return []
    if (pin.sort === 'glyph') return may(caller, 'glyph.read', ALL_RESOURCES) ? [{ address: group, place: GLYPHS }] : []
    const hidesLabel = !may(caller, 'pin.read', ALL_RESOURCES)
    const doorAt = (address: string, name: string, needs: [action: string, top: string][]): AccessPath => {
      const isWhole = needs.every(([action, top]) => may(caller, action, { prefix: `${top}/` }))
      const allows = (path: string): boolean =>
        isWhole || needs.every(([action, top]) => may(caller, action, below(top, path)))
      return { address, place: { kind: 'pin', id: address, name }, hidesLabel, allows: isWhole ? undefined : allows }
    }
    const names = [...(this.#catalog.namesByCid.get(group) ?? [])].sort()
    const doors = names.map((name) =>
      doorAt(`@${name}`, name, [
        ['content.read', `@${name}`],
        ['name.read', name],
      ]),
    )
    const byCid = doorAt(group, (hidesLabel ? '' : pin.name) || group, [['content.read', group]])
    const isGrantedByCid = !may(caller, 'content.read', { prefix: group.slice(0, -1) })
    // Where the policy closes a name, the CID must not open the same content.
    const isClosed = names.some((name) => !may(caller, 'content.read', { prefix: `@${name}/` }))
    if (isGrantedByCid || (!hidesLabel && !isClosed)) doors.push(byCid)
    // The list of pins shows a pin's name to a token that may not read the content.
    return hidesLabel ? doors : [...doors, { ...byCid, hidesText: true, allows: (path) => path === '' }]
  }
}
