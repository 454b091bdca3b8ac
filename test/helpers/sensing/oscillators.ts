import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { phaseAt, wrapped, type Motion } from '../../../node/sensing/signals/oscillators/motion.ts'
import { Oscillator, weighBy, type Heard } from '../../../node/sensing/signals/oscillators/oscillator.ts'
import { PeerOscillators } from '../../../node/sensing/signals/oscillators/peers.ts'
import { oscillatorsCodec } from '../../../protocols/oscillators/index.ts'

export const START_S = 1_800_000_000

interface Occasion {
  /** What the listener has just published. */
  heard: Motion
  listener: number
  liar: number
  random(): number
}

/** What a liar tells one listener, or undefined if it says nothing. Hertz are relative to the rhythm. */
export type Lie = (occasion: Occasion) => { turns: number; hertz?: number } | undefined

export const LIES: Record<string, Lie> = {
  'echo each listener': ({ heard }) => ({ turns: heard.turns }),
  'stand opposite each listener': ({ heard }) => ({ turns: heard.turns + 0.5 }),
  'pull half of the listeners ahead and half back': ({ heard, listener }) => ({
    turns: heard.turns + (listener % 2 === 0 ? 0.12 : -0.12),
  }),
  'run ahead at a higher frequency': ({ heard }) => ({ turns: heard.turns + 0.12, hertz: 1.5 }),
  'sit on both sides of the place where phases are unwrapped': ({ listener }) => ({
    turns: listener % 2 === 0 ? 0.499 : 0.501,
  }),
  'say something random': ({ random }) => ({ turns: random(), hertz: 0.5 + random() }),
  'come and go': ({ heard, random }) => (heard.timeS % 16 < 8 ? undefined : { turns: random() }),
}

export const STARTS: Record<string, (k: number, random: () => number) => number> = {
  'random phases': (_, random) => random(),
  'two opposite clusters': (k) => 0.25 + (k % 2) / 2,
  'an even spread': (k) => k / 7,
  'one cluster where phases are unwrapped': (_, random) => 0.4 + random() / 5,
}

interface GroupInit {
  seed: number
  /** The phase of each honest oscillator, or undefined for one that listens first. */
  starts: readonly (number | undefined)[]
  rhythmHz?: number
  liars?: number
  lie?: Lie
  /** The share of the messages that each listener misses. */
  loss?: number
}

/** Oscillators of one operator under a virtual clock. They exchange encoded messages. */
export class Group {
  readonly nodes: { oscillator: Oscillator; peers: PeerOscillators; isOn: boolean }[] = []
  timeS = START_S
  readonly #init: GroupInit
  readonly #random: () => number

  constructor(init: GroupInit) {
    this.#init = init
    this.#random = mulberry32(init.seed)
    for (const turns of init.starts) this.add(turns)
  }

  add(turns?: number): Oscillator {
    const { rhythmHz = 1 } = this.#init
    const start = turns === undefined ? undefined : { timeS: this.timeS, turns: turns % 1, hertz: rhythmHz }
    const oscillator = new Oscillator(rhythmHz, start)
    this.nodes.push({ oscillator, peers: new PeerOscillators(), isOn: true })
    return oscillator
  }

  run(slots: number, sensorsAt?: (timeS: number) => Heard['sensors']): this {
    for (let k = 0; k < slots; k++) {
      for (const listener of this.nodes.keys()) this.#deliverTo(listener)
      const timeS = ++this.timeS
      const sensors = { sensors: sensorsAt?.(timeS) ?? [], hasSensors: sensorsAt !== undefined }
      for (const [at, { oscillator, peers }] of this.nodes.entries()) {
        peers.forget(1000 * timeS, () => true)
        const self = { peerId: `node ${at}`, cell: 'one' }
        oscillator.step(timeS, { peers: peers.of('beat', timeS), ...sensors, self, weigh: weighBy([]) })
      }
    }
    return this
  }

  /** The greatest distance between two honest oscillators. */
  get spreadDegrees(): number {
    const phases = this.nodes.map(({ oscillator }) => phaseAt(oscillator.motion!, this.timeS))
    return 360 * Math.max(...phases.flatMap((a) => phases.map((b) => Math.abs(wrapped(a - b)))))
  }

  #deliverTo(listener: number): void {
    const { rhythmHz = 1, liars = 0, lie, loss = 0 } = this.#init
    const { oscillator, peers } = this.nodes[listener]!
    const send = (peerId: string, turns: number, hertz: number): void => {
      if (this.#random() < loss) return
      const news = { name: 'beat', rhythmHz, turns: turns % 1, hertz, locked: false, follows: false }
      const bytes = oscillatorsCodec.encode({ timeS: this.timeS, slotS: 1, oscillators: [news] })
      peers.hear(peerId, { name: peerId, cell: 'one' }, oscillatorsCodec.decode(bytes), 1000 * this.timeS)
    }
    for (const [at, { oscillator: other, isOn }] of this.nodes.entries())
      if (at !== listener && isOn && other.motion) send(`node ${at}`, other.motion.turns, other.motion.hertz)
    for (let liar = 0; liar < liars && oscillator.motion !== undefined; liar++) {
      const told = lie!({ heard: oscillator.motion, listener, liar, random: this.#random })
      if (told !== undefined) send(`liar ${liar}`, told.turns + 1, (told.hertz ?? 1) * rhythmHz)
    }
  }
}
