import { randomBytes } from 'node:crypto'
import { requestOf, type FeatureRequest } from '../../../consensus/cell-state/index.ts'
import { kvStage, kvWrite, PART_BYTES, sortable, type Answer, type Request } from '../../../consensus/kv/index.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import type { CellState } from '../../mesh/cell/index.ts'
import { encodeRequest } from './check.ts'

/** Half of what a node may have in flight, so that keys cannot starve pins and membership. */
const MAX_IN_FLIGHT = 128
/** More staged requests would overflow the queue to the leader. */
const MAX_LARGE = 2
const MAX_WAIT_MS = 10_000

/** Lets a limited number of tasks run, and a limited number wait. */
class Slots {
  readonly #maxWaiting: number
  readonly #waiting: (() => void)[] = []
  #free: number

  constructor(size: number, maxWaiting: number) {
    this.#free = size
    this.#maxWaiting = maxWaiting
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    const began = performance.now()
    if (this.#free > 0) this.#free -= 1
    else if (this.#waiting.length >= this.#maxWaiting) throw busy()
    else await new Promise<void>((resolve) => this.#waiting.push(resolve))
    try {
      if (performance.now() - began > MAX_WAIT_MS) throw busy()
      return await task()
    } finally {
      const next = this.#waiting.shift()
      if (next === undefined) this.#free += 1
      else next()
    }
  }
}

function busy(): CodedError {
  return new CodedError('E_CELL_BUSY', 'too many writes are waiting; this one was not applied', {
    hint: 'try again in a moment',
  })
}

/** Proposes requests to the cell, in several commands if they are large. */
export class Proposer {
  readonly #cell: Pick<CellState, 'submit'>
  readonly #now: () => number
  readonly #salt = randomBytes(6).toString('base64url')
  readonly #commands = new Slots(MAX_IN_FLIGHT, 4096)
  readonly #large = new Slots(MAX_LARGE, 128)

  constructor(cell: Pick<CellState, 'submit'>, now: () => number) {
    this.#cell = cell
    this.#now = now
  }

  async propose(request: Request, subject?: string): Promise<Answer> {
    const body = encodeRequest(request)
    const fields = { salt: this.#salt, ...(subject !== undefined && { subject }) }
    const { answer } = await (body.length <= PART_BYTES
      ? this.#submit(requestOf(kvWrite, { ...fields, body }))
      : this.#large.run(async () => this.#submit(requestOf(kvWrite, { ...fields, ...(await this.#stage(body)) }))))
    if (answer !== undefined) return answer
    // This node skipped the command by installing a snapshot, and saw only its retry.
    throw new CodedError('E_OUTCOME_UNKNOWN', 'the cell applied the request, but this node has missed its answer', {
      hint: 'read the keys to see what it changed',
    })
  }

  /** Stages all parts but the last. */
  async #stage(body: Uint8Array): Promise<{ body: Uint8Array; staged: [string, number] }> {
    const upload = sortable(Math.floor(this.#now())) + randomBytes(6).toString('hex')
    const count = Math.ceil(body.length / PART_BYTES) - 1
    const parts = Array.from({ length: count }, (_, index) => {
      const offset = index * PART_BYTES
      const part = body.subarray(offset, offset + PART_BYTES)
      return this.#submit(requestOf(kvStage, { salt: this.#salt, upload, offset, part }))
    })
    await Promise.all(parts).catch((cause: unknown) => {
      if (codeOf(cause) !== 'E_OUTCOME_UNKNOWN') throw cause
      throw new CodedError('E_NO_QUORUM', 'the cell did not answer in time; the request was not applied', { cause })
    })
    return { body: body.subarray(count * PART_BYTES), staged: [upload, count * PART_BYTES] }
  }

  #submit(request: FeatureRequest): Promise<{ answer?: Answer }> {
    return this.#commands.run(() => this.#cell.submit(request) as Promise<{ answer?: Answer }>)
  }
}
