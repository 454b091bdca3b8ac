import { needsExtensions } from '../../../consensus/chain/participation/machine.ts'
import type { Fetcher } from '../../../consensus/chain/participation/participant.ts'
import type { Head } from '../../../consensus/chain/participation/types.ts'
import { EpochIntake } from '../../../node/mesh/chain/epochs/block-import.ts'
import type { Life } from './life.ts'
import type { MeshNode } from './node.ts'
import type { Packet } from './packets.ts'
import type { World } from './world.ts'

const TIMEOUT_MS = 400
const MORE_HEADS_MS = 50
const PAUSE_MS = { idle: 5000, retry: 150, poll: 150 }
const AT_ONCE = 8

type Source = Head & { readonly node: MeshNode }
type Request = Extract<Packet, { type: 'want-epochs' }>
type Answer = Extract<Packet, { type: 'epochs' }>

/** The sync protocol in packets. The product's state machine says what to fetch, and its `EpochIntake` what to take. */
export class SyncWire implements Fetcher<Source> {
  readonly #world: World
  readonly #node: MeshNode
  readonly #life: Life
  readonly #intake: EpochIntake
  readonly #liars = new Set<MeshNode>()
  /** An answer must name the present request, and not one of an earlier process. */
  #ticket = {}
  #onAnswer = (_from: MeshNode, _answer: Answer): void => undefined
  #pause = Promise.withResolvers<void>()
  readonly #run = { aborted: false }
  #running = Promise.resolve()

  constructor(world: World, node: MeshNode, life: Life) {
    this.#world = world
    this.#node = node
    this.#life = life
    const { verify } = world.keys.ports
    const planted = world.mutant?.checkFinal
    this.#intake = new EpochIntake({
      state: () => life.application.state,
      verify: async (...claim) => verify(...claim),
      checkRun:
        planted &&
        (async (state, [first]) => {
          const result = planted(state, first!, verify)
          return typeof result === 'string' ? result : [result]
        }),
      builds: (after) => needsExtensions(life.participant.state, life.participant.facts, after, 'replay'),
      commit: (epochs) => life.participant.commit(epochs),
      hold: (epoch) => life.participant.hold(epoch),
      now: () => node.elapsed,
    })
  }

  start(): void {
    this.#running = this.#fetchUntil(this.#run).catch(this.#life.fail)
  }

  stop(): Promise<void> {
    this.#run.aborted = true
    this.wake()
    return this.#running
  }

  wake(): void {
    this.#pause.resolve()
  }

  fetched(): number {
    return this.#intake.height
  }

  async survey(): Promise<Source[]> {
    const { others } = this.#node
    const trusted = others.filter((one) => !this.#liars.has(one))
    const answers = await this.#ask(trusted.length > 0 ? trusted : others, 0)
    const usual = { lowest: 1, isFellow: false, isAcross: false }
    return [...answers].map(([node, { height }]) => ({ ...usual, node, id: String(node.id), height }))
  }

  async replay(from: readonly Source[]): Promise<void> {
    const peer = this.#node.dice.pick(from.filter(({ height }) => height > this.fetched()))?.node
    if (peer === undefined) return
    const first = this.fetched() + 1
    const { epochs = [] } = (await this.#ask([peer], AT_ONCE)).get(peer) ?? {}
    // One epoch is verified at a time, so that each lie about a certificate is put to the test.
    for (const [at, epoch] of epochs.entries()) {
      const height = first + at
      if (height !== this.fetched() + 1) continue
      const result = await this.#intake.verify([{ ...epoch, height }])
      if (typeof result === 'number') await this.#intake.take()
      else {
        this.#liars.add(peer)
        this.#world.observer.distrusted(this.#node, peer, result)
      }
    }
    await this.#intake.settled()
    await this.#life.participant.send({ type: 'fetched', fetched: this.fetched() })
  }

  follow(from: Source): Promise<void> {
    return this.replay([from])
  }

  /** No node prunes here. The world of whole programs covers skips. */
  async skip(): Promise<never> {
    throw new Error('a node skips although its peers have all epochs')
  }

  give(to: MeshNode, { from, count, ticket }: Request): void {
    const node = this.#node
    const { chain } = node.disk.image
    let height = Math.min(from - 1, chain.length)
    // Sync ends at a recovery.
    while (chain[height] !== undefined && chain[height].recovery === undefined) height++
    const epochs = chain.slice(from - 1, Math.min(height, from - 1 + count))
    node.say(to, { type: 'epochs', ticket, height, epochs: node.liar?.sync(node, from, epochs) ?? epochs })
  }

  take(from: MeshNode, answer: Answer): void {
    if (answer.ticket === this.#ticket) this.#onAnswer(from, answer)
  }

  async #fetchUntil(run: { aborted: boolean }): Promise<void> {
    while (this.#life.isAlive && !run.aborted) {
      const { promise, resolve } = (this.#pause = Promise.withResolvers())
      const pause = await this.#life.participant.fetch(this, run)
      if (pause === undefined) continue
      this.#node.after(this.#life, PAUSE_MS[pause], resolve)
      await promise
    }
  }

  async #ask(peers: readonly MeshNode[], count: number): Promise<Map<MeshNode, Answer>> {
    const answers = new Map<MeshNode, Answer>()
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#onAnswer = (from, answer) => {
      if (answers.set(from, answer).size === peers.length) resolve()
      else if (answers.size === 1) this.#node.after(this.#life, MORE_HEADS_MS, resolve)
    }
    this.#node.after(this.#life, TIMEOUT_MS, resolve)
    const request = { type: 'want-epochs', from: this.fetched() + 1, count, ticket: (this.#ticket = {}) } as const
    if (this.#life.isAlive) for (const peer of peers) this.#node.say(peer, request)
    await promise
    return answers
  }
}
