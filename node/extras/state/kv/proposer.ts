import { randomBytes } from 'node:crypto'
import { requestOf, type FeatureRequest } from '../../../../consensus/cell-state/index.ts'
import * as kv from '../../../../consensus/kv/index.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { asPreparation } from '../../../base/http/call-changes.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { Batcher, type CellState } from '../../../mesh/cell/index.ts'
import { encodeRequest, kvError } from './check.ts'
import { ERRORS } from './errors.ts'

/** Half of what a node may have in flight, so that keys cannot starve pins and membership. */
const MAX_IN_FLIGHT = 128
/** More staged requests would overflow the queue to the leader. */
const MAX_LARGE = 2
const MAX_WAIT_MS = 10_000
const MAX_PENDING = 4096 + MAX_IN_FLIGHT
/** Requests do not wait out a long round trip: they wait a millisecond for each request of the last command. */
const gatherMs = (lastItems: number): number => Math.min(40, Math.max(10, lastItems))
/** A command must fit into 256 KiB. */
const BATCH = { items: kv.MAX_BATCH, bytes: 196_608, gatherMs }
/** What a request takes in a command beside its body and its subject. */
const WRITE_BYTES = 64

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
  readonly #batcher = new Batcher((writes: kv.Write[]) => this.#proposeAll(writes), BATCH)
  #pending = 0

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

  async #gather(item: kv.Write): Promise<kv.Answer> {
    if (this.#pending >= MAX_PENDING) throw busy()
    const bytes = WRITE_BYTES + item.body.length + 3 * (item.subject?.length ?? 0)
    let outcome: kv.Outcome | undefined
    this.#pending += 1
    try {
      // A command leaves out the requests for which it has no room.
      while (outcome === undefined) outcome = await this.#batcher.propose({ item, bytes })
    } finally {
      this.#pending -= 1
    }
    if (typeof outcome === 'string') throw refusalOf(outcome)
    return outcome
  }

  async #proposeAll(writes: kv.Write[]): Promise<kv.Outcome[]> {
    return this.#answerTo(requestOf(kv.kvBatch, { salt: this.#salt, quota: this.quotaBytes, writes }))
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
