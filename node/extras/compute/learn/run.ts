import { EventEmitter, once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import * as dagCbor from '@ipld/dag-cbor'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { cidOf, parametersOf, type Plan, type Post } from './formats.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { addInto, bytesOf, conceal, isUsableKey, publicKeyOf, sigmaOf } from './masking.ts'
import { readPost, writePost, type Slot } from './posts.ts'
import { Slices } from './slices.ts'
import { initialState, nextState, weightsOf } from './softmax.ts'

const KEY_BYTES = 32
const RETRY_MS = 500
const MAX_RETRY_MS = 60_000
/** While keys are missing, a node pauses this long before it asks the next participant whether it has left. */
const RECHECK_MS = 2_000
/** The vectors that are being fetched at one time have at most this size together. */
const FETCH_BYTES = 32 * 1024 * 1024

/** What a participant stores about a plan that it has joined. */
export interface RunRecord {
  data: string
  /** The SHA-256 of the data file when the operator agreed. */
  digest: string
  /** The name of the result in the registry. */
  name: string
  job: Uint8Array | null
  generation: string
  /** The X25519 key. It is dropped when the plan ends. */
  secret: Uint8Array | null
  isCharged: boolean
  roster: { signer: Uint8Array; key: Uint8Array }[] | null
  /** The number of completed rounds. */
  round: number
  model: string
  ending: { isComplete: boolean; reason: string } | null
  result: string | null
  /** Set if the plan ended before any vector left this node. `key` is the public key that was charged. */
  refund?: { key: Uint8Array; state: 'due' | 'done' | 'void' }
}

/** What a run needs from its node. A port ends the plan by throwing E_PLAN_ENDED; after any other error it is tried again. */
export interface Ports {
  store: Sublevel
  privateKey: Ed25519PrivateKey
  cell: string
  now(): number
  /** Records the consent and charges the budget, once. */
  charge(record: RunRecord): Promise<void>
  /** Returns the charge, once. Resolves with false if the cell's state has gone back since the operator agreed. */
  refund(record: RunRecord): Promise<boolean>
  /** Throws if the cell's state has gone back since the operator agreed. */
  checkGeneration(record: RunRecord): Promise<void>
  /** Asks a participant for its post. `signer` is undefined until its node is known. */
  fetch(
    from: { cell: string; signer: Uint8Array | undefined; round: number; length: number },
    signal: AbortSignal,
  ): Promise<{ signer: Uint8Array; bytes: Uint8Array } | undefined>
  /** Computes this participant's vector of whole numbers. */
  vector(record: RunRecord, weights: Float64Array, signal: AbortSignal): Promise<Float64Array>
  /** Adds the model to the registry and returns its CID. */
  publish(record: RunRecord, weights: Float64Array, signal: AbortSignal): Promise<string>
  onRound(): void
}

type PostRequest = Parameters<Ports['fetch']>[0]

/** One node's part in one plan. Each step stores its outcome before any peer can fetch it, so a crash repeats no step that was seen. */
export class Run {
  record: RunRecord
  /** The participants whose posts are missing. */
  readonly awaited = new Set<string>()
  /** Why this node itself makes no progress. */
  problem: string | undefined
  readonly #id: string
  readonly #plan: Plan
  readonly #ports: Ports
  readonly #changes = new EventEmitter().setMaxListeners(0)
  #driver: { stopped: AbortController; done: Promise<void> } | undefined
  #sinceMs = 0
  /** Showing the first vector and ending the plan exclude each other, because only one of them may come first. */
  readonly #lock = new KeyedLock()

  constructor(id: string, plan: Plan, record: RunRecord, ports: Ports) {
    this.#id = id
    this.#plan = plan
    this.record = record
    this.#ports = ports
  }

  /** Resolves when the plan has ended and its model is published, or when the run is stopped. */
  start(): Promise<void> {
    const stopped = new AbortController()
    this.#driver ??= { stopped, done: this.#drive(stopped.signal) }
    return this.#driver.done
  }

  async stop(): Promise<void> {
    this.#driver?.stopped.abort()
    await this.#driver?.done
    this.#driver = undefined
  }

  async leave(): Promise<void> {
    await this.stop()
    if (this.record.ending === null) await this.#end(false, 'this operator left')
    if (this.record.refund?.state === 'due')
      await this.#refund().catch((error: unknown) => (this.problem = messageOf(error)))
    void this.start()
  }

  /** Returns this node's stored post, and waits for it until the signal aborts. */
  async post(round: number, signal: AbortSignal): Promise<Uint8Array | undefined> {
    for (;;) {
      const { record } = this
      const done = new AbortController()
      const changed = once(this.#changes, 'change', { signal: anySignal([signal, done.signal]) }).catch(() => {})
      try {
        const stored = await (round === 1 ? this.#showFirst() : this.#ports.store.get(this.#postKey(round)))
        if (stored !== undefined || signal.aborted) return stored
        if (record.ending !== null) throw new CodedError('E_PLAN_ENDED', 'the participant has ended the plan')
        await changed
      } finally {
        done.abort()
      }
    }
  }

  /** Removes the mark that the first vector is unseen before any peer gets it. */
  #showFirst(): Promise<Uint8Array | undefined> {
    const { store } = this.#ports
    return this.#lock.run('', undefined, async () => {
      const stored = await store.get(this.#postKey(1))
      if (stored !== undefined && (await store.get(this.#unseenKey())) !== undefined)
        await store.batch([{ type: 'del', key: this.#unseenKey() }])
      return stored
    })
  }

  /** Stores changes of the record together with other writes, all or nothing. */
  async save(changes: Partial<RunRecord> = {}, writes: Write[] = []): Promise<void> {
    const record = { ...this.record, ...changes }
    await this.#ports.store.batch([{ type: 'put', key: `run/${this.#id}`, value: dagCbor.encode(record) }, ...writes])
    this.record = record
    this.#changes.emit('change')
  }

  async #drive(signal: AbortSignal): Promise<void> {
    const isOver = ({ ending, round, result, refund }: RunRecord) =>
      ending !== null && refund?.state !== 'due' && (round === 0 || result !== null)
    this.#sinceMs = this.#ports.now()
    for (let failures = 0; !signal.aborted && !isOver(this.record);) {
      try {
        await this.#step(signal).catch(async (error: unknown) => {
          const isFinal = codeOf(error) === 'E_PLAN_ENDED' || this.#isLate()
          if (signal.aborted || this.record.ending !== null || !isFinal) throw error
          await this.#end(false, messageOf(error))
        })
        this.problem = undefined
        failures = 0
        this.#sinceMs = this.#ports.now()
      } catch (error) {
        if (signal.aborted) return
        this.problem = messageOf(error)
        await rest(backoffMs(failures++, RETRY_MS, MAX_RETRY_MS), signal)
      }
    }
  }

  #isLate(): boolean {
    const { expiresMs, settings } = this.#plan
    const timeoutMs = 1000 * settings.round_timeout_seconds
    return this.#ports.now() > (this.record.roster === null ? expiresMs : this.#sinceMs) + timeoutMs
  }

  async #step(signal: AbortSignal): Promise<void> {
    const { record } = this
    if (record.refund?.state === 'due') return this.#refund()
    if (record.ending !== null) {
      const result = await this.#ports.publish(record, weightsOf(await this.#state()), signal)
      return this.save({ result }, [{ type: 'del', key: `state/${this.#id}` }])
    }
    await this.#ports.checkGeneration(record)
    if (!record.isCharged) return this.charge()
    if (record.roster === null) return this.#exchangeKeys(signal)
    if (record.round < this.#plan.settings.rounds) return this.#train(signal)
    await this.#own(async () => new Uint8Array())
    await this.#gather(this.#slot(), 0, () => {}, signal)
    await this.#end(true, 'all participants signed the same model')
  }

  /** The key is published only after the charge, and without the key no round can begin. */
  async charge(): Promise<void> {
    await this.#ports.charge(this.record)
    const slot = { plan: this.#id, round: 0, model: this.#id }
    const value = await writePost(this.#ports.privateKey, slot, publicKeyOf(this.record.secret!))
    await this.save({ isCharged: true }, [{ type: 'put', key: this.#postKey(0), value }])
  }

  async #refund(): Promise<void> {
    const state = (await this.#ports.refund(this.record)) ? 'done' : 'void'
    await this.save({ refund: { ...this.record.refund!, state } })
  }

  async #exchangeKeys(signal: AbortSignal): Promise<void> {
    const { participants } = this.#plan
    const own = { signer: this.#ports.privateKey.publicKey.raw, key: publicKeyOf(this.record.secret!) }
    const roster = participants.map(() => own)
    const joined: PostRequest[] = []
    const take = ({ signer, body: key }: Post, cell: string): void => {
      if (!isUsableKey(key)) throw new CodedError('E_PLAN_ENDED', `the key of ${cell} is not usable`)
      roster[participants.indexOf(cell)] = { signer, key }
      joined.push({ cell, signer, round: 0, length: KEY_BYTES })
    }
    const over = new AbortController()
    const waiting = anySignal([signal, over.signal])
    const watching = this.#watchJoined(joined, waiting).catch((error: unknown) => over.abort(error))
    try {
      await this.#gather({ plan: this.#id, round: 0, model: this.#id }, KEY_BYTES, take, waiting)
    } catch (error) {
      // A missed deadline is the better reason, because it may also be why another participant has ended the plan.
      throw codeOf(error) === 'E_PLAN_ENDED' ? error : (over.signal.reason ?? error)
    } finally {
      over.abort()
      await watching
    }
    // Participants that were shown different keys get different models, and so masks that do not cancel.
    await this.save({ roster, model: cidOf(dagCbor.encode({ plan: this.#id, roster })) })
  }

  /** Rejects when a participant has ended the plan. It tells only those who ask, so their keys are requested in turn. */
  async #watchJoined(joined: readonly PostRequest[], signal: AbortSignal): Promise<never> {
    for (let turn = 0; ; turn++) {
      await delay(RECHECK_MS, undefined, { signal })
      if (joined.length > 0) await this.#ask(joined[turn % joined.length]!, signal)
    }
  }

  async #train(signal: AbortSignal): Promise<void> {
    const { record } = this
    const [slot, state, slices] = [this.#slot(), await this.#state(), new Slices(signal)]
    const own = await this.#own(async () => {
      const masking = {
        secret: record.secret!,
        keys: record.roster!.map(({ key }) => key),
        own: this.#plan.participants.indexOf(this.#ports.cell),
        context: `${slot.plan} ${slot.round} ${slot.model}`,
        sigma: sigmaOf(this.#plan),
      }
      return conceal(await this.#ports.vector(record, weightsOf(state), signal), masking, slices)
    })
    this.problem = undefined
    const total = new BigInt64Array(parametersOf(this.#plan.settings))
    await addInto(total, own, slices)
    await this.#gather(slot, total.byteLength, ({ body }) => addInto(total, body, slices), signal)
    const value = bytesOf(await nextState(this.#plan, state, total, slices))
    const model = cidOf(dagCbor.encode({ parent: record.model, state: sha256(value) }))
    // Everybody has posted for this round, so nobody needs the vector of the round before.
    const outdated: Write[] = slot.round > 1 ? [{ type: 'del', key: this.#postKey(slot.round - 1) }] : []
    await this.save({ round: slot.round, model }, [{ type: 'put', key: `state/${this.#id}`, value }, ...outdated])
    this.#ports.onRound()
  }

  /** Returns the body of this node's post for the present round. A stored post is never computed again. */
  async #own(compute: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const slot = this.#slot()
    const stored = await this.#ports.store.get(this.#postKey(slot.round))
    if (stored !== undefined) return dagCbor.decode<Post>(stored).body
    const body = await compute()
    const value = await writePost(this.#ports.privateKey, slot, body)
    const mark: Write[] = slot.round === 1 ? [{ type: 'put', key: this.#unseenKey(), value: Uint8Array.of(1) }] : []
    await this.save({}, [{ type: 'put', key: this.#postKey(slot.round), value }, ...mark])
    return body
  }

  /** Fetches the posts of all others. A round is never repeated without somebody, which would reveal that one's vector. */
  async #gather(
    slot: Slot,
    length: number,
    take: (post: Post, cell: string) => unknown,
    ended: AbortSignal,
  ): Promise<void> {
    const { participants } = this.#plan
    const queue = participants.filter((cell) => cell !== this.#ports.cell)
    const failed = new AbortController()
    const signal = anySignal([ended, failed.signal])
    for (const cell of queue) this.awaited.add(cell)
    const lane = async (): Promise<void> => {
      for (let cell = queue.shift(); cell !== undefined; cell = queue.shift()) {
        const signer = this.record.roster?.[participants.indexOf(cell)]?.signer
        const got = await this.#fetch({ cell, signer, round: slot.round, length }, signal)
        await take(readPost(got.bytes, { ...slot, cell, length, signer: signer ?? got.signer }), cell)
        this.awaited.delete(cell)
      }
    }
    const lanes = Math.min(queue.length, Math.floor(FETCH_BYTES / Math.max(1, length)))
    await Promise.all(Array.from({ length: lanes }, () => lane().catch((error: unknown) => failed.abort(error))))
    this.awaited.clear()
    failed.signal.throwIfAborted()
  }

  /** Resolves with undefined if the participant has no such post yet, or cannot be reached. */
  #ask(from: PostRequest, signal: AbortSignal): ReturnType<Ports['fetch']> {
    return this.#ports.fetch(from, signal).catch((error: unknown) => {
      if (codeOf(error) === 'E_PLAN_ENDED') throw new CodedError('E_PLAN_ENDED', `${from.cell} has ended the plan`)
      if (codeOf(error) === 'E_MEMBER_OUTDATED') this.problem = messageOf(error)
      return undefined
    })
  }

  async #fetch(from: PostRequest, signal: AbortSignal) {
    for (;;) {
      const got = await this.#ask(from, signal)
      if (got) return got
      const task = from.round === 0 ? 'join' : `answer in round ${from.round}`
      if (this.#isLate()) throw new CodedError('E_PLAN_ENDED', `${from.cell} did not ${task} before the deadline`)
      await delay(RETRY_MS, undefined, { signal })
    }
  }

  #end(isComplete: boolean, reason: string): Promise<void> {
    const { store } = this.#ports
    return this.#lock.run('', undefined, async () => {
      const { round, secret } = this.record
      // After a whole round, the model that this node publishes contains its vector.
      const isUnspent =
        round === 0 &&
        ((await store.get(this.#postKey(1))) === undefined || (await store.get(this.#unseenKey())) !== undefined)
      const refund = isUnspent && { refund: { key: publicKeyOf(secret!), state: 'due' as const } }
      // Others may still need the signature on the final model.
      const rounds = [0, round, round + 1].filter((one) => one <= this.#plan.settings.rounds)
      const keys = [...rounds.map((one) => this.#postKey(one)), this.#unseenKey()]
      const writes = keys.map((key): Write => ({ type: 'del', key }))
      await this.save({ secret: null, job: null, ending: { isComplete, reason }, ...refund }, writes)
    })
  }

  async #state(): Promise<Float64Array> {
    if (this.record.round === 0) return initialState(this.#plan.settings)
    return new Float64Array(new Uint8Array((await this.#ports.store.get(`state/${this.#id}`))!).buffer)
  }

  #slot(): Slot {
    return { plan: this.#id, round: this.record.round + 1, model: this.record.model }
  }

  #unseenKey(): string {
    return `unseen/${this.#id}`
  }

  #postKey(round: number): string {
    return `post/${this.#id}/${round}`
  }
}
