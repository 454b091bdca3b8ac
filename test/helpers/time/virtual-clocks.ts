import { Discipline, type Moment, type Roster } from '../../../node/mesh/time/mesh/discipline.ts'
import { timeAt } from '../../../node/mesh/time/mesh/line.ts'
import type { ClockState, Exchange } from '../../../protocols/time/index.ts'

const UTC_AT_ZERO = Date.UTC(2027, 0, 1)

/** A machine in virtual time. `t` is always the true time since the start, in ms. */
export class Machine {
  readonly name: string
  readonly discipline: Discipline
  /** How far its time of day is ahead of UTC. */
  hostAheadMs: number
  hostErrorMs = Infinity
  isDown = false
  /** What a liar says to one asker in place of its true state. */
  lie: ((state: ClockState, asker: Machine) => ClockState) | undefined
  rounds = 0
  nextRoundAt: number
  readonly #drift: number
  #origin: number

  constructor(name: string, { drift = 0, hostAheadMs = 0, startsAt = 0 }) {
    this.name = name
    this.hostAheadMs = hostAheadMs
    this.nextRoundAt = startsAt
    this.#drift = drift
    this.#origin = 1000 + 7 * startsAt
    this.discipline = new Discipline(name, this.moment(0))
  }

  monotonic(t: number): number {
    return this.#origin + t * (1 + this.#drift)
  }

  moment(t: number): Moment {
    return { monotonic: this.monotonic(t), host: UTC_AT_ZERO + t + this.hostAheadMs, hostErrorMs: this.hostErrorMs }
  }

  /** Its estimate of mesh time minus UTC. */
  aheadMs(t: number): number {
    return timeAt(this.discipline.line, this.monotonic(t)) - UTC_AT_ZERO - t
  }

  bounds(t: number) {
    return this.discipline.boundsAt(this.monotonic(t))
  }

  /** The monotonic clock has missed this much time, and the node has noticed. */
  wake(t: number, sleptMs: number): void {
    this.#origin -= sleptMs
    this.discipline.listenAgain(this.monotonic(t))
    this.rounds = 0
  }
}

/** Runs the real discipline of several machines over a virtual network, with the schedule of a real node. */
export class VirtualMesh {
  t = 0
  readonly #machines: readonly Machine[]
  readonly #roster: (machine: Machine) => Roster
  readonly #delay: (from: Machine, to: Machine) => number

  constructor(
    machines: readonly Machine[],
    roster: (machine: Machine) => Roster,
    delay: (from: Machine, to: Machine) => number,
  ) {
    this.#machines = machines
    this.#roster = roster
    this.#delay = delay
  }

  /** @param look - called before and after each round, where the errors are largest */
  run(ms: number, look: (t: number) => void = () => undefined): void {
    for (const end = this.t + ms; ;) {
      const next = this.#machines.reduce((a, b) => (b.nextRoundAt < a.nextRoundAt ? b : a))
      this.t = Math.min(end, next.nextRoundAt)
      look(this.t)
      if (next.nextRoundAt > end) return
      if (!next.isDown) this.#round(next)
      next.nextRoundAt += next.rounds++ < 14 ? 1000 : 8000
      look(this.t)
    }
  }

  #round(asker: Machine): void {
    const roster = this.#roster(asker)
    const asked = roster.leaders.length > 0 ? roster.leaders : roster.operators.flatMap(({ validators }) => validators)
    for (const peer of this.#machines.filter((one) => one !== asker && !one.isDown && asked.includes(one.name))) {
      const state = peer.discipline.tell(peer.moment(this.t))
      const exchanges = Array.from({ length: 8 }, (_, at) => this.#ping(asker, peer, this.t - 40 * at))
      asker.discipline.hear(peer.name, exchanges, peer.lie?.(state, asker) ?? state, asker.monotonic(this.t))
    }
    asker.discipline.steer(asker.moment(this.t), roster)
  }

  #ping(asker: Machine, peer: Machine, end: number): Exchange {
    const sent = end - this.#delay(peer, asker)
    const received = sent - 0.02
    const asked = received - this.#delay(asker, peer)
    return {
      asked: asker.monotonic(asked),
      received: peer.monotonic(received),
      sent: peer.monotonic(sent),
      answered: asker.monotonic(end),
    }
  }
}
