import { randomBytes } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import type { Member } from '../../../../../protocols/admission/types.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { DocumentOf, ParamsOf } from '../../../../base/http/route.ts'
import { sharedContent } from '../../../../files/shared-content/index.ts'
import { engineIn, Sandbox, SCRIPT_ENGINE } from '../../sandbox/index.ts'
import { capacityOf } from '../capacity.ts'
import type { JobsConfig } from '../config.ts'
import { SALT_BYTES, type commitToResult, type revealResult } from '../peer-routes.ts'
import { resultCid, storeResult, type Exited } from '../results.ts'
import { runSpec } from '../run-spec.ts'
import { idOf, MIB, specCodec, type Spec } from '../spec.ts'
import { commitmentOf, signVote, type Vote } from './votes.ts'

const MAX_ROUNDS = 8
const DAY_MS = 86_400_000
/** A tenant gets this long, besides its time limit, to fetch and compile its program. */
const PREPARE_MS = 60_000
const LONG_POLL_MS = 5000
const SPENT = Buffer.from('spent')

interface Round {
  job: string
  salt: Uint8Array
  halt: AbortController
  expiry: NodeJS.Timeout
  ended: Promise<{ outcome: Exited; vote: Vote }>
  isCommitted?: true
}

const refusal = (message: string): CodedError => new CodedError('E_JOB_REFUSED', message)
const abstention = (): CodedError =>
  refusal(`it abstains, because it runs scripts in another engine (${SCRIPT_ENGINE})`)

/** Runs the jobs of other operators, one at a time, in a runner of their own and within the operator's budget. */
export class TenantJobs {
  readonly #node: NodeContext
  readonly #config: JobsConfig
  readonly #sandbox = new Sandbox()
  /** By the peer that asked. */
  readonly #rounds = new Map<string, Round>()
  #running: Promise<unknown> | undefined

  constructor(node: NodeContext, config: JobsConfig) {
    this.#node = node
    this.#config = config
  }

  /** @returns null if the job has not ended yet */
  async commit(
    { peerId: peer, cell }: Member,
    { spec: bytes, timeLimitSeconds, engine }: ParamsOf<typeof commitToResult>,
  ): Promise<Uint8Array | null> {
    const { enabled, guest_seconds_per_day } = this.#config
    if (!enabled || guest_seconds_per_day === 0) throw refusal('it runs no jobs for other operators')
    const [spec, job] = [specCodec.decode(bytes), idOf(bytes)]
    if (spec.random) throw refusal('the result of a random job cannot be compared')
    if (engine !== undefined && engine !== SCRIPT_ENGINE) throw abstention()
    const { memoryBytes } = capacityOf(this.#config)
    if (spec.memoryBytes > memoryBytes) throw refusal(`it gives a job at most ${memoryBytes / MIB} MiB of memory`)
    if (this.#rounds.get(peer)?.job !== job) {
      this.#close(peer)
      if ([...this.#rounds.values()].some((round) => round.job === job))
        throw refusal('it runs this job for another node')
      if (this.#running !== undefined || this.#rounds.size === MAX_ROUNDS) return delay(500, null)
      this.#open(peer, job, { spec, cell }, Math.min(timeLimitSeconds, guest_seconds_per_day))
    }
    const round = this.#rounds.get(peer)!
    try {
      const ended = await Promise.race([round.ended, delay(LONG_POLL_MS, undefined, { ref: false })])
      if (ended === undefined) return null
      // A caller of 0.9.0 names no engine, and only the run has shown that its program is a script.
      if (engineIn(ended.outcome.runtime) !== engine) throw abstention()
      round.isCommitted = true
      return commitmentOf(ended.vote, round.salt)
    } catch (error) {
      if (this.#rounds.get(peer) === round) this.#close(peer)
      throw error
    }
  }

  async reveal({ peerId: peer, cell }: Member, job: string): Promise<DocumentOf<typeof revealResult>> {
    const round = this.#rounds.get(peer)
    if (round?.job !== job || !round.isCommitted) throw refusal('it has not committed to a result of this job')
    this.#close(peer)
    const { outcome, vote } = await round.ended
    await storeResult(this.#node.content, outcome, AbortSignal.timeout(PREPARE_MS))
    await (await this.#node.load(sharedContent)).lend(cell, [vote.result])
    return { result: vote.result, salt: round.salt, signature: await signVote(this.#node.privateKey, vote) }
  }

  async stop(): Promise<void> {
    for (const peer of this.#rounds.keys()) this.#close(peer)
    await this.#running
    await this.#sandbox.stop()
  }

  #open(peer: string, job: string, asked: { spec: Spec; cell: string }, seconds: number): void {
    const halt = new AbortController()
    const expiry = setTimeout(() => this.#close(peer), 2000 * seconds + 2 * PREPARE_MS).unref()
    const ended = this.#run(job, { ...asked, peer }, seconds, halt.signal)
    this.#running = ended.catch(() => {}).then(() => (this.#running = undefined))
    this.#rounds.set(peer, { job, salt: randomBytes(SALT_BYTES), halt, expiry, ended })
  }

  #close(peer: string): void {
    const round = this.#rounds.get(peer)
    this.#rounds.delete(peer)
    clearTimeout(round?.expiry)
    round?.halt.abort()
  }

  /** The whole time limit is charged to the disk first, so that a crash cannot renew the budget. */
  async #run(
    job: string,
    { spec, cell, peer }: { spec: Spec; cell: string; peer: string },
    wanted: number,
    halted: AbortSignal,
  ): Round['ended'] {
    const { clock, membership } = this.#node
    const store = this.#node.store('job-guests')
    const today = Math.floor(clock.now() / DAY_MS)
    const [day, before] = JSON.parse(Buffer.from((await store.get(SPENT)) ?? '[0,0]').toString()) as [number, number]
    const spent = day >= today ? before : 0
    const charge = (seconds: number) =>
      store.put(SPENT, Buffer.from(JSON.stringify([today, spent + Math.ceil(seconds)])))
    const seconds = Math.min(wanted, this.#config.guest_seconds_per_day - spent)
    if (seconds <= 0) throw refusal('its budget for other operators is used up for today')
    await charge(seconds)
    const started = performance.now()
    try {
      const signal = anySignal([halted, AbortSignal.timeout(Math.ceil(1000 * seconds) + PREPARE_MS)])
      const get = (await this.#node.load(sharedContent)).suppliedBy(peer, cell)
      const outcome = await runSpec({ get, sandbox: this.#sandbox }, spec, { signal, timeLimitMs: 1000 * seconds })
      if ('cause' in outcome) throw refusal(`the job failed there (${outcome.cause})`)
      const vote = {
        mesh: membership.meshId,
        job,
        cell: membership.self.cell,
        result: await resultCid(outcome, signal),
      }
      return { outcome, vote }
    } finally {
      await charge((performance.now() - started) / 1000)
    }
  }
}
