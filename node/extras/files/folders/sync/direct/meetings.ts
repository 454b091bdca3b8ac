/** Asks the other writers for their offers, and answers them. It decides who may take part. */
import { stampOf } from '../../../../../base/storage/stamps.ts'
import { encode } from '../../../../../../protocols/shared/dag-cbor.ts'
import { CodedError, codeOf } from '../../../../../../protocols/shared/errors.ts'
import type { Folder } from '../folder.ts'
import { isExposed, isPrivate } from '../permissions.ts'
import type { Neighbours, Sharing, StoredFile } from '../ports.ts'
import { parentOf } from '../tree.ts'
import type { Edits } from './edits.ts'
import { MAX_HANDED } from './handed.ts'
import { keyOf } from './rules.ts'
import {
  MAX_PAGE_BYTES,
  MAX_PAGE_OFFERS,
  PAGE_SILENCE_MS,
  SLICE_BYTES,
  type Cursor,
  type DeviceState,
  type DirectRequest,
  type Offer,
  type Page,
  type Revision,
} from './schemas.ts'

const DAY_MS = 86_400_000
/** A device cannot know of a removal that it has missed, so it trusts its access list only for so long. */
const TRUST_MS = 30 * DAY_MS
/** The connection to a machine that was switched off lasts about this long, and must not hold up every round. */
const SILENCE_MS = 20_000
/** A log has the handed paths, those with only commits, and those that have ended. */
const MAX_OFFERS = 3 * MAX_HANDED
const MAX_PAGES = 1000
/** That many ordinary offers take less than half of this. */
const MAX_VIEW_BYTES = 32 * 1_048_576

/** What another device has last said. */
export interface View {
  state: DeviceState
  offers: Map<string, Offer>
  /** The size of the pages that these offers came from. */
  bytes: number
}

const refuse = (message: string): CodedError => new CodedError('E_FOLDER_DENIED', message)
const summarise = ({ cursor, isAway, version, waiting }: DeviceState): string =>
  [cursor.log, cursor.serial, isAway, version, waiting].join()

export class Meetings {
  /** The devices that answered the last time that they were asked. */
  readonly views = new Map<string, View>()
  /** Why the other connected writers did not answer. */
  readonly refusals = new Map<string, string>()
  /** The device answers only while its revisions are as new as a scan. */
  isReady = false
  isAway = false
  /** How many changes of this device wait for the home cell. */
  waiting = 0
  /** Another device has something new. */
  isCalled = false
  readonly #folder: Folder
  readonly #edits: Edits
  readonly #neighbours: Neighbours
  readonly #wake: () => void
  readonly #silentSinceMs = new Map<string, number>()
  #told: DeviceState | undefined

  constructor(folder: Folder, edits: Edits, neighbours: Neighbours, wake: () => void) {
    this.#folder = folder
    this.#edits = edits
    this.#neighbours = neighbours
    this.#wake = wake
  }

  /** The other writers. It is empty for a device that does not write. */
  get others(): string[] {
    const { self } = this.#neighbours
    const writers = this.#folder.index.notes.sharing?.writers ?? []
    return writers.includes(self) ? writers.filter((peerId) => peerId !== self) : []
  }

  /** Says why this device takes no part now. */
  get obstacle(): string | undefined {
    const { index, options } = this.#folder
    const { sharing } = index.notes
    if (sharing === null || sharing.list !== this.#neighbours.newestList())
      return 'this device has not synced with the home cell since the access changed'
    if (!sharing.isDirect) return 'an owner has turned it off'
    const ageMs = Math.max(options.clock.now(), options.now()) - sharing.heardMs
    if (ageMs > TRUST_MS || ageMs < -DAY_MS)
      return 'this device has not heard from the home cell for 30 days, so it may have missed a removal'
    return undefined
  }

  get hasNews(): boolean {
    return this.#told === undefined || summarise(this.#state()) !== summarise(this.#told)
  }

  get hasNewOffers(): boolean {
    return this.#folder.index.handed.cursor.serial > (this.#told?.cursor.serial ?? 0)
  }

  /** Keeps what the home cell has just said about the access. It writes once a day while that does not change. */
  async noteSharing({ list, writers, isDirect }: Sharing): Promise<void> {
    const { index, options } = this.#folder
    const [known, heardMs] = [index.notes.sharing, options.clock.now()]
    if (known === null && writers.length < 2 && isDirect !== false) return
    if (known?.list === list && Math.abs(heardMs - known.heardMs) < DAY_MS) return
    // A stored list may lack the setting although an earlier list turned it off.
    await index.save({ sharing: { list, writers, isDirect: isDirect ?? known?.isDirect ?? true, heardMs } })
  }

  /** Asks every connected writer for what is new, which also tells it that this device has something new. */
  async meet(signal: AbortSignal): Promise<void> {
    const asked = this.obstacle === undefined ? this.others : []
    this.isCalled = false
    this.#told = this.#state()
    this.refusals.clear()
    for (const peerId of this.views.keys()) if (!asked.includes(peerId)) this.views.delete(peerId)
    const ask = async (peerId: string): Promise<void> => {
      const isSilent = performance.now() - (this.#silentSinceMs.get(peerId) ?? -Infinity) < SILENCE_MS
      if (isSilent || !this.#neighbours.isConnected(peerId)) return void this.views.delete(peerId)
      const askedMs = performance.now()
      await this.#ask(peerId, signal).catch((error: unknown) => {
        this.views.delete(peerId)
        if (/^E_(FOLDER_DENIED|MEMBER_OUTDATED)$/.test(codeOf(error)))
          this.refusals.set(peerId, (error as Error).message)
        else if (performance.now() - askedMs > PAGE_SILENCE_MS / 2) this.#silentSinceMs.set(peerId, performance.now())
      })
    }
    await Promise.all(asked.map(ask))
    if (signal.aborted) this.#silentSinceMs.clear()
    signal.throwIfAborted()
  }

  /** Yields a file of another device in slices. The caller checks its size and hash. */
  async *read(peerId: string, path: string, file: StoredFile, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    for (let offset = 0, failures = 0; offset < file.size;) {
      if (this.obstacle !== undefined) throw new Error(this.obstacle)
      const request = { op: 'read', ...this.#address(), path, hash: file.hash, offset } as const
      // A relay ends a connection after some time, and the next slice dials again.
      const slice = await this.#neighbours.call(peerId, request, signal).catch((error: unknown) => {
        if (codeOf(error) !== 'E_PEER_UNREACHABLE' || offset === 0 || failures++ > 0) throw error
      })
      if (slice === undefined) continue
      if (slice.length !== Math.min(SLICE_BYTES, file.size - offset)) throw new Error('it has changed since its offer')
      yield slice
      offset += slice.length
      failures = 0
    }
  }

  /** @throws {CodedError} E_FOLDER_DENIED */
  async answer(request: DirectRequest, peerId: string): Promise<Page | Uint8Array> {
    const { index } = this.#folder
    if (!this.others.includes(peerId)) throw refuse('it does not sync the folder with this device')
    if (request.list !== index.notes.sharing?.list) throw refuse('it has another access list')
    if (this.obstacle !== undefined) throw refuse('it must hear from the home cell first')
    if (index.notes.paused !== null) throw refuse('it has paused the folder')
    if (!this.isReady) throw refuse('it has not scanned the folder yet')
    if (request.op === 'read') return this.#slice(request)
    this.#silentSinceMs.delete(peerId)
    const { state } = request
    if (state.isAway && this.isAway) await this.#notePartners([peerId])
    const known = this.views.get(peerId)?.state
    if (
      (this.isAway || state.isAway || state.cursor.serial > 0) &&
      (known === undefined || summarise(known) !== summarise(state))
    ) {
      this.isCalled = true
      this.#wake()
    }
    return this.#page(request.after)
  }

  #address(): { id: string; list: string } {
    return { id: this.#neighbours.folderId, list: this.#folder.index.notes.sharing!.list }
  }

  #state(): DeviceState {
    const { handed, notes } = this.#folder.index
    return { cursor: handed.cursor, isAway: this.isAway, version: notes.version ?? '', waiting: this.waiting }
  }

  async #ask(peerId: string, signal: AbortSignal): Promise<void> {
    // Offers replace each other, so only a fresh reading shows how large a view has really become.
    const known = (this.views.get(peerId)?.bytes ?? 0) < MAX_VIEW_BYTES / 2 ? this.views.get(peerId) : undefined
    let bytes = known?.bytes ?? 0
    let [after, offers] = [known?.state.cursor ?? { log: '', serial: 0 }, known?.offers ?? new Map<string, Offer>()]
    for (let pages = 0; pages < MAX_PAGES && offers.size <= MAX_OFFERS && bytes <= MAX_VIEW_BYTES; pages++) {
      const request = { op: 'offers', ...this.#address(), state: this.#state(), after } as const
      const { state, ...page } = await this.#neighbours.call(peerId, request, signal)
      if (state.cursor.log !== after.log) [offers, bytes] = [new Map(), 0]
      bytes += encode(page).length
      for (const offer of page.offers)
        if (offer.revision === undefined && offer.commits.length === 0) offers.delete(offer.path)
        else offers.set(offer.path, offer)
      after = { log: state.cursor.log, serial: page.serial }
      if (page.serial < state.cursor.serial) continue
      const takesPart = (state.isAway && this.isAway) || offers.values().some(({ revision }) => revision)
      if (takesPart) await this.#notePartners([peerId, ...page.partners])
      return void this.views.set(peerId, { state, offers, bytes })
    }
    throw refuse('it offers too many paths')
  }

  async #notePartners(peerIds: string[]): Promise<void> {
    const { index } = this.#folder
    const added = this.others.filter((peerId) => peerIds.includes(peerId) && !index.notes.partners.includes(peerId))
    if (added.length > 0) await index.save({ newPartners: added })
  }

  #page(after: Cursor): Page {
    const { handed, base, notes } = this.#folder.index
    const partners = this.others.filter((peerId) => notes.partners.includes(peerId))
    const page: Page = { state: this.#state(), partners, offers: [], serial: 0 }
    let bytes = 0
    for (const [path, serial] of handed.changedAfter(after)) {
      if (page.offers.length === MAX_PAGE_OFFERS || bytes > MAX_PAGE_BYTES / 2) return page
      const { revision, sent, commits = [] } = handed.get(path) ?? {}
      const facts = { path, base: keyOf(base.get(path)), isSent: sent !== undefined, commits: [...commits] }
      page.offers.push({ ...facts, ...(revision && { revision: this.#withPrivacy(path, revision) }) })
      bytes += encode(page.offers.at(-1)).length
      page.serial = serial
    }
    return { ...page, serial: page.state.cursor.serial }
  }

  /** A change of permissions alone makes no revision, but a device that takes the content later must keep it private. */
  #withPrivacy(path: string, revision: Revision): Revision {
    const { content } = revision
    const { local, remote } = this.#folder
    const isClosed =
      (content.kind === 'file' || content.kind === 'directory') &&
      (isPrivate(local.get(path)) || isExposed(path, local, remote))
    return isClosed ? { ...revision, content: { ...content, isPrivate: true } } : revision
  }

  /** Reads only a file that is on offer, and still as the last scan found it. */
  async #slice({ path, hash, offset }: DirectRequest & { op: 'read' }): Promise<Uint8Array> {
    const folder = this.#folder
    const [offered, seen] = [folder.index.handed.get(path)?.revision?.content, folder.local.get(path)]
    const isOffered = offered?.kind === 'file' && offered.hash === hash && this.#edits.look(path).kind === 'file'
    const changed = refuse('it has changed since its offer')
    if (!isOffered || seen?.kind !== 'file' || seen.isLink || keyOf(seen) !== keyOf(offered)) throw changed
    try {
      await folder.checkDirectories(parentOf(path))
      const slice = await folder.disk.slice(
        folder.at(path),
        offset,
        Math.max(0, Math.min(SLICE_BYTES, seen.size - offset)),
      )
      const facts = await folder.disk.stat(folder.at(path))
      if (facts?.kind === 'file' && facts.size === seen.size && [stampOf(facts), ''].includes(seen.stamp)) return slice
    } catch {
      // The next scan finds out what has happened to the file.
    }
    throw changed
  }
}
