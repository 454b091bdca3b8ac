import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import type { SandboxedAgent, Message } from '../engine.ts'
import { MAX_MAIL } from '../limits.ts'
import { stepFailed, type Outcome } from '../outcome.ts'
import type { Ports } from '../ports.ts'
import { agentRecords, heads, type AgentRecord } from '../records.ts'
import { HinderedStep } from '../retries.ts'
import { checkMethod, settingsOf, type Settings } from '../settings.ts'
import { sizeOf, VERDICT } from './step-commands.ts'
import { Work, type StepContext } from '../work.ts'

export const moved = (name: string): CodedError =>
  new CodedError('E_AGENT_MOVED', `${name} is moving or being updated; the message was not handled`, {
    hint: 'try again in a moment',
  })

interface Listener {
  /** An uncommitted step was settled. With an error, the working copy was discarded. */
  onSettled(error?: Error): void
}

/** Runs single steps on one working copy of an agent, and commits them. After a refusal the owner makes a new one. */
export class Stepper {
  readonly work: Work
  isDiscarded = false
  readonly #name: string
  readonly #generation: number
  readonly #settings: Settings
  readonly #ports: Ports
  readonly #listener: Listener
  readonly #sandboxed: SandboxedAgent

  constructor(name: string, record: AgentRecord, ports: Ports, listener: Listener) {
    this.work = new Work(name, ports.cell, ports.vault)
    this.#name = name
    this.#generation = record.generation
    this.#settings = settingsOf(record)
    this.#ports = ports
    this.#listener = listener
    const index = name.includes('.') ? Number(name.split('.')[1]) : null
    this.#sandboxed = {
      code: record.code,
      script: () => ports.script(record.code),
      opening: () => ({
        name,
        index,
        args: this.#settings.args ?? {},
        profile: this.#settings.profile,
        state: [...this.work.state],
      }),
      call: (call, signal) => ports.skills.read(call, signal),
      log: ports.log,
    }
  }

  get isAwake(): boolean {
    return this.#ports.engine.isAwake(this.#sandboxed)
  }

  /** A command whose outcome was unknown may have been applied after this copy was read. */
  get isOutdated(): boolean {
    const { work } = this
    return this.isDiscarded || (work.pending === 0 && heads.get(this.#ports.cell.tree, this.#name)?.[0] !== work.step)
  }

  discard(): void {
    this.isDiscarded = true
    this.#ports.engine.discard(this.#sandboxed)
  }

  /** Runs the script and checks what it did, but changes nothing. The caller must then `commit` the outcome. */
  async run(message: Message, stepContext: StepContext): Promise<Outcome> {
    try {
      const done = await this.#ports.engine.run(this.#sandboxed, message)
      this.work.check(done, stepContext)
      if (done.timers.some(({ delay }) => delay !== null) && !this.#settings.methods.includes('timer'))
        throw stepFailed('me.after needs a method named timer')
      for (const effect of done.effects) await this.#ports.skills.check(effect)
      this.#checkSends(done.sends)
      if (this.isDiscarded) this.discard()
      return done
    } catch (error) {
      this.#ports.engine.discard(this.#sandboxed)
      if (this.isDiscarded || codeOf(error) === 'E_STOPPING') throw moved(this.#name)
      this.#ports.count('failed')
      this.#ports.log(`${message.method} failed: ${messageOf(error)}`)
      throw error
    }
  }

  /**
   * Applies the outcome to the working copy at once.
   *
   * @returns undefined when this step and all before it are committed, and otherwise the reason
   */
  async commit(done: Outcome, stepContext: StepContext): Promise<Error | undefined> {
    const { work } = this
    if (this.isDiscarded) return moved(this.#name)
    const change = work.advance(done, stepContext, this.#ports.clock.now())
    if (change === undefined) {
      this.#ports.count('unchanged')
      return (await work.settled) ? undefined : moved(this.#name)
    }
    const item = { ...change.step, generation: this.#generation }
    const { promise, resolve } = Promise.withResolvers<Error | undefined>()
    work.pending += 1
    work.settled = promise.then((error) => error === undefined)
    if (stepContext.idHash !== undefined) work.ids.add(stepContext.idHash)
    const settle = (verdict: string | Error | undefined): void => {
      const error = this.#errorOf(verdict)
      const wasDiscarded = this.isDiscarded
      work.pending -= 1
      if (stepContext.idHash !== undefined) work.ids.delete(stepContext.idHash)
      if (error !== undefined) this.discard()
      this.#ports.count(error === undefined ? 'committed' : 'refused')
      resolve(error)
      this.#listener.onSettled(wasDiscarded ? undefined : error)
    }
    this.#ports.steps.add({ item, bytes: sizeOf(item), keys: change.keys, isWanted: () => !this.isDiscarded, settle })
    return promise
  }

  #errorOf(verdict: string | Error | undefined): Error | undefined {
    if (verdict === VERDICT.done) return undefined
    if (verdict instanceof Error) return verdict
    if (verdict !== VERDICT.full) return moved(this.#name)
    return new CodedError('E_AGENT_FULL', 'the cell has no room for the state, messages or ids of the step', {
      hint: 'stop agents that are no longer needed',
    })
  }

  #checkSends(sends: Outcome['sends']): void {
    const { tree } = this.#ports.cell
    for (const { to, method } of sends) {
      if (to !== this.#name) this.#ports.skills.checkSend(to)
      const receiver = /^[\w.-]+$/.test(to) ? agentRecords.get(tree, to) : undefined
      if (receiver === undefined) throw stepFailed(`me.send: there is no agent ${to}`)
      checkMethod(to, settingsOf(receiver), method)
      if (heads.get(tree, to)![2] + sends.filter((send) => send.to === to).length > MAX_MAIL)
        throw new HinderedStep(`me.send: the mailbox of ${to} is full`)
    }
  }
}
