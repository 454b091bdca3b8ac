import { networkInterfaces } from 'node:os'
import type { Service } from '../../../base/host/service.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { ticker, type Scheduled, type Task } from '../../../base/host/task.ts'

const LOOK_EVERY_MS = 2_000
/** When two checks are this far apart by the wall clock, the machine has slept. */
const SLEEP_MS = 10_000

export interface HostChangesInit extends Scheduled {
  everyMs?: number
  /** @param lost - the IP addresses that the machine no longer has */
  onChange(lost: ReadonlySet<string>): void
  addresses?: () => string[]
  now?: () => number
}

/** Notices that the machine has other addresses than before, or has woken from sleep. Node has no event for either. */
export class HostChanges implements Service {
  readonly name = 'host-changes'
  readonly #init: Required<Omit<HostChangesInit, 'scheduler'>>
  #addresses = new Set<string>()
  #lookedAt = 0
  readonly #task: Task

  constructor(init: HostChangesInit) {
    this.#init = { addresses: interfaceAddresses, now: machineTime, everyMs: LOOK_EVERY_MS, ...init }
    this.#task = ticker(init, 'watch addresses', this.#init.everyMs, () => this.look())
  }

  async start(): Promise<void> {
    this.#addresses = this.#read()
    this.#lookedAt = this.#init.now()
    this.#task.start()
  }

  async stop(): Promise<void> {
    await this.#task.stop()
  }

  look(): void {
    const [before, now] = [this.#addresses, this.#init.now()]
    // A clock that is set back counts too, because the pauses between dials are measured with it.
    const hasSlept = Math.abs(now - this.#lookedAt) >= SLEEP_MS
    this.#lookedAt = now
    this.#addresses = this.#read()
    const lost = new Set([...before].filter((address) => !this.#addresses.has(address)))
    if (hasSlept || lost.size > 0 || this.#addresses.size !== before.size) this.#init.onChange(lost)
  }

  #read(): Set<string> {
    try {
      return new Set(this.#init.addresses())
    } catch {
      // Some sandboxes refuse to list interfaces. Pings still find the dead connections there.
      return this.#addresses
    }
  }
}

function interfaceAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((entries = []) => entries.map(({ address }) => address))
}
