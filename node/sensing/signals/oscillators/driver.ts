import { oscillatorsCodec, type OscillatorNews } from '../../../../protocols/oscillators/index.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { ACCEPT, ignore, reject } from '../../../../protocols/shared/verdict.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { AuthorLookup, TopicSpec } from '../../../mesh/network/index.ts'
import { ListSender } from '../audiences.ts'
import { cellOscillatorsTopic, oscillatorsTopic } from '../feature.ts'
import type { SignalSettings } from '../routes.ts'
import { isSameRhythm, phaseAt } from './motion.ts'
import { Oscillator, weighBy, type Heard } from './oscillator.ts'
import { PeerOscillators, type HeardOscillator, type Identity } from './peers.ts'

/** A slot is computed this long before it begins, which keeps the work away from beats on whole seconds. */
const AHEAD_S = 0.5
const LARGE_SLOT_S = 10
const STRANGER_BUDGET = { ratePerSecond: 20, burst: 100 }
const MAX_CARRIERS = 1024

export interface OscillatorsInit {
  /** Undefined for a peer that is not known to be a member. */
  identityOf(peerId: string): Identity | undefined
  sensorsOf(name: string, rhythmHz: number): Pick<Heard, 'sensors' | 'hasSensors'>
  /** Is called when the values of an oscillator, of this node or of a peer, have changed. */
  onChange(name: string): void
}

/** Runs this node's oscillators on mesh time, and exchanges their values. Without an oscillator it has no timer. */
export class Oscillators {
  readonly own = new Map<string, Oscillator>()
  readonly #node: NodeContext
  readonly #init: OscillatorsInit
  readonly #peers = new PeerOscillators()
  /** The topics of the mesh and of this node's cell. */
  readonly #topics: readonly [string, string]
  readonly #sender: ListSender<OscillatorNews>
  #authors: AuthorLookup | undefined
  #isListening = false
  #timer: NodeJS.Timeout | undefined
  #lastS = 0

  constructor(node: NodeContext, init: OscillatorsInit) {
    this.#node = node
    this.#init = init
    const { meshId, self } = node.membership
    const topics = { mesh: oscillatorsTopic(meshId), ofCell: (cell: string) => cellOscillatorsTopic(meshId, cell) }
    this.#topics = [topics.mesh, topics.ofCell(self.cell)]
    this.#sender = new ListSender(node, topics, { ask: (peerId) => this.#authors?.ask(peerId) })
  }

  /** @param isNew - it was just added, and not read from the store */
  add({ name, rhythmHz: hertz = 1, startDegrees }: SignalSettings, isNew: boolean): void {
    const timeS = Math.floor(this.#nowS + AHEAD_S)
    const turns = phaseAt({ timeS: 0, turns: (startDegrees ?? 0) / 360, hertz }, timeS)
    const start = isNew && startDegrees !== undefined ? { timeS, turns, hertz } : undefined
    this.own.set(name, new Oscillator(hertz, start, !isNew))
    if (this.#timer === undefined) this.#wait()
  }

  stop(): void {
    this.own.clear()
    clearTimeout(this.#timer)
  }

  names(): string[] {
    return [...this.own.keys(), ...this.#peers.names()]
  }

  /** The other oscillators of this name, with their values for the latest slot. */
  heard(name: string): HeardOscillator[] {
    return this.#peers.of(name, Math.floor(this.#nowS) + 2)
  }

  gossip(authors: AuthorLookup): TopicSpec[] {
    this.#authors = authors
    const { identityOf, onChange } = this.#init
    const strangers = new TokenBuckets(MAX_CARRIERS)
    return this.#topics.map((topic, at) => ({
      topic,
      budget: { ratePerSecond: 4, burst: 16 },
      isPatient: true,
      validate({ author, carrier, data }) {
        const isMember = identityOf(author.toString()) !== undefined
        if (!isMember && !strangers.take(carrier.toString(), STRANGER_BUDGET, performance.now()))
          return ignore('E_REPORT_STRANGER')
        try {
          oscillatorsCodec.decode(data)
          return ACCEPT
        } catch (error) {
          return reject(codeOf(error))
        }
      },
      deliver: ({ author, data }) => {
        const identity = identityOf(author.toString())
        if (identity === undefined) return void (this.#node.network.isLarge || authors.ask(author.toString()))
        const message = oscillatorsCodec.decode(data)
        this.#peers.hear(author.toString(), identity, message, performance.now(), at === 1)
        for (const { name } of message.oscillators) if (!this.own.has(name)) onChange(name)
      },
    }))
  }

  /** The caller calls this once a second. */
  forget(): void {
    this.#peers.forget(performance.now(), (peerId) => this.#init.identityOf(peerId) !== undefined)
  }

  get #nowS(): number {
    return this.#node.meshTime.now() / 1000
  }

  get #slotS(): number {
    return this.#node.network.isLarge ? LARGE_SLOT_S : 1
  }

  #wait(): void {
    const [dueS, slotS] = [this.#nowS + AHEAD_S, this.#slotS]
    this.#timer = setTimeout(() => this.#tick(), Math.ceil(1000 * (slotS - (dueS % slotS))) + 1).unref()
  }

  #tick(): void {
    this.#timer = undefined
    if (this.own.size === 0 && this.#sender.isIdle && !this.#isListening) return
    this.#wait()
    const slotS = this.#slotS
    const timeS = Math.floor((this.#nowS + AHEAD_S) / slotS) * slotS
    if (timeS === this.#lastS || this.#node.meshTime.waiting?.() !== undefined) return
    this.#lastS = timeS
    this.#step(timeS, slotS).catch((error: unknown) =>
      this.#node.log.forComponent('kairos:signals').debug('oscillators were not sent', { reason: messageOf(error) }),
    )
  }

  async #step(timeS: number, slotS: number): Promise<void> {
    const { membership, chain, network } = this.#node
    const isListener = network.isLarge && membership.self.role === 'light'
    // Nodes in low power, and the light nodes of a large mesh, have left the topics.
    this.#isListening = this.own.size > 0
    if (this.#isListening || isListener)
      for (const topic of this.#topics) network.pubsub[this.#isListening ? 'subscribe' : 'unsubscribe'](topic)
    const [weigh, self] = [weighBy(chain.state.operators), isListener ? undefined : membership.self]
    const oscillators: OscillatorNews[] = []
    for (const [name, oscillator] of this.own) {
      const { rhythmHz } = oscillator
      const peers = this.#peers.of(name, timeS).filter(({ news }) => isSameRhythm(rhythmHz, news.rhythmHz))
      oscillator.step(timeS, { peers, ...this.#init.sensorsOf(name, rhythmHz), weigh, self })
      this.#init.onChange(name)
      const { motion, isLocked: locked, followsSensors: follows } = oscillator
      if (motion) oscillators.push({ name, rhythmHz, turns: motion.turns, hertz: motion.hertz, locked, follows })
    }
    await this.#sender.send({
      entries: isListener ? [] : oscillators,
      encode: (listed) => oscillatorsCodec.encode({ timeS, slotS, oscillators: listed }),
    })
  }
}
