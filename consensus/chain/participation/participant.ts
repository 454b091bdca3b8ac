import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import type { Clock } from '../../bft/ports.ts'
import type { Decided } from '../application.ts'
import type { MeshState } from '../types.ts'
import { INITIAL, runsEngine, step } from './machine.ts'
import type { Effect, Event, Facts, Head, Hint, Notice, Order, Outcome, Participation, Refusal } from './types.ts'

/** Each write is durable when its promise resolves. No port may wait for the `Participant`. */
export interface ParticipantPorts {
  /** A view whose properties are always current. Each step gets a copy of its values. */
  readonly facts: Facts
  readonly clock: Pick<Clock, 'after'>
  startEngine(): Promise<void>
  /** Resolves when the engine sends and writes nothing more. */
  stopEngine(): Promise<void>
  /** A running engine must commit the epochs itself, because it may be deciding the same height. */
  commit(epochs: readonly Decided[], isEngineRunning: boolean): Promise<void>
  /** After this, the node never votes below the height. */
  moveLog(height: number): Promise<void>
  renewRequest(height: number): Promise<void>
  markUnconfirmed(): Promise<void>
  askForRecoveries(ids: readonly string[]): void
  /** Ends the pause between two calls of `fetch`. */
  wake(): void
  /** Each notice is given once. */
  notify(notice: Notice): void
  /** Reports each step with all its inputs. */
  onStep(from: Participation, facts: Facts, event: Event, outcome: Outcome): void
  /** Reports the failure of an event for which no caller waits. */
  onFatal(cause: unknown): void
}

/** The ways to get epochs from peers. They hand what they have verified to `commit` or `skip`. */
export interface Fetcher<Source extends Head> {
  /** The height of the last verified epoch. */
  fetched(): number
  /** Asks peers for their heads. It resolves only when the epochs of earlier rounds are stored. */
  survey(): Promise<readonly Source[]>
  replay(from: readonly Source[]): Promise<void>
  follow(from: Source): Promise<void>
  /** @returns undefined if the node has skipped */
  skip(from: readonly Source[], isBlocked: boolean): Promise<readonly Refusal[] | undefined>
}

type Store = () => Promise<void>

/**
 * Drives the state machine of machine.ts. It completes the effects of one event before it takes the next, so the engine
 * never starts while a write is pending. If an effect fails, the machine stops for good.
 */
export class Participant {
  readonly #ports: ParticipantPorts
  readonly #turn = new Semaphore(1)
  readonly #noticed = new Set<Notice>()
  #state = INITIAL
  #cancelTimer: (() => void) | undefined

  constructor(ports: ParticipantPorts) {
    this.#ports = ports
  }

  get state(): Participation {
    return this.#state
  }

  get facts(): Facts {
    return this.#ports.facts
  }

  /** Resolves when the event's effects are complete. @throws what a port throws */
  send(event: Event): Promise<Order | undefined> {
    return this.#turn.run(() => this.#take(event))
  }

  /** Call it when a fact may have changed. */
  refresh(): void {
    this.send({ type: 'changed' }).catch(this.#ports.onFatal)
  }

  /** Peers cause hints, so hints never wait in a queue. */
  hint(hint: Hint): void {
    if (this.#step(hint).effects?.some(({ type }) => type === 'wake')) this.#ports.wake()
  }

  /** Commits verified consecutive epochs, except those that consensus decides meanwhile. */
  commit(verified: readonly Decided[]): Promise<void> {
    return this.#turn.run(async () => {
      // A failed engine commits nothing, so the loop ends when a step brings no epoch.
      for (let height = -1; height < this.facts.chain.height;) {
        height = this.facts.chain.height
        const epochs = this.#selectNew(verified)
        if (epochs.length === 0) return
        await this.#take({ type: 'epochs', epochs })
        await this.#take({ type: 'changed' })
      }
    })
  }

  /** Call it for a verified epoch that is held back, because its signatures may show a lost vote. */
  hold(epoch: Decided): Promise<void> {
    return this.#turn.run(async () => {
      await this.#take({ type: 'held', epoch })
      await this.#take({ type: 'changed' })
    })
  }

  /** Continues at a later epoch, which `store` writes while the engine is stopped. */
  skip(after: MeshState, signed: number, store: Store): Promise<void> {
    return this.#turn.run(async () => {
      await this.#take({ type: 'skip', after, signed }, store)
      await this.#take({ type: 'changed' })
    })
  }

  /** Continues after a recovery epoch, which `store` writes while the engine is stopped. No `fetch` may be under way. */
  recover(height: number, store: Store): Promise<void> {
    return this.#turn.run(async () => {
      await this.#take({ type: 'recovery', height }, store)
      await this.#take({ type: 'recovered', height })
    })
  }

  /**
   * Runs one round of getting epochs. Rounds must not overlap.
   *
   * @returns the kind of pause that is due before the next round, if any
   */
  async fetch<Source extends Head>(
    fetcher: Fetcher<Source>,
    signal: { readonly aborted: boolean },
  ): Promise<'idle' | 'retry' | 'poll' | undefined> {
    let order = await this.send({ type: 'ready', fetched: fetcher.fetched() })
    if (order?.type !== 'survey') return 'idle'
    const heads = await fetcher.survey()
    const select = (from: readonly Head[]): Source[] => heads.filter((head) => from.includes(head))
    if (signal.aborted) return undefined
    order = await this.send({ type: 'surveyed', heads, fetched: fetcher.fetched() })
    if (order?.type === 'skip') {
      const refusals = await fetcher.skip(select(order.from), order.isBlocked === true)
      if (refusals === undefined || signal.aborted) return undefined
      order = await this.send({ type: 'refused', refusals, heads, fetched: fetcher.fetched() })
    }
    if (order === undefined || !('from' in order)) return order?.type === 'retry' ? 'retry' : 'idle'
    const [from, before] = [select(order.from), fetcher.fetched()]
    await (order.type === 'follow' ? fetcher.follow(from[0]!) : fetcher.replay(from))
    if (order.type === 'poll' && from.every(({ height }) => height <= fetcher.fetched())) return 'poll'
    return fetcher.fetched() === before ? 'retry' : undefined
  }

  async #take(event: Event, store?: Store): Promise<Order | undefined> {
    try {
      const { effects = [], order } = this.#step(event)
      for (const effect of effects) await this.#perform(effect, store)
      return order
    } catch (error) {
      await this.#take({ type: 'stopping' })
      throw error
    }
  }

  #step(event: Event): Outcome {
    const from = this.#state
    const { silenceMs, signEveryMs } = this.facts.pace
    const facts = { ...this.facts, pace: { silenceMs, signEveryMs } }
    const outcome = step(from, facts, event)
    this.#state = outcome.state
    this.#ports.onStep(from, facts, event, outcome)
    return outcome
  }

  /** An engine may finish one more height while it stops, so each write looks at the disk again. */
  #perform(effect: Effect, store: Store | undefined): Promise<void> | void {
    const ports = this.#ports
    switch (effect.type) {
      case 'start-engine':
        return ports.startEngine()
      case 'stop-engine':
        return ports.stopEngine()
      case 'commit': {
        const epochs = this.#selectNew(effect.epochs)
        return epochs.length === 0 ? undefined : ports.commit(epochs, runsEngine(this.#state))
      }
      case 'jump':
        return effect.height > this.facts.chain.height ? store!() : undefined
      case 'move-log':
        return effect.height > this.facts.logHeight! ? ports.moveLog(effect.height) : undefined
      case 'renew-request':
        return ports.renewRequest(effect.height)
      case 'mark-unconfirmed':
        return ports.markUnconfirmed()
      case 'ask-for-recoveries':
        return ports.askForRecoveries(effect.ids)
      case 'wake':
        return ports.wake()
      case 'timer':
        return this.#setTimer(effect.ms)
      case 'notify':
        if (!this.#noticed.has(effect.notice)) ports.notify(effect.notice)
        this.#noticed.add(effect.notice)
    }
  }

  #selectNew(epochs: readonly Decided[]): Decided[] {
    return epochs.filter(({ certificate }) => certificate.height > this.facts.chain.height)
  }

  #setTimer(ms: number): void {
    this.#cancelTimer?.()
    this.#cancelTimer = undefined
    if (ms === Infinity) return
    const cancel = this.#ports.clock.after(ms, () => {
      // Another timer may replace this one while its event waits for its turn.
      const expire = async () => this.#cancelTimer === cancel && this.#take({ type: 'timeout' })
      this.#turn.run(expire).catch(this.#ports.onFatal)
    })
    this.#cancelTimer = cancel
  }
}
