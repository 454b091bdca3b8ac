import { randomBytes } from 'node:crypto'
import { requestOf, type FeatureRequest } from '../../../../consensus/cell-state/index.ts'
import * as kv from '../../../../consensus/kv/index.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { asPreparation } from '../../../base/http/call-changes.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { encodeRequest, kvError } from './check.ts'
import { ERRORS } from './errors.ts'

/** Half of what a node may have in flight, so that keys cannot starve pins and membership. */
const MAX_IN_FLIGHT = 128
/** More staged requests would overflow the queue to the leader. */
const MAX_LARGE = 2
const MAX_WAIT_MS = 10_000
const MAX_PENDING = 4096 + MAX_IN_FLIGHT
/**
 * Each command costs every member a sync and several messages, so requests gather while one is under way. They do not
 * wait out a long round trip: they wait a millisecond for each request of the last command, within these bounds.
 */
const GATHER_MS = { least: 10, most: 40 }
/** A command is proposed when it has this size. With one more request it still fits into 256 KiB. */
const BATCH_BYTES = 131_072
/** What a request takes in a command beside its body and its subject. */
const WRITE_BYTES = 64

interface Pending extends PromiseWithResolvers<kv.Answer> {
  readonly write: kv.Write
}

/** Runs a task in a free slot, unless too many tasks wait or this one has waited too long. */
async function inSlot<T>(slots: Semaphore, maxWaiting: number, task: () => Promise<T>): Promise<T> {
  if (slots.waiting >= maxWaiting) throw busy()
  const began = performance.now()
  return slots.run(() => (performance.now() - began > MAX_WAIT_MS ? Promise.reject(busy()) : task()))
}

function busy(): CodedError {
  return new CodedError('E_CELL_BUSY', 'too many writes are waiting; this one was not applied', {
    hint: 'try again in a moment',
  })
}

/** Proposes requests to the cell. Concurrent requests share a command, and a large one takes several. */
export class Proposer {
  readonly quotaBytes: number
  readonly #cell: Pick<CellState, 'submit'>
  readonly #now: () => number
  readonly #salt = randomBytes(6).toString('base64url')
  readonly #commands = new Semaphore(MAX_IN_FLIGHT)
  readonly #large = new Semaphore(MAX_LARGE)
  #gathered: Pending[] = []
  #gatheredBytes = 0
  #pending = 0
  #batches = 0
  #gatherMs = GATHER_MS.least
  #timer: NodeJS.Timeout | undefined

  constructor(cell: Pick<CellState, 'submit'>, now: () => number, quotaBytes: number) {
    this.#cell = cell
    this.#now = now
    this.quotaBytes = quotaBytes
  }

  propose(request: kv.Request, subject?: string): Promise<kv.Answer> {
    const body = encodeRequest(request)
    if (body.length <= kv.PART_BYTES) return this.#gather(subject === undefined ? { body } : { body, subject })
    return inSlot(this.#large, 128, async () => {
      return this.#gather({ ...(await this.#stage(body)), ...(subject !== undefined && { subject }) })
    })
  }

  async advance(revision: number): Promise<void> {
    await this.#submit(requestOf(kv.kvAdvance, { salt: this.#salt, revision }))
  }

  async discard(from: string): Promise<void> {
    await this.#submit(requestOf(kv.kvDiscard, { from }))
  }

  #gather(write: kv.Write): Promise<kv.Answer> {
    if (this.#pending >= MAX_PENDING) return Promise.reject(busy())
    const pending = { write, ...Promise.withResolvers<kv.Answer>() }
    this.#add(pending)
    return pending.promise
  }

  #add(pending: Pending): void {
    const { body, subject = '' } = pending.write
    this.#pending += 1
    this.#gatheredBytes += WRITE_BYTES + body.length + 3 * subject.length
    const count = this.#gathered.push(pending)
    if (count === kv.MAX_BATCH || this.#gatheredBytes >= BATCH_BYTES) this.#flush()
    else if (count === 1 && this.#batches === 0) setImmediate(this.#flush)
    else if (count === 1) this.#timer = setTimeout(this.#flush, this.#gatherMs)
  }

  readonly #flush = (): void => {
    const batch = this.#gathered
    clearTimeout(this.#timer)
    if (batch.length === 0) return
    this.#gathered = []
    this.#gatheredBytes = 0
    this.#batches += 1
    this.#gatherMs = Math.min(GATHER_MS.most, Math.max(GATHER_MS.least, batch.length))
    void this.#proposeBatch(batch).then(() => {
      this.#pending -= batch.length
      if (--this.#batches === 0 && this.#gathered.length > 0) setImmediate(this.#flush)
    })
  }

  /** Settles every request of the batch or gathers it again, and never rejects. */
  async #proposeBatch(batch: readonly Pending[]): Promise<void> {
    try {
      const fields = { salt: this.#salt, quota: this.quotaBytes, writes: batch.map(({ write }) => write) }
      const outcomes = await this.#answerTo<kv.Outcome[]>(requestOf(kv.kvBatch, fields))
      for (const [at, pending] of batch.entries()) {
        const outcome = outcomes[at]
        if (outcome === undefined) this.#add(pending)
        else if (typeof outcome === 'string') pending.reject(refusalOf(outcome))
        else pending.resolve(outcome)
      }
    } catch (error) {
      for (const { reject } of batch) reject(error)
    }
  }

  /** Stages all parts but the last. */
  async #stage(body: Uint8Array): Promise<kv.Write> {
    const upload = kv.sortable(Math.floor(this.#now())) + randomBytes(6).toString('hex')
    const count = Math.ceil(body.length / kv.PART_BYTES) - 1
    const parts = Array.from({ length: count }, (_, index) => {
      const offset = index * kv.PART_BYTES
      const part = body.subarray(offset, offset + kv.PART_BYTES)
      return asPreparation(() => this.#submit(requestOf(kv.kvStage, { salt: this.#salt, upload, offset, part })))
    })
    await Promise.all(parts).catch((cause: unknown) => {
      if (codeOf(cause) !== 'E_OUTCOME_UNKNOWN') throw cause
      throw new CodedError('E_NO_QUORUM', 'the cell did not answer in time; the request was not applied', { cause })
    })
    return { body: body.subarray(count * kv.PART_BYTES), staged: [upload, count * kv.PART_BYTES] }
  }

  async #answerTo<T>(request: FeatureRequest): Promise<T> {
    const { answer } = (await this.#submit(request)) as { answer?: T }
    if (answer !== undefined) return answer
    // This node skipped the command by installing a snapshot, and saw only its retry.
    throw new CodedError(
      'E_OUTCOME_UNKNOWN',
      'the cell applied the request, but this node did not receive the answer',
      {
        hint: 'read the keys to see what it changed',
      },
    )
  }

  #submit(request: FeatureRequest): Promise<unknown> {
    return inSlot(this.#commands, MAX_PENDING, () => this.#cell.submit(request))
  }
}

function refusalOf(code: string): CodedError {
  if (code === 'E_CELL_BUSY') return busy()
  return kvError(code, ERRORS[code]?.meaning ?? 'the cell refused the request')
}
