import type { Tree } from '../../../../consensus/cell-state/index.ts'
import { MAX_BOX_BYTES, MAX_OUTBOX, MAX_TIMERS, SMALL_VALUE_BYTES } from './limits.ts'
import { checkLimits, stepFailed, type Effect, type Outcome } from './outcome.ts'
import { isPart, partsIn, wholeBox } from './parts.ts'
import { data, heads, mail, mailKey, padded } from './records.ts'
import { HinderedStep } from './retries.ts'
import type { Step } from './steps/step-commands.ts'
import type { Vault } from './vault.ts'

const MAX_HASHED_KEYS = 16

/** A message in a mailbox. */
export interface Mail {
  method: string
  arg?: unknown
  from: string | null
}

export interface Timer {
  name: string
  at: number
  data?: unknown
}

/** A message or an effect that was set aside. */
export interface Failed {
  time: number
  reason: string
  message?: Mail
  effect?: Effect
}

/** What a step consumes, and what the node adds to the script's outcome. */
export interface StepContext {
  mail?: number
  slot?: number
  timer?: string
  /** Keys of outbox entries and failed messages. */
  finished?: string[]
  idHash?: string | undefined
  aside?: Failed
  /** A message that goes back into the agent's own mailbox. */
  requeued?: Mail
}

/** Lists one kind of an agent's entries, by their key within the agent. */
export function* entriesOf<Value>(tree: Tree, vault: Vault, name: string, kind: string): Generator<[string, Value]> {
  for (const [key, box] of data.entries(tree, undefined, `${name}/${kind}/`))
    yield [key.slice(name.length + 1), vault.read<Value>(wholeBox(tree, data, key, box))]
}

/** The owner's working copy of an agent: the agreed state, and the steps that are not committed yet. */
export class Work {
  step: number
  slot: number
  readonly timers: Map<string, Timer>
  readonly outbox: Map<string, Effect>
  readonly failed: Set<string>
  /** The hashes of the ids of uncommitted steps. */
  readonly ids = new Set<string>()
  pending = 0
  /** Says whether all steps so far were committed. */
  settled = Promise.resolve(true)
  readonly #name: string
  readonly #vault: Vault
  readonly #cell: { readonly tree: Tree }
  #state: Map<string, string> | undefined
  #lastMail: number | undefined
  /** Most steps change the same few keys, and each hash is an HMAC. */
  readonly #stateKeys = new Map<string, string>()

  constructor(name: string, cell: { readonly tree: Tree }, vault: Vault) {
    const { tree } = cell
    const [step = 0, , , slot = 0] = heads.get(tree, name) ?? []
    this.#name = name
    this.#cell = cell
    this.#vault = vault
    this.step = step
    this.slot = slot
    this.timers = new Map([...entriesOf<Timer>(tree, vault, name, 't')].map(([, timer]) => [timer.name, timer]))
    this.outbox = new Map(entriesOf<Effect>(tree, vault, name, 'o'))
    this.failed = new Set([...data.keys(tree, `${name}/f/`)].map((key) => key.slice(name.length + 1)))
  }

  /** JSON texts by key. They are read on first use, when no step can have changed them yet. */
  get state(): Map<string, string> {
    this.#state ??= new Map(
      entriesOf<[string, unknown]>(this.#cell.tree, this.#vault, this.#name, 's').map(([, [key, value]]) => [
        key,
        JSON.stringify(value),
      ]),
    )
    return this.#state
  }

  /** The oldest message that no step has consumed. */
  nextMail(): { number: number; read(): Mail } | undefined {
    const after = this.#lastMail === undefined ? undefined : mailKey(this.#name, this.#lastMail)
    const { tree } = this.#cell
    for (const [key, box] of mail.entries(tree, after, `${this.#name}/`)) {
      if (isPart(key)) break
      const read = (): Mail => this.#vault.read<Mail>(wholeBox(tree, mail, key, box))
      return { number: parseInt(key.slice(this.#name.length + 1), 36), read }
    }
    return undefined
  }

  /** @throws {CodedError} if the outcome is over a limit */
  check(done: Outcome, { timer, finished = [] }: StepContext): void {
    checkLimits(this.state, done)
    if (done.effects.length > 0 && this.outbox.size - finished.length + done.effects.length > MAX_OUTBOX)
      throw new HinderedStep('more than 100 calls of me.do would be waiting')
    if (done.timers.length === 0) return
    const names = new Set(this.timers.keys().filter((name) => name !== timer))
    for (const { name, delay } of done.timers) names[delay === null ? 'delete' : 'add'](name)
    if (names.size > MAX_TIMERS) throw stepFailed('the agent would have more than 100 timers')
  }

  /** Applies a checked outcome to this copy. @returns what to commit, or undefined if nothing has changed */
  advance(
    done: Outcome,
    stepContext: StepContext,
    now: number,
  ): { step: Omit<Step, 'generation'>; keys: number } | undefined {
    const vault = this.#vault
    const { writes, keys } = this.#write(done, stepContext, now)
    if (writes.length + done.sends.length === 0 && stepContext.mail === undefined && stepContext.slot === undefined)
      return undefined
    const from = `agent:${this.#name}`
    const sends = done.sends.map(({ to, method, arg }): Step['sends'][number] => [
      to,
      vault.seal(JSON.stringify({ method, arg, from })),
    ])
    if (stepContext.requeued !== undefined) sends.push([this.#name, vault.seal(JSON.stringify(stepContext.requeued))])
    const json = stepContext.idHash === undefined ? '' : JSON.stringify(done.reply ?? null)
    const kept = json === '' || Buffer.byteLength(json) > SMALL_VALUE_BYTES ? null : vault.seal(json)
    const reply: Step['reply'] = stepContext.idHash === undefined ? null : [stepContext.idHash, kept]
    this.#lastMail = stepContext.mail ?? this.#lastMail
    this.slot = stepContext.slot ?? this.slot
    const consumed = { mail: stepContext.mail ?? null, slot: stepContext.slot ?? null }
    const step = { agent: this.#name, step: this.step++, ...consumed, reply, writes, sends }
    const parts = [...writes, ...sends].reduce((sum, [, box]) => sum + partsIn(box?.length ?? 0), 0)
    return { step, keys: keys + parts + sends.length + Number(reply !== null) }
  }

  #stateKey(key: string): string {
    if (this.#stateKeys.size > MAX_HASHED_KEYS) this.#stateKeys.clear()
    return this.#stateKeys.getOrInsertComputed(key, () => `s/${this.#vault.hash(key)}`)
  }

  #write(done: Outcome, stepContext: StepContext, now: number): { writes: Step['writes']; keys: number } {
    const vault = this.#vault
    const writes = new Map<string, Uint8Array | null>()
    let keys = 0
    const put = (key: string, value: unknown, isNew = true): void => {
      writes.set(key, vault.seal(JSON.stringify(value)))
      keys += Number(isNew)
    }
    for (const key of done.removed) if (this.state.delete(key)) writes.set(this.#stateKey(key), null)
    for (const [key, value] of done.set) {
      put(this.#stateKey(key), [key, value], !this.state.has(key))
      this.state.set(key, JSON.stringify(value))
    }
    const fired = stepContext.timer === undefined ? [] : [{ name: stepContext.timer, delay: null, data: undefined }]
    for (const { name, delay, data: given } of [...fired, ...done.timers]) {
      if (delay !== null) {
        this.timers.set(name, { name, at: Math.ceil(now + delay), data: given })
        put(`t/${vault.hash(name)}`, this.timers.get(name))
      } else if (this.timers.delete(name)) writes.set(`t/${vault.hash(name)}`, null)
    }
    for (const key of stepContext.finished ?? [])
      if (this.outbox.delete(key) || this.failed.delete(key)) writes.set(key, null)
    for (const [at, effect] of done.effects.entries()) {
      const key = `o/${padded(this.step)}.${String(at).padStart(2, '0')}`
      this.outbox.set(key, effect)
      put(key, effect)
    }
    if (stepContext.aside !== undefined) {
      this.failed.add(`f/${padded(this.step)}`)
      put(`f/${padded(this.step)}`, fitted(stepContext.aside))
    }
    return { writes: [...writes], keys }
  }
}

/** Shortens the reason until the entry fits into a box, unless the message is too large for one anyway. */
function fitted(failed: Failed): Failed {
  if (Buffer.byteLength(JSON.stringify({ ...failed, reason: '' })) > MAX_BOX_BYTES - 32)
    return { ...failed, reason: failed.reason.slice(0, 1000).toWellFormed() }
  const fits = failed.reason === '' || Buffer.byteLength(JSON.stringify(failed)) <= MAX_BOX_BYTES - 32
  return fits ? failed : fitted({ ...failed, reason: failed.reason.slice(0, failed.reason.length >> 1).toWellFormed() })
}
