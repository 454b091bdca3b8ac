import { randomBytes } from 'node:crypto'
import { performance } from 'node:perf_hooks'
import { setImmediate, setTimeout as delay } from 'node:timers/promises'
import { CID } from 'multiformats/cid'
import { pinCount, pinOf } from '../../../../consensus/cell-state/index.ts'
import { createAuditHandler } from '../../../../protocols/audit/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import type { Handler } from '../../../../protocols/shared/serve.ts'
import { untilIdle } from '../../../base/host/idle.ts'
import type { Service } from '../../../base/host/service.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { Proofs } from '../ports.ts'
import { Auditor, isHeldAs } from './auditor.ts'
import { Collector } from './collector.ts'
import { PERIOD_MS, POLL_MS, POLLS_MISSED, QUIET_POLL_MS } from './constants.ts'
import { Findings } from './findings.ts'
import { OwnVerdicts } from './own-verdicts.ts'
import { Precomputed } from './precomputed.ts'
import { readerOf } from './sample.ts'
import type { AuditInit } from './types.ts'

const PIN_PREFIX = 'pin/'
/** Pins can change during the wait for the next visit, so the wait is recomputed this often. */
const LOOK_MS = 10_000
/** With more pins than this, the start does not wait for the stored verdicts, because each needs a read of its pin. */
const MANY_PINS = 1000
/** Pins that are read before other work gets its turn. */
const BATCH = 128

export interface Audit extends Service, Proofs {
  /**
   * Computes challenges for content that one other node alone is to hold, recursively; they are durable when it resolves, and
   * before that the content must not be given away. Once they are used up there are no more.
   *
   * @throws {CodedError} E_CONTENT_NOT_FOUND, and what reading and writing throw
   */
  precompute(cid: string | CID, signal: AbortSignal): Promise<void>
}

/**
 * Audits the copies of pins, answers challenges for this node's copies, and collects the findings of the whole cell.
 */
export function createAudit(init: AuditInit): Audit {
  return new AuditService(init)
}

class AuditService implements Audit {
  readonly name = 'audit'
  readonly #init: AuditInit & { periodMs: number; now: () => number }
  readonly #pollMs: number
  readonly #findings: Findings
  readonly #own: OwnVerdicts
  readonly #precomputed: Precomputed
  readonly #auditor: Auditor
  readonly #collector: Collector
  readonly #handler: Handler
  #stopping = new AbortController()
  #unsubscribe: (() => void) | undefined
  #running: Promise<unknown> = Promise.resolve()
  /** The pending cleanup of data that changed pins leave behind. */
  #tidying: Promise<void> = Promise.resolve()

  constructor(given: AuditInit) {
    const init = { ...given, periodMs: given.periodMs ?? PERIOD_MS, now: given.now ?? machineTime }
    const { cell, self, store, readBlock, periodMs, now, random = randomBytes } = init
    this.#init = init
    this.#pollMs = Math.min(POLL_MS, periodMs / 20)
    const restMs = Math.min(QUIET_POLL_MS, periodMs / 20) - this.#pollMs
    const canBeAsked = (peerId: string): boolean =>
      peerId === self ||
      now() - (this.#collector.answeredAt(peerId) ?? -Infinity) <= restMs + POLLS_MISSED * this.#pollMs
    this.#findings = new Findings({ cell, periodMs, now, canBeAsked })
    this.#own = new OwnVerdicts({ store, periodMs, now })
    this.#precomputed = new Precomputed({ store, readBlock, random })
    const { own, findings, precomputed } = { own: this.#own, findings: this.#findings, precomputed: this.#precomputed }
    this.#auditor = new Auditor({ ...init, random, own, findings, precomputed })
    this.#collector = new Collector({ ...init, findings, restMs })
    this.#handler = this.#createHandler()
  }

  async start(): Promise<void> {
    this.#stopping = new AbortController()
    const { cell, log } = this.#init
    const { signal } = this.#stopping
    await this.#precomputed.open((cid) => pinOf(cell.tree, cid) !== undefined)
    const loaded = this.#loadVerdicts(signal).catch((error: unknown) => {
      if (!signal.aborted) log.warn('the verdicts of earlier audits were not loaded', { reason: messageOf(error) })
    })
    this.#running = loaded
    if (pinCount(cell.tree) <= MANY_PINS) await loaded
    this.#unsubscribe = cell.subscribe(
      (keys) => this.#changed(keys),
      () => this.#replaced(),
    )
    await this.#handler.start()
    this.#running = loaded.then(() => Promise.all([this.#audit(signal), this.#collect(signal)]))
  }

  async #loadVerdicts(signal: AbortSignal): Promise<void> {
    const { cell, self } = this.#init
    await this.#own.open((cid, peerId) => {
      signal.throwIfAborted()
      return pinOf(cell.tree, cid)?.allocations.includes(peerId) === true
    })
    await inBatches(this.#own.all(), signal, (verdict) => {
      this.#findings.report(self, verdict)
      if (!verdict.isProven) this.#auditor.later({ cid: verdict.cid, peerId: verdict.peerId, blocks: undefined })
    })
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    this.#unsubscribe?.()
    this.#unsubscribe = undefined
    await this.#handler.stop()
    await this.#running
    await this.#tidying
  }

  provenAt(cid: string, peerId: string): number | undefined {
    return this.#findings.provenAt(cid, peerId)
  }

  badCopies(cid: string): readonly string[] {
    return this.#findings.badCopies(cid)
  }

  async precompute(cid: string | CID, signal: AbortSignal): Promise<void> {
    const root = typeof cid === 'string' ? CID.parse(cid) : cid
    const isMade = await this.#precomputed.make(root, anySignal([signal, this.#stopping.signal]))
    if (!isMade) this.#init.log.warn('no challenges were computed for a pin: too many have some', { cid: String(root) })
  }

  #createHandler(): Handler {
    const { libp2p, cell, local, readBlock, isOfCell, judge, onRefused, log } = this.#init
    const read = readerOf(readBlock)
    return createAuditHandler({
      libp2p,
      source: {
        claims: async (pin) => isHeldAs(await local.get(CID.parse(pin)), pinOf(cell.tree, pin)),
        read,
      },
      results: (after) => this.#own.page(after),
      isOfCell,
      refused: (peer, code) => onRefused?.(peer, code),
      judge: (peer, verdict) => judge?.(peer, verdict),
      log,
    })
  }

  async #audit(signal: AbortSignal): Promise<void> {
    await this.#repeat(signal, async () => {
      const waitMs = await this.#auditor.waitMs()
      const utilisation = performance.eventLoopUtilization()
      await delay(Math.min(waitMs, LOOK_MS), undefined, { signal })
      if (waitMs > LOOK_MS) return
      // The wait for an idle node is short beside the pause, so that a busy node still audits each copy in its period.
      await untilIdle(signal, waitMs / 4, utilisation)
      signal.throwIfAborted()
      await this.#auditor.step(signal)
    })
  }

  async #collect(signal: AbortSignal): Promise<void> {
    await this.#repeat(signal, async () => {
      await delay(this.#pollMs, undefined, { signal })
      await this.#collector.poll(signal)
    })
  }

  /** A failure is logged, and followed by a pause. */
  async #repeat(signal: AbortSignal, turn: () => Promise<void>): Promise<void> {
    while (!signal.aborted) {
      try {
        await turn()
      } catch (error) {
        if (signal.aborted) return
        this.#init.log.warn('an audit failed', { reason: messageOf(error) })
        await delay(LOOK_MS, undefined, { signal }).catch(() => undefined)
      }
    }
  }

  #changed(keys: readonly string[]): void {
    for (const key of keys) if (key.startsWith(PIN_PREFIX)) this.#pinChanged(key.slice(PIN_PREFIX.length))
  }

  #replaced(): void {
    const known = [this.#findings, this.#own, this.#precomputed].flatMap((of) => of.cids())
    // The state tells its failures to the node.
    inBatches(new Set(known), this.#stopping.signal, (cid) => this.#pinChanged(cid)).catch(() => undefined)
  }

  #pinChanged(cid: string): void {
    const [findings, own, precomputed] = [this.#findings, this.#own, this.#precomputed]
    // Most of the pins that change are new.
    if (!findings.has(cid) && !own.has(cid) && precomputed.left(cid) === undefined) return
    const pin = pinOf(this.#init.cell.tree, cid)
    const holders = pin?.allocations ?? []
    findings.keep(cid, holders)
    this.#tidy(() => own.keep(cid, holders))
    if (pin === undefined) this.#tidy(() => precomputed.drop(cid))
  }

  #tidy(work: () => Promise<void>): void {
    // The database tells its failures to the node.
    this.#tidying = this.#tidying.then(work).catch(() => undefined)
  }
}

async function inBatches<T>(items: Iterable<T>, signal: AbortSignal, visit: (item: T) => void): Promise<void> {
  let count = 0
  for (const item of items) {
    if (++count % BATCH === 0) await setImmediate()
    if (signal.aborted) return
    visit(item)
  }
}
