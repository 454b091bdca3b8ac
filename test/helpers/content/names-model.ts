/** The rules of docs/features/names.md in the plainest form. A method that refuses throws the product's code. */
import { READERS } from './names-cell.ts'

interface Version {
  number: number
  cid: string
  time: number
  /** Infinity for a permanent version. */
  expires: number
  isLimited: boolean
}

interface Name {
  isSet: boolean
  /** The limited member alone has written it. */
  isLimited: boolean
  last: number
  /** The newest first. */
  versions: Version[]
  keep?: string
  /** The first version of each cell that may read it. */
  readers: Map<string, number>
}

interface Write {
  isLimited?: boolean
  expires?: number
  keep?: string
  share?: string[]
}

const DAY_MS = 86_400_000
const refuse = (code: string): never => {
  throw Object.assign(new Error(code), { code })
}

export class NamesModel {
  readonly names = new Map<string, Name>()
  /** The claims that are no versions, by CID: `owner`, `limited`, or the set name that a plain `add` has left. */
  readonly claims = new Map<string, Set<string>>()
  /** The clock, and the highest time that the cell has recorded. */
  time = { now: 0, agreed: 0 }
  isHeld = true

  isClaimed(cid: string): boolean {
    return Boolean(this.claims.get(cid)?.size) || this.names.values().some((name) => hasContent(name, cid))
  }

  readersOf(cid: string): string[] {
    return READERS.filter((cell) => this.#mayRead(cell, cid))
  }

  readableBy(cell: string, text: string): Version[] {
    const { versions = [], readers } = this.names.get(text) ?? {}
    return versions.filter(({ number }) => number >= (readers!.get(cell) ?? Infinity))
  }

  add(text: string, cid: string, write: Write): void {
    const left = this.leftBy(text, write)
    if (left === undefined) return this.#write(text, cid, write)
    const isNewest = this.names.get(left)?.isSet && this.names.get(left)!.versions[0].cid === cid
    if (!isNewest) this.claim(cid, write.isLimited ? 'limited' : `set ${left}`)
  }

  /** Returns the name that a plain `add` must leave alone, if there is one. */
  leftBy(text: string, { isLimited }: Write): string | undefined {
    const name = this.names.get(text)
    if (name === undefined) return this.names.get(text.toLowerCase())?.isSet ? text.toLowerCase() : undefined
    return name.isSet || (isLimited && !name.isLimited) ? text : undefined
  }

  set(text: string, cid: string, { keep, share }: Write): void {
    this.#write(text, cid, { keep })
    this.names.get(text)!.isSet = true
    this.claims.get(cid)?.delete(`set ${text}`)
    if (share !== undefined) this.share(text, share)
  }

  share(text: string, audience: string[]): void {
    const name = this.names.get(text)!
    // `mesh` stands for the cells that may yet join.
    const cells = [...READERS, 'mesh'].filter((cell) => audience.includes(cell) || audience.includes('mesh'))
    name.readers = new Map(cells.map((cell) => [cell, name.readers.get(cell) ?? name.versions[0].number]))
  }

  revert(text: string, back: number, isLimited: boolean): void {
    const name = this.#mine(text, isLimited)
    const { cid } = name.versions[back] ?? refuse('E_VERSION_UNKNOWN')
    if (name.readers.keys().some((cell) => !this.#mayRead(cell, cid))) refuse('E_NAME_GUARDED')
    if (name.isSet) this.set(text, cid, {})
    else this.#write(text, cid, { isLimited })
  }

  dropOne(text: string, number: number, isLimited: boolean): void {
    const name = this.#mine(text, false)
    const version = name.versions.find((one) => one.number === number) ?? refuse('E_VERSION_UNKNOWN')
    if (isLimited && (name.isSet || !version.isLimited)) refuse('E_FORBIDDEN')
    if (name.isSet && version === name.versions[0]) refuse('E_NAME_GUARDED')
    this.#drop(text, (one) => one === version)
  }

  remove(text: string, isLimited: boolean): void {
    this.#mine(text, isLimited)
    this.names.delete(text)
  }

  rename(text: string, to: string): void {
    const name = this.#mine(text, false)
    if (name.isSet) refuse('E_INVALID_INPUT')
    if (this.names.has(to) || this.leftBy(to, {}) !== undefined) refuse('E_NAME_CHANGED')
    const { versions } = name
    this.names.set(to, { ...name, last: versions[0].number, isLimited: versions.every((one) => one.isLimited) })
    this.names.delete(text)
  }

  keep(text: string, rule: string, isLimited: boolean): void {
    this.#mine(text, isLimited).keep = rule
    this.#prune(text)
  }

  /** `pin add CID --for never` */
  pin(cid: string): void {
    this.claims.set(cid, new Set(['owner']))
    for (const { versions } of this.names.values())
      for (const version of versions) if (version.cid === cid) version.expires = Infinity
  }

  /** @param only - the name by which the pin is meant */
  unpin(cid: string, only: string | undefined, isLimited: boolean): void {
    if (!this.isClaimed(cid)) refuse('E_PIN_UNKNOWN')
    const added = () => [...this.names].filter(([, { isSet }]) => !isSet)
    let dropped = 0
    for (const [text] of added().filter(([text]) => text === (only ?? text)))
      dropped += this.#drop(text, (one) => one.cid === cid && (one.isLimited || !isLimited))
    if (only !== undefined && dropped > 0 && added().some(([, name]) => hasContent(name, cid))) return
    if (!isLimited) this.claims.delete(cid)
    else if (!this.claims.get(cid)?.delete('limited') && dropped === 0) refuse('E_FORBIDDEN')
  }

  /** What the leader does by itself. */
  sweep(): void {
    for (const text of this.names.keys()) this.#drop(text, ({ expires }) => expires <= this.time.now)
    for (const text of this.names.keys()) this.#prune(text)
  }

  claim(cid: string, by: string): void {
    this.claims.getOrInsert(cid, new Set()).add(by)
  }

  append(text: string, version: Omit<Version, 'number'>): Name {
    const name = this.names.getOrInsert(text, {
      isSet: false,
      isLimited: true,
      last: 0,
      versions: [],
      readers: new Map(),
    })
    name.versions.unshift({ ...version, number: ++name.last })
    name.isLimited &&= version.isLimited
    return name
  }

  #write(text: string, cid: string, { isLimited = false, expires = Infinity, keep }: Write): void {
    const newest = this.names.get(text)?.versions[0]
    if (newest?.cid === cid) Object.assign(newest, { expires: Math.max(newest.expires, expires), isLimited })
    else this.append(text, { cid, expires, isLimited, time: Math.max(this.time.now, this.time.agreed) })
    const name = this.names.get(text)!
    name.isLimited &&= isLimited
    name.keep = keep ?? name.keep
    this.#prune(text)
  }

  #mayRead(cell: string, cid: string): boolean {
    return this.names.keys().some((text) => this.readableBy(cell, text).some((version) => version.cid === cid))
  }

  #mine(text: string, isLimited: boolean): Name {
    const name = this.names.get(text) ?? refuse('E_NAME_UNKNOWN')
    return isLimited && (name.isSet || !name.isLimited) ? refuse('E_FORBIDDEN') : name
  }

  #prune(text: string): void {
    const { keep = 'all', versions } = this.names.get(text)!
    if (keep === 'all' || !this.isHeld) return
    this.#drop(text, (version) => {
      const later = versions.filter(({ number, expires }) => number > version.number && expires === Infinity)
      if (!keep.endsWith('d')) return later.length >= Number(keep)
      return later.length > 0 && later.at(-1)!.time + Number.parseInt(keep) * DAY_MS <= this.time.now
    })
  }

  #drop(text: string, goes: (version: Version) => boolean): number {
    const name = this.names.get(text)!
    const before = name.versions.length
    name.versions = name.versions.filter((version) => !goes(version))
    if (name.versions.length === 0) this.names.delete(text)
    return before - name.versions.length
  }
}

const hasContent = ({ versions }: Name, cid: string): boolean => versions.some((version) => version.cid === cid)

/** What the last release stores: one note for each name and CID, one claim for each CID, and the values of set names. */
export class ReleasedModel {
  readonly #notes = new Map<string, { text: string; cid: string; time: number; isLimited: boolean }>()
  readonly #expiries = new Map<string, number>()
  readonly #values = new Map<string, { cid: string; time: number }[]>()
  readonly #shares = new Map<string, string[]>()

  add(text: string, cid: string, time: number, { isLimited = false, expires = Infinity }: Write): void {
    this.#notes.delete(`${text} ${cid}`)
    this.#notes.set(`${text} ${cid}`, { text, cid, time, isLimited })
    this.#expiries.set(cid, Math.max(expires, this.#expiries.get(cid) ?? 0))
  }

  set(text: string, cid: string, time: number, { share }: Write): void {
    const values = this.#values.getOrInsert(text, [])
    if (values.at(-1)?.cid !== cid) values.push({ cid, time })
    if (share !== undefined) this.#shares.set(text, share)
  }

  migrated(): NamesModel {
    const model = new NamesModel()
    for (const [text, values] of this.#values) {
      for (const value of values) model.append(text, { ...value, expires: Infinity, isLimited: false }).isSet = true
      model.share(text, this.#shares.get(text) ?? [])
    }
    for (const { text, ...note } of this.#notes.values()) {
      const name = model.names.get(text)
      const version = { ...note, expires: this.#expiries.get(note.cid)! }
      if (note.isLimited && name?.isLimited === false) model.claim(note.cid, 'limited')
      else if (!name?.isSet) model.append(text, version)
      else if (!hasContent(name, note.cid)) model.append(`added~${text}`, version)
    }
    return model
  }
}
