import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { backoffMs } from '../../../../../protocols/shared/backoff.ts'
import { codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import type { Effect } from '../outcome.ts'
import { wholeBox } from '../parts.ts'
import type { Ports } from '../ports.ts'
import { agentRecords, data } from '../records.ts'
import { blameOf } from '../retries.ts'

const EFFECT_TIMEOUT_MS = 300_000
const MAX_TRIES = 8
const OUTAGE_PAUSE_MS = 1000
/** After these errors the effect may have happened, or was already retried. */
const FINAL = ['E_TIMEOUT', 'E_CHANNEL_FAILED']

export type EffectResult = { value: unknown } | { error: { code: string; message: string } }

interface Owner {
  name: string
  generation: number
  signal: AbortSignal
  /** Resolves when the step that handles the result was committed or refused. */
  deliver(key: string, effect: Effect, result: EffectResult): Promise<void>
}

/** Performs the committed effects of one agent in order. An effect leaves the outbox with the step for its result. */
export class Outbox {
  readonly #owner: Owner
  readonly #ports: Ports
  /** An effect is not repeated only because the step for its result was refused. */
  #last: { key: string; result: EffectResult } | undefined
  #isRunning = false

  constructor(owner: Owner, ports: Ports) {
    this.#owner = owner
    this.#ports = ports
  }

  async run(): Promise<void> {
    if (this.#isRunning) return
    this.#isRunning = true
    for (let tries = 1, next = this.#next(); next !== undefined; next = this.#next()) {
      const [key, effect] = next
      const isNew = this.#last?.key !== key
      const result = isNew ? await this.#perform(key, effect) : this.#last!.result
      const blame = result === undefined ? 'outage' : isNew && 'error' in result ? blameOf(result.error) : undefined
      const isPassing = blame === 'unavailable' && !FINAL.includes(codeOf((result as { error: unknown }).error))
      if (result === undefined || blame === 'outage' || (isPassing && tries++ < MAX_TRIES)) {
        const pauseMs = isPassing ? backoffMs(tries, 250, Infinity) : OUTAGE_PAUSE_MS
        await new Promise<void>((resolve) => this.#ports.clock.after(pauseMs, resolve))
        continue
      }
      this.#last = { key, result }
      tries = 1
      await this.#owner.deliver(key, effect, result)
    }
    this.#last = undefined
    this.#isRunning = false
  }

  #next(): [string, Effect] | undefined {
    const { name, generation, signal } = this.#owner
    const { cell, vault } = this.#ports
    if (signal.aborted) return undefined
    for (const [key, box] of data.entries(cell.tree, undefined, `${name}/o/`)) {
      const isOwner = agentRecords.get(cell.tree, name)?.generation === generation
      return isOwner ? [key.slice(name.length + 1), vault.read<Effect>(wholeBox(cell.tree, data, key, box))] : undefined
    }
    return undefined
  }

  /** @returns undefined if this node cannot confirm that it is still the owner */
  async #perform(key: string, effect: Effect): Promise<EffectResult | undefined> {
    try {
      await this.#ports.barrier()
    } catch {
      return undefined
    }
    if (this.#next()?.[0] !== key) return undefined
    const signal = anySignal([this.#owner.signal, AbortSignal.timeout(EFFECT_TIMEOUT_MS)])
    return this.#ports.skills.perform(effect, signal).then(
      (value) => ({ value }),
      (error: unknown) => ({ error: { code: codeOf(error), message: messageOf(error).slice(0, 500) } }),
    )
  }
}
