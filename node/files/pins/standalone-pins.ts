import { CID } from 'multiformats/cid'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { LocalPins } from '../content/index.ts'
import { Scheduler, type PeriodicTask, type ScheduledTasks } from '../../base/host/scheduler.ts'
import { steadyClock, type WallClock } from '../../base/host/wall-clock.ts'
import type {
  PinCopy,
  PinDocument,
  PinExportRow,
  PinImportRow,
  PinOptions,
  PinRemoval,
  PinRemovalDocument,
  PinRewrite,
  PinStatus,
  PinStatusDocument,
  PinSummary,
  PinUpdate,
  PinWait,
} from './schemas.ts'
import type { PinFilter, PinPage } from './routes.ts'
import type { PinImportLine, PinOperations } from './types.ts'
import type { Service } from '../../base/host/service.ts'
import type { Asker } from '../../base/http/caller.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { Log } from '../../base/telemetry/log.ts'
import { KeyedLock } from '../../../protocols/shared/keyed-lock.ts'
import {
  claimantFor,
  claimOf,
  OWNER,
  withoutShortening,
  refuseWeakening,
  withClaim,
  withMovedClaim,
  withoutClaims,
  withoutExpired,
  type ClaimedPin,
} from './claims/claims.ts'
import { requireOwnersRights } from './claims/owners.ts'
import { isHiddenBy, reservedFor } from './claims/readers.ts'
import { claimDocumentOf, pinRequestOf, timeOf, pinCidOf } from './documents.ts'
import { ImportTotals, refusedRow, withImportedLine, type ImportNote } from './import/imported-pin.ts'
import { summaryOf, trackedHealth, type PinHealth } from './health.ts'
import {
  claimedOf,
  matcherOf,
  ownDocumentOf,
  ownPinCodec,
  ownPinOf,
  ownRowOf,
  refuseCopies,
  type OwnPin,
} from './own-pin.ts'
import { askedMetadata, asNoted, splitFileName, withoutOneName } from './marks/file-name.ts'
import type { PinContent, PinMesh } from './ports.ts'
import { Tracker, type Tracked } from './tracker/index.ts'
import { untilPinned } from './wait.ts'
import type { PinEvent } from './service.ts'
import { beginPeriod, CLAIM_DEADLINES, withMovedExpiry } from './claims/timed-claims.ts'

const EXPIRY_MS = 5_000
/** Local pins that are compared in one step. */
const PAGE = 512

export interface OwnPinsInit {
  mesh: Pick<PinMesh, 'self' | 'nameOf'>
  content: PinContent
  local: LocalPins
  /** The sublevel that only these pins use. */
  store: Sublevel
  /** It defaults to the machine's clock. */
  clock?: WallClock
  log: Log
  scheduler?: Scheduler
  onEvent?: (event: PinEvent) => void
}

/** The pins of a node that is in no cell (light, witness): it alone decides what it keeps. */
export class OwnPins implements PinOperations, Service {
  readonly name = 'pins'
  readonly #init: OwnPinsInit
  readonly #clock: WallClock
  readonly #tracker: Tracker
  readonly #tasks: readonly PeriodicTask[]
  #scheduled: ScheduledTasks | undefined
  readonly #changing = new KeyedLock()

  constructor(init: OwnPinsInit) {
    this.#init = init
    this.#clock = init.clock ?? steadyClock()
    this.#tracker = new Tracker({
      now: this.#clock.now,
      pins: init.local,
      fetch: ({ origins }, onProblem, onBusy) => init.content.fetch(origins, { onProblem, onBusy }),
      onChange: (cid) => this.#tell(cid),
    })
    this.#tasks = [{ name: 'expiry', everyMs: EXPIRY_MS, run: () => this.#expire() }]
  }

  async start(): Promise<void> {
    this.#init.local.onLost((root) => void this.#wantAgain(root.toString()).catch(() => undefined))
    for await (const [cid, pin] of this.#all()) {
      const held = await this.#init.local.get(CID.parse(cid))
      if (held?.state !== 'pinned' || held.mode !== pin.mode) this.#want(cid, pin)
    }
    await this.#dropOthers()
    this.#scheduled = (this.#init.scheduler ?? new Scheduler(this.#init.log)).schedule(this.#tasks)
  }

  /** Unpins content whose pin was removed just before the process ended. */
  async #dropOthers(): Promise<void> {
    let after: string | undefined
    for (;;) {
      const page = await this.#init.local.list({ limit: PAGE, ...(after !== undefined && { after }) })
      for (const { cid } of page) if (!(await this.#init.store.has(cid))) this.#tracker.drop(cid)
      if (page.length < PAGE) return
      after = page.at(-1)!.cid
    }
  }

  async stop(): Promise<void> {
    await this.#scheduled?.stop()
    await this.#tracker.stop()
  }

  get counts(): Partial<Record<Tracked['status'], number>> {
    return this.#tracker.counts()
  }

  async summary(): Promise<PinSummary> {
    return { agreed: null, ...(await summaryOf(this.#tracker, this.#init.local)), repair: null }
  }

  async health(): Promise<PinHealth> {
    return { ...trackedHealth(this.#tracker, this.#clock.now()), cell: undefined }
  }

  async add(path: string, options: PinOptions, asker: Asker): Promise<PinDocument> {
    refuseCopies(options)
    const cid = pinCidOf(await this.#init.content.resolve(path, asker))
    const period = beginPeriod(this.#clock)
    const asked = pinRequestOf(options, period.start)
    const change = (before: ClaimedPin | undefined): ClaimedPin => {
      const terms = options.added ? withoutShortening(asked, claimOf(before, OWNER)) : asked
      const request = {
        ...terms,
        ...askedMetadata(asNoted(options, this.#clock.now()), before?.metadata, this.#clock.now()),
      }
      if (options.keepRecursive) refuseWeakening(cid, before, request)
      return withClaim(before, claimantFor(cid, request), request)
    }
    const pin = await this.#change(cid, change, asker)
    await period.note(cid, asked.expires)
    return this.#document(cid, pin!)
  }

  async *addAndWait(path: string, options: PinOptions, wait: PinWait, asker: Asker) {
    const { cid } = await this.add(path, options, asker)
    yield* untilPinned(
      () => this.status(cid, { local: true }, asker),
      wait,
      asker.signal,
      this.#tracker.doneSignal(cid),
    )
  }

  async remove(path: string, asker: Asker, which: PinRemoval = {}): Promise<PinRemovalDocument> {
    const { cid, pin } = await this.#known(path, asker)
    const left = await this.#change(
      cid,
      (before) => withoutOneName(before, which.name) ?? (before && withoutClaims(before, which)),
      asker,
    )
    const remaining = left && { remaining: claimedOf(cid, left).claims.map(claimDocumentOf) }
    return { ...this.#document(cid, pin), ...remaining }
  }

  async update(from: string, to: string, { keep, ...which }: PinUpdate, asker: Asker): Promise<PinDocument> {
    const { cid, pin } = await this.#known(from, asker)
    const after = pinCidOf(await this.#init.content.resolve(to, asker))
    if (after === cid) return this.#document(cid, pin)
    const source = claimedOf(cid, pin)
    if (!keep) requireOwnersRights(asker.caller, [[cid, source, withoutClaims(source, which)]])
    const moved = await this.#change(after, (target) => withMovedClaim(source, after, target, which), asker)
    if (!keep) await this.#change(cid, (before) => before && withoutClaims(before, which))
    return this.#document(after, moved!)
  }

  async list(filter: PinFilter, page: PinPage) {
    const { found, next } = await this.#page(filter, page)
    return { pins: found.map(([cid, pin]) => this.#document(cid, pin)), next }
  }

  async get(path: string, asker: Asker): Promise<PinDocument> {
    const { cid, pin } = await this.#known(path, asker)
    return this.#document(cid, pin)
  }

  async status(path: string, _options: { local: boolean }, asker: Asker): Promise<PinStatusDocument> {
    const { cid, pin } = await this.#known(path, asker)
    return this.#status(cid, pin)
  }

  async statuses(
    { statuses, ...filter }: PinFilter & { statuses?: readonly PinStatus[] },
    page: PinPage,
    _asker: Asker,
  ) {
    const { found, next } = await this.#page(filter, page)
    const seen = await Promise.all(found.map(([cid, pin]) => this.#status(cid, pin)))
    const isWanted = ({ copies }: PinStatusDocument): boolean =>
      statuses === undefined || copies.some(({ status }) => statuses.includes(status))
    return { statuses: seen.filter(isWanted), next }
  }

  async recover(path: string | undefined, _options: { local: boolean }, asker: Asker) {
    if (path === undefined) return { recovered: this.#tracker.recover() }
    const { cid } = await this.#known(path, asker)
    return { recovered: this.#tracker.recover(cid) }
  }

  async *verify(path: string, { repair }: { repair: boolean }, asker: Asker) {
    const { cid } = await this.#known(path, asker)
    const get = this.#init.content.fetch([], { isRemote: true })
    yield* this.#init.local.verify(CID.parse(cid), { repair, get, signal: asker.signal })
  }

  async plan() {
    return { moves: [], short: [], more: 0, names: {} }
  }

  async *export(): AsyncGenerator<PinExportRow> {
    for await (const [cid, pin] of this.#all()) yield ownRowOf(cid, pin)
  }

  async *import(lines: AsyncIterable<PinImportLine>, _rewrite: PinRewrite, asker: Asker): AsyncGenerator<PinImportRow> {
    const totals = new ImportTotals()
    for await (const given of lines) {
      asker.signal.throwIfAborted()
      const note = given.type === 'refused' ? given : await this.#import(given, asker)
      totals.count(1, note === undefined ? [] : [note])
      if (note !== undefined) yield note
    }
    yield totals.end()
  }

  async #import({ line, pin: row }: Extract<PinImportLine, { type: 'pin' }>, asker: Asker) {
    try {
      const cid = pinCidOf(await this.#init.content.resolve(row.cid, asker))
      const { replicationMin: _min, replicationMax: _max, ...oneCopy } = row
      let note: ImportNote | undefined
      await this.#change(
        cid,
        (before) => {
          const imported = withImportedLine(
            before,
            { line, cid, row: oneCopy },
            { now: this.#clock.earliest(), follow: () => false },
          )
          note = imported.note
          return imported.pin
        },
        asker,
      )
      return note
    } catch (error) {
      return refusedRow(line, row.cid, error)
    }
  }

  /** Reads, changes and writes one pin, while nothing else does. @returns the pin, or undefined if it is gone */
  #change(
    cid: string,
    change: (before: ClaimedPin | undefined) => ClaimedPin | undefined,
    asker?: Asker,
  ): Promise<OwnPin | undefined> {
    return this.#changing.run(cid, undefined, async () => {
      const known = await this.#find(cid)
      const before = known && claimedOf(cid, known)
      const after = change(before)
      if (after === before) return known
      if (asker !== undefined) requireOwnersRights(asker.caller, [[cid, before, after]])
      const pin = after && ownPinOf(cid, after, this.#clock.now())
      await (pin === undefined ? this.#drop(cid) : this.#put(cid, pin))
      return pin
    })
  }

  async #put(cid: string, pin: OwnPin): Promise<void> {
    await this.#init.store.put(cid, ownPinCodec.encode(pin))
    this.#init.onEvent?.({ change: 'agreed', cid, name: pin.name })
    this.#want(cid, pin)
  }

  async #drop(cid: string): Promise<void> {
    await this.#init.store.del(cid)
    this.#init.onEvent?.({ change: 'removed', cid })
    this.#tracker.drop(cid)
  }

  /** Fetches a pin again after it has lost a block. */
  async #wantAgain(cid: string): Promise<void> {
    const pin = await this.#find(cid)
    if (pin !== undefined) this.#want(cid, pin)
  }

  #want(cid: string, { mode, priority, origins }: OwnPin): void {
    this.#tracker.want({ cid, mode, priority, origins })
  }

  async #find(cid: string): Promise<OwnPin | undefined> {
    const bytes = await this.#init.store.get(cid)
    return bytes && ownPinCodec.decode(bytes)
  }

  async #known(path: string, asker: Asker): Promise<{ cid: string; pin: OwnPin }> {
    const cid = pinCidOf(await this.#init.content.resolve(path, asker))
    const pin = await this.#find(cid)
    if (pin !== undefined) return { cid, pin }
    throw new CodedError('E_PIN_UNKNOWN', `${cid} is not pinned here`, {
      hint: `${kairos('pin ls')} lists the pins of this node; a full node knows those of the cell`,
    })
  }

  async *#all(after?: string): AsyncGenerator<[cid: string, pin: OwnPin]> {
    for await (const [key, value] of this.#init.store.entries(after === undefined ? {} : { gt: after }))
      yield [Buffer.from(key).toString('latin1'), ownPinCodec.decode(value)]
  }

  async #page(filter: PinFilter, { limit, after }: PinPage) {
    const [isAsked, { closed = [] }] = [matcherOf(filter), filter]
    const matches = (pin: OwnPin): boolean =>
      isAsked(pin) && !isHiddenBy(closed, reservedFor({ metadata: pin.metadata, claims: [{ by: OWNER }] }))
    const found: [string, OwnPin][] = []
    for await (const [cid, pin] of this.#all(after)) {
      if (!matches(pin)) continue
      if (found.length === limit) return { found, next: found.at(-1)![0] }
      found.push([cid, pin])
    }
    return { found, next: null }
  }

  #document(cid: string, pin: OwnPin): PinDocument {
    const { self, nameOf } = this.#init.mesh
    return ownDocumentOf(cid, pin, { peerId: self, name: nameOf(self) })
  }

  async #status(cid: string, { name, metadata }: OwnPin): Promise<PinStatusDocument> {
    const { self } = this.#init.mesh
    const who = { peerId: self, name: this.#init.mesh.nameOf(self), proven: null }
    const tracked = this.#tracker.statusOf(cid)
    const copy: PinCopy =
      tracked === undefined
        ? { ...who, ...(await this.#held(cid)), reason: null, attempts: 0, progress: null }
        : { ...who, ...tracked, since: timeOf(tracked.since) }
    const pinned = copy.status === 'pinned' ? 1 : 0
    const { fileName } = splitFileName(metadata)
    return {
      cid,
      name,
      ...(fileName !== undefined && { fileName }),
      isOwn: true,
      replicationMin: 1,
      replicationMax: 1,
      pinned,
      copies: [copy],
    }
  }

  async #held(cid: string): Promise<Pick<PinCopy, 'status' | 'since'>> {
    const held = await this.#init.local.get(CID.parse(cid))
    const status = held?.state === 'pinned' ? 'pinned' : 'unexpectedly_unpinned'
    return { status, since: timeOf(held?.since ?? this.#clock.now()) }
  }

  async #expire(): Promise<void> {
    const now = this.#clock.earliest()
    await this.#clock.deadlines.restart(CLAIM_DEADLINES, ({ key, deadline }, to) =>
      this.#change(key, (pin) => withMovedExpiry(pin, deadline, to)),
    )
    for await (const [cid, pin] of this.#all()) {
      if (claimedOf(cid, pin).claims.some(({ expires = Infinity }) => expires <= now))
        await this.#change(cid, (before) => before && withoutExpired(before, now))
    }
  }

  #tell(cid: string): void {
    const tracked = this.#tracker.statusOf(cid)
    if (tracked === undefined) this.#init.onEvent?.({ change: 'pinned', cid })
    else if (tracked.status === 'pin_error')
      this.#init.onEvent?.({ change: 'failed', cid, reason: tracked.reason?.message ?? '' })
  }
}
