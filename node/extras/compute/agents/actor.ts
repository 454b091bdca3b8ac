import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { MAX_FAILED, MAX_MAIL, MAX_WAITING_BYTES, RETRY_WINDOW_MS, SMALL_VALUE_BYTES } from './limits.ts'
import { Outbox, type EffectResult } from './steps/outbox.ts'
import { NOTHING, type Effect } from './outcome.ts'
import { wholeBox } from './parts.ts'
import type { Ports } from './ports.ts'
import { data, heads, ids, type AgentRecord } from './records.ts'
import { blameOf, Retries, type Blame } from './retries.ts'
import { checkMethod, Schedule, settingsOf, type Settings } from './settings.ts'
import { moved, Stepper } from './steps/stepper.ts'
import type { StepContext, Failed, Mail, Timer, Work } from './work.ts'

const OUTAGE_PAUSE_MS = 1000
const MAX_UNCOMMITTED = 16
const MAX_QUEUED_BYTES = 1_048_576
/** How often an agent looks whether its gate has opened. */
const GATE_MS = 1000
const BLOCKED_MS = 30_000

export interface Question extends Mail {
  id?: string | undefined
  sentAt?: number | undefined
  /** A question that has waited this long is not handled. */
  timeoutMs: number
}

/** Something that waits in memory for its step. */
interface Input {
  /** The messages of the mailbox with lower numbers come first. */
  afterMail?: number
  /** Must not throw, and must not wait for its own commit. */
  run(stepper: Stepper): Promise<void>
  drop?(): void
}

/** These name inputs for `Retries`. */
const mailId = (number: number): string => `mail/${number}`
const timerId = ({ at, name }: Timer): string => `timer/${at}/${name}`
const cronId = ({ slot }: Work): string => `cron/${slot}`

/** Drives one generation of an agent on its owner: it chooses the next input, and never lets two steps overlap. */
export class Actor {
  readonly record: AgentRecord
  readonly settings: Settings
  /** Why the agent is failing, until a step succeeds. */
  problem: string | undefined
  readonly #name: string
  readonly #ports: Ports
  readonly #schedule: Schedule | undefined
  readonly #closed = new AbortController()
  readonly #outbox: Outbox
  readonly #queue: Input[] = []
  readonly #retries = new Retries()
  #stepper: Stepper | undefined
  #queuedBytes = 0
  #askedBytes = 0
  #hasGap = false
  /** The closed gate has dropped an input, of which the agent is yet to be told. */
  #hasMissed = false
  #isTickQueued = false
  #isRunning = false
  #source = 0
  /** No step runs before `pausedUntil`, and none for the mailbox, a timer or cron before `blockedUntil`. */
  #pausedUntil = 0
  #blockedUntil = 0
  #cancelTimer: (() => void) | undefined

  constructor(name: string, record: AgentRecord, ports: Ports) {
    this.#name = name
    this.record = record
    this.settings = settingsOf(record)
    this.#ports = ports
    const { cron, zone } = this.settings
    this.#schedule = cron === undefined ? undefined : new Schedule(cron, zone)
    const owner = { name, generation: record.generation, signal: this.#closed.signal }
    this.#outbox = new Outbox({ ...owner, deliver: (...result) => this.#deliver(...result) }, ports)
    void this.#outbox.run()
    this.wake()
  }

  get isAwake(): boolean {
    return this.#stepper?.isAwake === true
  }

  get #isGateClosed(): boolean {
    const { whenLocked } = this.settings
    return whenLocked !== undefined && !this.#ports.isGateOpen(whenLocked, this.#name)
  }

  close(): void {
    this.#closed.abort(moved(this.#name))
    this.#cancelTimer?.()
    this.#stepper?.discard()
    for (const input of this.#queue.splice(0)) input.drop?.()
  }

  /** Looks for work. Call it when the mailbox has changed. */
  wake(): void {
    if (!this.#isRunning && !this.#closed.signal.aborted) void this.#run()
  }

  /** The caller must have passed a read barrier, and found this generation in the tree after it. */
  ask(question: Question): Promise<unknown> {
    checkMethod(this.#name, this.settings, question.method)
    if (this.#queue.length >= MAX_MAIL || this.#askedBytes > MAX_WAITING_BYTES)
      throw new CodedError('E_AGENT_BUSY', `${this.#name} has too many unanswered questions`)
    const deadline = this.#ports.clock.now() + question.timeoutMs
    const bytes = JSON.stringify(question.arg ?? null).length
    this.#askedBytes += bytes
    return new Promise((resolve, reject) => {
      const drop = (): void => reject(moved(this.#name))
      const run = async (stepper: Stepper): Promise<void> => {
        this.#askedBytes -= bytes
        if (this.#ports.clock.now() > deadline) return drop()
        await this.#answer(stepper, question).then(({ reply }) => resolve(reply), reject)
      }
      this.#enqueue({ afterMail: heads.get(this.#ports.cell.tree, this.#name)?.[1] ?? 0, run, drop })
    })
  }

  /** Delivers an event at most once. If it is lost, the agent receives `gap`. */
  notify(method: 'event' | 'key' | 'topic' | 'tick' | 'gap', arg: unknown): void {
    if (!this.settings.methods.includes(method) || (method === 'tick' && this.#isTickQueued)) return
    const bytes = JSON.stringify(arg).length
    const isCrowded = this.#queuedBytes > MAX_QUEUED_BYTES || this.#queue.length >= MAX_MAIL / 2
    if (isCrowded && method !== 'gap') return this.gap('overflow')
    const count = (sign: 1 | -1): void => {
      this.#queuedBytes += sign * bytes
      if (method === 'tick') this.#isTickQueued = sign > 0
      if (method === 'gap') this.#hasGap = sign > 0
    }
    const run = async (stepper: Stepper): Promise<void> => {
      count(-1)
      if (this.#isGateClosed) return void (this.#hasMissed ||= method !== 'tick')
      try {
        void stepper.commit(await this.#try(stepper, { method, arg, from: null }, {}), {})
      } catch (error) {
        const blame = blameOf(error)
        if (method === 'tick' || blame === 'script') return
        if (blame === 'unavailable') return method === 'gap' ? undefined : this.gap('interrupted')
        this.#pausedUntil = this.#ports.clock.now() + OUTAGE_PAUSE_MS
        count(1)
        this.#enqueue({ run }, true)
      }
    }
    count(1)
    this.#enqueue({ run })
  }

  /** Tells an agent with triggers that it may have missed some. */
  gap(reason: 'moved' | 'overflow' | 'interrupted' | 'gate'): void {
    const { on, keys, topics } = this.settings
    if (this.#hasGap || (on ?? keys ?? topics) === undefined) return
    this.notify('gap', { reason })
  }

  /** Queues a message or effect that was set aside again, or drops it. @returns false if there is no such entry */
  retry(id: string, isDropped: boolean): Promise<boolean> {
    const key = `f/${id}`
    return new Promise((resolve, reject) => {
      const run = async (stepper: Stepper): Promise<void> => {
        const { tree } = this.#ports.cell
        const first = data.get(tree, `${this.#name}/${key}`)
        if (first === undefined || !stepper.work.failed.has(key)) return resolve(false)
        const box = wholeBox(tree, data, `${this.#name}/${key}`, first)
        const { message, effect } = isDropped ? ({} as Partial<Failed>) : this.#ports.vault.read<Failed>(box)
        const again = { ...NOTHING, effects: effect ? [effect] : [] }
        this.#blockedUntil = 0
        this.problem = undefined
        void stepper
          .commit(again, { finished: [key], ...(message && { requeued: message }) })
          .then((error) => (error === undefined ? resolve(true) : reject(error)))
      }
      this.#enqueue({ run, drop: () => reject(moved(this.#name)) }, true)
    })
  }

  #enqueue(input: Input, isUrgent = false): void {
    if (this.#closed.signal.aborted) return input.drop?.()
    this.#queue[isUrgent ? 'unshift' : 'push'](input)
    this.wake()
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    this.#cancelTimer?.()
    try {
      while (!this.#closed.signal.aborted && this.#ports.clock.now() >= this.#pausedUntil) {
        const stepper = this.#current()
        const input = stepper.work.pending < MAX_UNCOMMITTED ? this.#next(stepper) : undefined
        if (input === undefined) break
        await input.run(stepper)
      }
    } catch (error) {
      this.#stepper?.discard()
      this.#onSettled(error as Error)
    }
    this.#isRunning = false
    this.#setTimer()
  }

  #current(): Stepper {
    if (this.#stepper?.isOutdated === false) return this.#stepper
    this.#stepper?.discard()
    this.#stepper = new Stepper(this.#name, this.record, this.#ports, { onSettled: (error) => this.#onSettled(error) })
    void this.#outbox.run()
    return this.#stepper
  }

  #onSettled(error: Error | undefined): void {
    if (this.#closed.signal.aborted) return
    if (error !== undefined) {
      const isMove = codeOf(error) === 'E_AGENT_MOVED'
      if (!isMove) this.problem = `its steps cannot be committed: ${messageOf(error)}`
      this.#pausedUntil = this.#ports.clock.now() + (isMove ? 50 : 1000)
      this.gap('interrupted')
    } else if (this.#stepper!.work.outbox.size > 0) void this.#outbox.run()
    this.wake()
  }

  #setTimer(): void {
    const { clock } = this.#ports
    const work = this.#stepper?.work
    if (this.#closed.signal.aborted) return
    const now = clock.now()
    let at = this.#pausedUntil > now ? this.#pausedUntil : this.#blockedUntil
    if (at <= now && work !== undefined) {
      if (work.pending >= MAX_UNCOMMITTED) return
      const mail = work.nextMail()
      const isWaiting = this.#queuedBefore(mail?.number) >= 0 || this.#stepper!.isDiscarded
      const mailAt = mail === undefined ? Infinity : this.#retries.notBefore(mailId(mail.number))
      let cronAt = Math.max(this.#schedule?.next(work.slot) ?? Infinity, this.#retries.notBefore(cronId(work)))
      if (this.#hasMissed || (cronAt <= now && this.#isGateClosed)) cronAt = now + GATE_MS
      at = isWaiting ? now : Math.min(mailAt, this.#nextTimer(work)?.at ?? Infinity, cronAt)
    }
    // The clock may be set while the timer runs, so the timer is short.
    if (at < Infinity) this.#cancelTimer = clock.after(Math.min(Math.max(at - now, 1), 10_000), () => this.wake())
  }

  /** The position of the first queued input that need not wait for this message of the mailbox, or -1. */
  #queuedBefore(mail = Infinity): number {
    return this.#queue.findIndex(({ afterMail = 0 }) => afterMail <= mail)
  }

  /** A timer that waits for its next try does not delay the others. */
  #nextTimer({ timers }: Work): { timer: Timer; at: number } | undefined {
    let next: { timer: Timer; at: number } | undefined
    for (const timer of timers.values()) {
      const at = Math.max(timer.at, this.#retries.notBefore(timerId(timer)))
      if (next === undefined || at < next.at) next = { timer, at }
    }
    return next
  }

  /** The sources take turns, so that none can starve another. */
  #next({ work }: Stepper): Input | undefined {
    const now = this.#ports.clock.now()
    if (this.#hasMissed && !this.#isGateClosed) {
      this.#hasMissed = false
      this.gap('gate')
    }
    if (now < this.#blockedUntil) return this.#queue.shift()
    const mail = work.nextMail()
    const durable = (id: string, message: () => Mail, stepContext: StepContext): Input | undefined =>
      this.#retries.notBefore(id) > now
        ? undefined
        : { run: (stepper) => this.#handle(stepper, id, message(), stepContext) }
    const sources = [
      () => {
        const at = this.#queuedBefore(mail?.number)
        return at < 0 ? undefined : this.#queue.splice(at, 1)[0]
      },
      () => mail && durable(mailId(mail.number), mail.read, { mail: mail.number }),
      () => {
        const { timer, at = Infinity } = this.#nextTimer(work) ?? {}
        if (timer === undefined || at > now) return undefined
        return durable(timerId(timer), () => ({ method: 'timer', arg: timer, from: null }), { timer: timer.name })
      },
      () => {
        const due = this.#schedule?.due(work.slot, now)
        if (due === undefined || this.#isGateClosed) return undefined
        return durable(cronId(work), () => ({ method: 'cron', arg: due, from: null }), { slot: due.slot })
      },
    ]
    for (const _ of sources) {
      const input = sources[(this.#source = (this.#source + 1) % sources.length)]!()
      if (input !== undefined) return input
    }
    return undefined
  }

  async #try(stepper: Stepper, message: Mail, stepContext: StepContext): ReturnType<Stepper['run']> {
    try {
      const done = await stepper.run(message, stepContext)
      if (this.#blockedUntil <= this.#ports.clock.now()) this.problem = undefined
      return done
    } catch (error) {
      if (codeOf(error) !== 'E_AGENT_MOVED') this.problem = `${message.method} failed: ${messageOf(error)}`
      throw error
    }
  }

  /** The reply is wrapped, so that the next step can begin while this one is being committed. */
  async #answer(stepper: Stepper, { id, sentAt, method, arg, from }: Question): Promise<{ reply: unknown }> {
    const { cell, vault, clock } = this.#ports
    const idHash = id === undefined ? undefined : vault.hash(`${this.#name}/${id}`)
    if (idHash !== undefined) {
      if (stepper.work.ids.has(idHash) && !(await stepper.work.settled)) throw moved(this.#name)
      const [, kept] = ids.get(cell.tree, `${this.record.born}/${idHash}`) ?? []
      if (kept === null)
        throw new CodedError('E_AGENT_REPLY_LOST', `${this.#name} has already accepted the message ${id}`, {
          hint: 'the cell keeps only replies to questions, and only up to 3 KiB',
        })
      if (kept !== undefined) return { reply: vault.read(kept) }
    }
    if (sentAt !== undefined && sentAt + RETRY_WINDOW_MS < clock.now())
      throw new CodedError('E_AGENT_RETRY_OLD', 'the question was first sent more than five minutes ago')
    const done = await this.#try(stepper, { method, arg, from }, {})
    const committed = stepper.commit(done, { idHash })
    return { reply: committed.then((error) => (error === undefined ? (done.reply ?? null) : Promise.reject(error))) }
  }

  /** Tries a durable input once. After a failure the input stays where it is, until it has used up its tries. */
  async #handle(stepper: Stepper, id: string, message: Mail, stepContext: StepContext, kept = message): Promise<void> {
    try {
      void stepper.commit(await this.#try(stepper, message, stepContext), stepContext)
      this.#retries.forget(id)
    } catch (error) {
      if (codeOf(error) === 'E_AGENT_MOVED') return stepper.discard()
      // An outage can surface as any error, so a failure counts only while the cell works.
      let blame: Blame = blameOf(error)
      if (blame !== 'outage') await this.#ports.barrier().catch(() => (blame = 'outage'))
      if (!this.#retries.failed(id, blame, this.#ports.clock.now()))
        this.#setAside(stepper, stepContext, messageOf(error), { message: kept })
    }
  }

  #setAside(
    stepper: Stepper,
    stepContext: StepContext,
    reason: string,
    what: Pick<Failed, 'message' | 'effect'>,
  ): void {
    const time = this.#ports.clock.now()
    if (stepper.work.failed.size < MAX_FAILED)
      return void stepper.commit(NOTHING, { ...stepContext, aside: { time, reason, ...what } })
    this.#blockedUntil = time + BLOCKED_MS
    this.problem = `${MAX_FAILED} messages are set aside, so the next failed one holds up the agent: ${reason}`
  }

  async #deliver(key: string, effect: Effect, result: EffectResult): Promise<void> {
    const { clock, log } = this.#ports
    const stepContext = { finished: [key] }
    const { promise, resolve } = Promise.withResolvers<unknown>()
    const messageWith = (rest: object): Mail => ({
      method: 'result',
      arg: { skill: effect.skill, tag: effect.tag, ...rest },
      from: null,
    })
    const run = async (stepper: Stepper): Promise<void> => {
      if (!stepper.work.outbox.has(key)) return resolve(stepper.work.settled)
      if ('error' in result) log(`${effect.skill} failed: ${result.error.message}`)
      if (this.settings.methods.includes('result')) {
        const whole = messageWith(result)
        const error = { code: 'E_AGENT_TOO_LARGE', message: 'the result was too large to be set aside' }
        const isSmall = Buffer.byteLength(JSON.stringify(whole)) <= SMALL_VALUE_BYTES
        await this.#handle(stepper, key, whole, stepContext, isSmall ? whole : messageWith({ error }))
      } else if ('error' in result) this.#setAside(stepper, stepContext, result.error.message, { effect })
      else void stepper.commit(NOTHING, stepContext)
      resolve(stepper.work.settled)
    }
    this.#enqueue({ run, drop: () => resolve(false) })
    await promise
    const blockedMs = Math.max(this.#blockedUntil, this.#retries.notBefore(key)) - clock.now()
    if (blockedMs > 0) await new Promise<void>((done) => clock.after(blockedMs, done))
  }
}
