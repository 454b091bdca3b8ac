import { mkdir } from 'node:fs/promises'
import { backoffMs } from '../../../../../protocols/shared/backoff.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { BusyFiles } from './busy-files.ts'
import { findCause, UNANSWERED, type Cause } from './causes.ts'
import { Chores } from './chores.ts'
import { codeOf, realDisk, reasonOf } from './disk.ts'
import { HomeProbe, Silence } from './direct/home-probe.ts'
import type { DirectAnswer, DirectRequest } from './direct/schemas.ts'
import { Healer } from './healer.ts'
import { Merger, type Outcome } from './merger.ts'
import {
  StaleContent,
  type DirectStatus,
  type FolderSync,
  type KnownFile,
  type KnownFiles,
  type SyncOptions,
  type SyncStatus,
} from './ports.ts'
import type { Trash } from './trash.ts'

/** A round starts when the disk has been quiet for a moment, or has been busy for a second. */
const QUIET_MS = 200
const BUSY_MS = 1000
const RESCAN_MS = 3_600_000
const BLIND_RESCAN_MS = 60_000
const LAST_RETRY_MS = 60_000
/** `syncNow` gives up on a folder that keeps changing after so many rounds. */
const MAX_ROUNDS = 10

const PAUSES = {
  'by hand': { cause: 'paused-by-hand', reason: 'it was paused by hand' },
  'mass change': {
    cause: 'mass-change',
    reason:
      'over 100 files and a quarter of the folder vanished or changed on this device; check the files, then resume the folder to send the changes',
  },
} as const

export type RunningSync = FolderSync & { readonly trash: Trash; ignores(path: string): boolean }

/** Starts to keep a directory in sync. It returns before the first scan. */
export async function startSync(options: SyncOptions): Promise<RunningSync> {
  await mkdir(options.stateDirectory, { recursive: true, mode: 0o700 })
  const loop = new Loop(options)
  await loop.start()
  return loop
}

class Loop implements RunningSync {
  readonly trash: Trash
  readonly #chores: Chores
  readonly #healer: Healer
  readonly #options: SyncOptions
  readonly #merger: Merger
  readonly #busy: BusyFiles
  readonly #home: HomeProbe
  readonly #queue = new Semaphore(1)
  #abort = new AbortController()
  #timer: NodeJS.Timeout | undefined
  #isStopped = false
  #isRunning = false
  /** Whether something has happened that no finished round has seen. */
  #isDue = true
  #failure: { reason: string; code: string; cause: Cause | undefined } | undefined
  #retries = 0
  #firstHintMs: number | undefined
  #scannedMs = performance.now()
  #reported: SyncStatus['state'] | undefined

  constructor(options: SyncOptions) {
    this.#options = options
    this.#busy = new BusyFiles(options.now)
    this.#merger = new Merger(options, realDisk, () => this.#onHint())
    const { folder, scanner } = this.#merger
    const onChanged = (path: string): void => {
      scanner.distrust(path)
      this.#onHint()
    }
    this.trash = folder.trash
    this.#home = new HomeProbe(options.store, {
      onReturn: () => this.wake(),
      onFailure: (error) => this.#onAway(error),
    })
    this.#healer = new Healer(folder)
    this.#chores = new Chores(folder, onChanged, () => this.#queue.settled())
    scanner.onFile = (path, facts, wasRead) => this.#chores.rereader.note(path, facts, wasRead)
  }

  async start(): Promise<void> {
    await this.#merger.load()
    if (this.#isIdle()) this.#chores.readTrash()
    this.#schedule(0)
  }

  status(): SyncStatus {
    const { folder, skipped, causes, version, direct } = this.#merger
    const transfer = this.#merger.transfer ?? direct?.taker.transfer
    const { paused } = folder.index.notes
    const { delayed } = this.#busy
    const delayedBytes = delayed.values().reduce((sum, size) => sum + size, 0)
    const known = this.known()
    return {
      state: this.#state(),
      ...(paused === null ? this.#failure : PAUSES[paused]),
      ...(causes.length > 0 && { skipCauses: causes }),
      ...(version === undefined ? {} : { version }),
      files: known.files,
      bytes: known.bytes,
      pending: transfer?.progress.read() ?? {
        files: delayed.size,
        bytes: delayedBytes,
        ...(delayed.size > 0 && { delayed: delayed.size }),
      },
      conflicts: [...folder.conflicts].sort(),
      skipped: this.#healer.including(skipped),
      ...(delayed.size > 0 && { delayed: [...delayed.keys()].sort() }),
    }
  }

  directStatus(): DirectStatus | undefined {
    return this.#isIdle() ? undefined : this.#merger.direct?.status()
  }

  answer(request: DirectRequest, peerId: string): Promise<DirectAnswer<DirectRequest>> {
    return this.#merger.direct!.meetings.answer(request, peerId)
  }

  meet(peerId: string): void {
    const { direct } = this.#merger
    if (direct?.wantsCompany && direct.meetings.others.includes(peerId)) this.wake()
  }

  /** Whether the rules leave out a file, or with a final slash a directory. */
  ignores(path: string): boolean {
    const { scanner } = this.#merger
    const names = path.split('/')
    const isIgnored = (name: string, at: number): boolean =>
      name !== '' && scanner.ignores(names.slice(0, at + 1).join('/'), at < names.length - 1)
    return names.some(isIgnored) || (!path.endsWith('/') && scanner.isNewLitter(path))
  }

  known(): KnownFiles {
    const { folder } = this.#merger
    return this.#isIdle() && folder.local.size === 0 ? folder.index.base : folder.local
  }

  lastSeen(): string | undefined {
    return this.#merger.folder.index.notes.version ?? undefined
  }

  paths(): Map<string, KnownFile | null> {
    const { index, local } = this.#merger.folder
    const known = new Map<string, KnownFile | null>()
    // The local tree is partial during the first scan, and empty if the folder has been paused since the start.
    for (const tree of [index.base, local])
      for (const [path, entry] of tree.entries()) {
        if (entry.kind === 'file' && !entry.isLink) known.set(path, entry)
        else if (entry.kind === 'directory') known.set(path, null)
        else this.#forget(known, path)
      }
    return known
  }

  #forget(known: Map<string, unknown>, path: string): void {
    known.delete(path)
    for (const name of this.#merger.folder.index.base.children(path).keys()) this.#forget(known, `${path}/${name}`)
  }

  async settle(): Promise<void> {
    await this.#queue.settled()
    if (this.#isDue) await this.#run()
  }

  wake(): void {
    this.#isDue = true
    this.#schedule(0)
    this.#report()
  }

  async syncNow({ mayDelay = false } = {}): Promise<SyncStatus> {
    this.#merger.scanner.hint()
    this.#healer.deepen('all nodes')
    if (this.#home.isAway && !this.#isIdle()) await this.#home.probe()
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const outcome = await this.#run(mayDelay)
      // The round has stopped waiting for a home cell that may only be slow.
      if (this.#home.isAway && this.#failure === undefined) await this.#home.settled()
      else if (outcome !== 'again') break
    }
    return this.status()
  }

  async verify(signal: AbortSignal): Promise<void> {
    await this.syncNow()
    await this.#healer.scrub(signal)
    await this.syncNow()
    await this.#merger.folder.check().then(
      () => this.#chores.rereader.readShare(0, 1, signal),
      () => undefined,
    )
  }

  async pause(): Promise<void> {
    const { index } = this.#merger.folder
    if (index.notes.paused === null) await index.save({ paused: 'by hand' })
    await this.#halt()
    this.#report()
  }

  async resume(): Promise<void> {
    const { index } = this.#merger.folder
    if (index.notes.paused === 'mass change') this.#merger.acceptsMassChange = true
    if (index.notes.paused === null) this.#merger.acceptDeletions()
    else await index.save({ paused: null })
    this.#merger.scanner.hint()
    this.wake()
  }

  async select(only: readonly string[], save: () => Promise<void>): Promise<void> {
    this.#abort.abort()
    await this.#queue.run(() => this.#merger.select(only, save))
    this.wake()
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#home.stop()
    await this.#halt()
  }

  async #halt(): Promise<void> {
    clearTimeout(this.#timer)
    this.#abort.abort()
    await this.#queue.run(async () => {
      this.#options.neighbours?.seek([], false)
      if (this.#merger.direct) this.#merger.direct.meetings.isReady = false
      this.#merger.scanner.close()
      this.#merger.scanner.hint()
    })
    await this.#chores.halt()
  }

  #isIdle(): boolean {
    return this.#isStopped || this.#merger.folder.index.notes.paused !== null
  }

  #state(): SyncStatus['state'] {
    if (this.#merger.folder.index.notes.paused !== null) return 'paused'
    if (this.#failure !== undefined && this.#merger.transfer === undefined) return 'failed'
    if (this.#isRunning || this.#isDue || this.#home.isAway || this.#busy.delayed.size > 0) return 'syncing'
    return this.#merger.skipped.length + this.#healer.skipped.length > 0 ? 'incomplete' : 'in sync'
  }

  #report(): void {
    const state = this.#state()
    if (state === this.#reported || this.#isStopped) return
    this.#reported = state
    this.#options.onState?.(this.status())
  }

  #onHint(): void {
    this.#isDue = true
    this.#firstHintMs ??= performance.now()
    this.#schedule(Math.min(QUIET_MS, this.#firstHintMs + BUSY_MS - performance.now()))
    this.#report()
  }

  /** A running round schedules the next one when it ends. */
  #schedule(ms: number): void {
    if (this.#isRunning || this.#isIdle()) return
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => void this.#run(), Math.max(0, Math.min(ms, this.#busy.dueInMs))).unref()
  }

  #untilRescanMs(): number {
    return this.#scannedMs + (this.#merger.scanner.isBlind ? BLIND_RESCAN_MS : RESCAN_MS) - performance.now()
  }

  #run(mayDelay = true): Promise<Outcome | undefined> {
    return this.#queue.run(async () => {
      if (this.#isIdle()) return undefined
      clearTimeout(this.#timer)
      this.#abort = new AbortController()
      this.#isRunning = true
      this.#isDue = false
      this.#firstHintMs = undefined
      if (this.#untilRescanMs() <= 0) {
        this.#scannedMs = performance.now()
        this.#healer.deepen('all nodes')
        this.#merger.scanner.hint()
      }
      this.#busy.begin(mayDelay)
      const outcome = await this.#round(this.#abort.signal)
      this.#isRunning = false
      if (!this.#isIdle()) this.#chores.plan()
      this.#isDue ||= outcome === 'again'
      if (outcome === 'settled') this.#retries = 0
      if (this.#isDue) this.#schedule(this.#failure === undefined || this.#home.isAway ? QUIET_MS : BUSY_MS)
      else if (outcome === 'later') this.#schedule(backoffMs(this.#retries++, BUSY_MS, LAST_RETRY_MS))
      else this.#schedule(this.#untilRescanMs())
      this.#report()
      if (!this.#isStopped) this.#options.onRound?.()
      return this.#isDue && outcome === 'settled' ? 'again' : outcome
    })
  }

  async #round(signal: AbortSignal): Promise<Outcome> {
    try {
      if (this.#home.isAway && this.#failure !== undefined) void this.#home.probe()
      const outcome = await (this.#home.isAway ? this.#roundAway(signal) : this.#roundAtHome(signal))
      if (outcome === 'mass change') await this.#merger.folder.index.save({ paused: outcome })
      return outcome
    } catch (error) {
      if (signal.aborted || error instanceof StaleContent) return 'again'
      this.#fail(error)
      this.#home.isAway = false
      return 'later'
    }
  }

  async #roundAtHome(signal: AbortSignal): Promise<Outcome> {
    const merger = this.#merger
    const readHead = merger.direct?.isPossible === true ? () => this.#home.readHead(signal) : undefined
    try {
      const outcome = await this.#healer.after(merger.round(signal, this.#busy, readHead), merger, signal)
      this.#failure = undefined
      return outcome
    } catch (error) {
      if (error instanceof Silence) return this.#roundAway(signal)
      if (signal.aborted || !UNANSWERED.test(codeOf(error)) || merger.direct?.isPossible !== true) throw error
      this.#fail(error)
      this.#home.isAway = true
      return this.#roundAway(signal)
    }
  }

  async #roundAway(signal: AbortSignal): Promise<Outcome> {
    const outcome = await this.#merger.roundAway(signal, this.#busy, this.#failure !== undefined)
    return outcome === 'later' && !this.#home.isAway ? 'again' : outcome
  }

  #onAway(error: unknown): void {
    const isNews = this.#failure === undefined
    this.#fail(error)
    if (isNews) this.wake()
  }

  #fail(error: unknown): void {
    this.#failure = { reason: reasonOf(error), code: codeOf(error), cause: findCause(error) }
  }
}
