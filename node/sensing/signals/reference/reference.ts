import { isDeepStrictEqual } from 'node:util'
import { convertToHertz } from '../../../../consensus/chain/events.ts'
import { bandPpm } from '../../../../consensus/chain/reference.ts'
import { PHASES, type SteadySite } from '../../../../protocols/signals/index.ts'
import { holds } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { describeEvent } from '../../../mesh/chain/index.ts'
import { mayBeSite, SavedState, type MeshReading } from '../../coherence/index.ts'
import type { Finding } from '../../phase/index.ts'
import { isSameShape } from '../compare.ts'
import { NamedSignal, type OwnSignal } from '../own-signal.ts'
import type { SignalComparison } from '../routes.ts'
import { staleAfterMs, type Feed, type PeerSites } from '../sites.ts'
import type { SlotEvent } from '../types.ts'
import { answerSites, askCell } from './asking.ts'
import { DeepMaster } from './deep-master.ts'
import { Excursions, type ExcursionsState } from './excursions.ts'
import { comparingOnce, readingOf, type OtherSites } from './rules.ts'
import { resumeSlots, saveSlots } from './saved.ts'
import { findSlip } from './slip.ts'
import { MeshView, ROUND_MS } from './view.ts'
import { ChainWeights } from './weights.ts'

const NOBODY: OtherSites = { ownWeight: 0, others: [] }
/** A limited site of a small mesh asks this often. */
const QUICK_ROUND_MS = 2000
/** A light site asks this long after the round has begun, when the cells have spoken. The sites spread over the span. */
const ASKS_AFTER_MS = 2000
const ASKING_SPAN_MS = 3000

/** The slots from before a pause say nothing about the present, until a new one has joined them. */
function waiting(reading: MeshReading, { series }: NamedSignal): MeshReading {
  return {
    ...reading,
    frequency: null,
    present: null,
    event: undefined,
    warmUpS: Math.max(reading.warmUpS, series.slotUs / 1e6),
  }
}

/** Applies the rules to what this node hears. Its windows are made anew from the slots. */
export class MeshReference {
  readonly view: MeshView
  readonly #node: NodeContext
  readonly #own: ReadonlyMap<string, OwnSignal>
  readonly #peers: PeerSites
  readonly #saved: SavedState
  readonly #hour = new DeepMaster()
  readonly #savedHour: SavedState
  readonly #savedEvent: SavedState
  /** An event outlasts a change of its signal's other settings. */
  #gathering: { key: string; excursions: Excursions } | undefined
  readonly #compare = comparingOnce()
  readonly #stopping = new AbortController()
  #known: { signal: NamedSignal; reading: MeshReading } | undefined
  #isChanging = false
  /** The last slot that the deep Master has taken. */
  #rememberedSlot: number | undefined
  #round = NaN
  #askedRound = NaN
  /** What a full node last answered, and until when that holds. */
  #answer: { others: OtherSites; until: number } | undefined
  /** The sites of the small mesh stand in until the cells of a mesh that has become large have spoken. */
  #bridge: { others: OtherSites; until: number } | undefined

  constructor(node: NodeContext, own: ReadonlyMap<string, OwnSignal>, peers: PeerSites) {
    const weights = new ChainWeights(node)
    this.#node = node
    this.#own = own
    this.#peers = peers
    const keep = (key: string): SavedState =>
      new SavedState(node.store('transducers'), key, node.log.forComponent('kairos:signals'))
    this.#saved = keep('slots')
    this.#savedHour = keep('hour')
    this.#savedEvent = keep('event')
    this.view = new MeshView({
      self: node.membership.self,
      cells: () => weights.cells(),
      feeds: () => weights.byCell(this.#feeds()),
      isLarge: () => node.network.isLarge,
      now: () => performance.now(),
    })
  }

  /** The rhythm of `signal add --chain` that feeds the chain here. */
  get signal(): NamedSignal | undefined {
    const signal = this.#own.get(this.#node.coherence.feed?.name ?? '')
    return signal instanceof NamedSignal ? signal : undefined
  }

  get isUsed(): boolean {
    return this.#node.chain.state.reference?.next === 'mesh' || this.#node.reference() === 'mesh'
  }

  /** The node's own signals must have started. */
  async start(): Promise<void> {
    const { network, membership } = this.#node
    await this.#resume()
    network.events.on('large', () => this.#becomeLarge())
    if (membership.self.role === 'full') await answerSites(this.#node, this.view, this.#stopping.signal)
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    await this.#saved.flush()
    await this.#savedHour.flush()
    await this.#savedEvent.flush()
    await this.#node.network.libp2p.unhandle(PHASES.id)
  }

  reading(): MeshReading | undefined {
    const { signal } = this
    if (signal === undefined) return undefined
    if (this.#known?.signal === signal) return this.#known.reading
    const others = !signal.hasFreshSlot ? NOBODY : this.#others(signal)
    const compared = readingOf(signal.series, others, this.#compare)
    const mayDissent = Math.min(compared.emissary, compared.master) ** 2 < this.#node.coherence.threshold
    const slip = mayDissent ? findSlip(signal.series, others, this.#compare) : undefined
    const reading = { ...compared, slip, event: this.#findExcursions(signal).event }
    this.#known = { signal, reading: signal.hasFreshSlot ? reading : waiting(reading, signal) }
    return this.#known.reading
  }

  /** Whether this node goes on hearing a peer. The others' last messages may arrive after the mesh has become large. */
  hears(peerId: string): boolean {
    const { network, membership, config } = this.#node
    if (!network.isLarge) return true
    // A full node of another cell may be known only from the chain.
    const { role = 'full', cell } = membership.recall(peerId) ?? {}
    return membership.self.role === 'full'
      ? role === 'full' || cell === membership.self.cell
      : role === 'full' && config.power === 'low'
  }

  rhythmSites(): number {
    return this.#feeds().filter(({ counts, isStalled }) => counts && !isStalled).length
  }

  /** Must be called after each message, and once a second. A change of the lock is then published at once. */
  changed(): void {
    this.#known = undefined
    if (this.#isChanging || this.signal === undefined) return
    this.#isChanging = true
    queueMicrotask(() => {
      this.#isChanging = false
      this.#node.coherence.noteLock()
      this.#remember()
    })
  }

  /** @returns what this node hands on for its cell, if a round has begun since the last call */
  handOn(): SteadySite | null | undefined {
    const { network, membership, meshTime } = this.#node
    if (!network.isLarge || membership.self.role !== 'full' || !this.isUsed) return undefined
    const round = Math.floor(meshTime.now() / ROUND_MS)
    if (round === this.#round) return undefined
    this.#round = round
    return this.view.beginRound()
  }

  /** Asks a full node for the other sites' phases, if this node needs that and has not asked in this round. */
  async ask(): Promise<void> {
    const { network, meshTime, privateKey } = this.#node
    const { signal } = this
    if (signal === undefined || signal.isStalled || !this.#asks || !this.isUsed) return
    const periodMs = network.isLarge ? ROUND_MS : QUICK_ROUND_MS
    const offsetMs = ASKS_AFTER_MS + (ASKING_SPAN_MS * privateKey.publicKey.raw[1]!) / 256
    const round = Math.floor((meshTime.now() - offsetMs) / periodMs)
    if (round === this.#askedRound) return
    this.#askedRound = round
    const others = await askCell(this.#node, signal.series, this.#stopping.signal)
    if (others === undefined) return
    this.#answer = { others, until: performance.now() + staleAfterMs(periodMs) }
    this.changed()
  }

  /** Has the slots saved soon, if this one may belong to the windows. */
  noteSlot({ isOwn, signal: name, finding, ...shape }: SlotEvent): void {
    const { signal } = this
    if (signal === undefined || (isOwn ? name !== signal.settings.name : !isSameShape(shape, signal.series))) return
    if (finding !== undefined && signal.emissary !== undefined) this.#noteFinding(signal, finding)
    if (isOwn) this.changed()
    this.#saved.changed(() => this.#encoded())
  }

  describeHour(name: string): SignalComparison['deepMaster'] {
    const { signal } = this
    return signal && this.#hour.describe(name, this.#node.meshTime.now(), signal.series.slotUs / 1e6)
  }

  #remember(): void {
    const { signal } = this
    if (signal === undefined || signal.series.newest?.number === this.#rememberedSlot) return
    this.#rememberedSlot = signal.series.newest?.number
    const { inStep, warmUpS } = this.reading()!
    if (warmUpS > 0 || (inStep === undefined && !this.isUsed)) return
    this.#hour.add(signal.settings.name, this.#node.meshTime.now(), inStep ?? 0, this.#node.history.isLocked())
    this.#savedHour.changed(() => this.#hour.save())
  }

  /** An outage may halt the chain and restart the sites too, so each change of an event is saved at once. */
  #noteFinding(signal: NamedSignal, finding: Finding): void {
    const excursions = this.#findExcursions(signal)
    const before = excursions.event
    excursions.take(signal.series, finding)
    if ((before ?? excursions.event) === undefined) return
    const { name, rhythmHz } = signal.settings
    this.#savedEvent.changed(() => excursions.event && Buffer.from(JSON.stringify([name, rhythmHz, excursions.state])))
    if (!isDeepStrictEqual(before, excursions.event)) void this.#savedEvent.flush()
  }

  async #resumeEvent(signal: NamedSignal): Promise<void> {
    const bytes = await this.#savedEvent.read()
    if (bytes === undefined) return
    const [name, rhythmHz, state] = JSON.parse(Buffer.from(bytes).toString()) as [string, number, ExcursionsState]
    if (name === signal.settings.name && rhythmHz === signal.settings.rhythmHz)
      this.#findExcursions(signal).state = state
  }

  #findExcursions(signal: NamedSignal): Excursions {
    const { chain, events } = this.#node
    const { name, rhythmHz: nominalHz = 1 } = signal.settings
    const key = `${name} ${nominalHz}`
    if (this.#gathering?.key === key) return this.#gathering.excursions
    const excursions = new Excursions({
      nominalHz,
      chain() {
        const { policy, height, reference } = chain.state
        return {
          bandPpm: bandPpm(policy, nominalHz),
          height: policy.events && reference?.next === 'mesh' ? height : undefined,
        }
      },
      note: (event) =>
        events.publish('excursion', { signal: name, ...describeEvent(convertToHertz(event, nominalHz)) }),
    })
    this.#gathering = { key, excursions }
    return excursions
  }

  /** In a large mesh, the other sites' whole windows arrive anew in each round. */
  #encoded(): Uint8Array | undefined {
    const { signal } = this
    if (signal === undefined) return undefined
    const heard = this.#node.network.isLarge ? [] : this.#peers.feeds()
    const peers = new Map([...this.#peers.resumed, ...heard.map(({ peerId, series }) => [peerId, series] as const)])
    return saveSlots(signal.settings.name, signal.series, peers)
  }

  async #resume(): Promise<void> {
    const { signal } = this
    if (signal !== undefined) await this.#resumeEvent(signal)
    const hour = signal && (await this.#savedHour.read())
    if (hour !== undefined) this.#hour.resume(hour)
    const bytes = signal && (await this.#saved.read())
    if (signal === undefined || bytes === undefined) return
    const peers = resumeSlots(bytes, signal.settings.name, signal.series, this.#node.meshTime.now())
    for (const [peerId, series] of peers) this.#peers.resumed.set(peerId, series)
    this.#known = undefined
  }

  get #asks(): boolean {
    const { network, membership } = this.#node
    return membership.self.role === 'light' && (network.isLarge || !holds(membership.self.allow, ['signal.read']))
  }

  #others({ series }: NamedSignal): OtherSites {
    const { network, membership } = this.#node
    const held = [this.#bridge, this.#answer].find((one) => one !== undefined && performance.now() < one.until)
    if (held !== undefined && (held === this.#bridge || this.#asks)) return held.others
    if (this.#asks || (network.isLarge && !this.isUsed)) return NOBODY
    return this.view.othersOf(membership.self.peerId, series)
  }

  #feeds(): Feed[] {
    const { signal } = this
    if (signal === undefined) return this.#peers.feeds()
    const { series, isStalled } = signal
    const own = { peerId: this.#node.membership.self.peerId, series, isStalled, counts: mayBeSite(this.#node) }
    return [own, ...this.#peers.feeds()]
  }

  /** The sites that this node no longer hears would otherwise be shown as stalled. */
  #becomeLarge(): void {
    const { self } = this.#node.membership
    const { signal } = this
    if (signal !== undefined && this.#peers.feeds().length > 0) {
      const others = this.view.othersOf(self.peerId, signal.series, false)
      this.#bridge = { others, until: performance.now() + 1.5 * ROUND_MS }
    }
    this.#peers.keepOnly((peerId) => this.hears(peerId))
  }
}
