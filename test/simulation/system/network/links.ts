/** The paths between machines, and their faults. */
import { count, state, tester, type Hardware } from '../kernel.ts'

const LOCAL_MS = 0.05
const USUAL = { delayMs: 2, jitterMs: 1 }

export interface Slowness {
  delayMs?: number
  bytesPerSecond?: number
}

/** One direction between two machines. All their connections share its bandwidth. */
export class Link {
  readonly isLocal: boolean
  isCut = false
  slowness: Slowness = {}
  #busyUntilMs = 0

  constructor(isLocal: boolean) {
    this.isLocal = isLocal
  }

  /** How long the bytes that were sent so far still take to leave. */
  get backlogMs(): number {
    return Math.max(0, this.#busyUntilMs - state.nowMs)
  }

  /** @returns the time until these bytes arrive */
  transmit(bytes: number): number {
    if (this.isLocal) return LOCAL_MS
    const { delayMs = USUAL.delayMs, bytesPerSecond = Infinity } = this.slowness
    count('bytes between machines', bytes)
    this.#busyUntilMs = state.nowMs + this.backlogMs + (1000 * bytes) / bytesPerSecond
    return this.backlogMs + delayMs + state.dice.exponential(USUAL.jitterMs)
  }

  mend(): void {
    this.isCut = false
    this.slowness = {}
    this.#busyUntilMs = 0
  }
}

/** A machine, or its name. */
type End = string | { name: string }

const links = new Map<string, Link>()
const LOCAL = new Link(true)

function remoteLink(from: End, to: End): Link {
  const key = [from, to].map((end) => (typeof end === 'string' ? end : end.name)).join('/')
  if (!links.has(key)) links.set(key, new Link(false))
  return links.get(key)!
}

export function linkBetween(from: Hardware, to: Hardware): Link {
  return from === to || from === tester.machine || to === tester.machine ? LOCAL : remoteLink(from, to)
}

/** Each fault applies to one direction. */
export const network = {
  /** Datagrams are lost. TCP keeps its data, and delivers it if the connection outlives the cut. */
  cut(from: End, to: End): void {
    remoteLink(from, to).isCut = true
  },
  slow(from: End, to: End, slowness: Slowness): void {
    remoteLink(from, to).slowness = slowness
  },
  /** Ends both a cut and slowness. */
  mend(from: End, to: End): void {
    remoteLink(from, to).mend()
  },
  /** Nothing from `from` reaches the others while `work` runs. Earlier cuts stay. */
  async hide<T>(from: End, others: End[], work: () => Promise<T>): Promise<T> {
    const whole = others.map((to) => remoteLink(from, to)).filter(({ isCut }) => !isCut)
    for (const link of whole) link.isCut = true
    try {
      return await work()
    } finally {
      for (const link of whole) link.isCut = false
    }
  },
  heal(): void {
    for (const link of links.values()) link.mend()
  },
}
