import { hasSensors, hasSite, sourceOf } from '../../../consensus/chain/headline.ts'
import { isQuorum, totalPower } from '../../../consensus/chain/validators.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { isOutOfMesh } from '../../mesh/cell/index.ts'
import { describeTGlobal } from '../../mesh/chain/index.ts'
import { clocks } from '../clocks/index.ts'
import { magnitude } from '../phase/index.ts'
import type { ReportPool } from './reports/reports.ts'
import type { GlobalCoherence, SyncValues, TSync } from './schemas.ts'
import type { CoherenceService } from './service.ts'

/** The first epoch after a start still counts the reports from before the stop. */
const EPOCHS_TO_PRESENT = 2

/** The one home of what this node says about T_sync and T_global now. Every view takes its values from here. */
export class Headline {
  readonly #node: EarlyContext
  readonly #coherence: CoherenceService
  readonly #pool: ReportPool
  readonly #nameSignal: () => string | undefined

  constructor(node: EarlyContext, coherence: CoherenceService, pool: ReportPool, nameSignal: () => string | undefined) {
    this.#node = node
    this.#coherence = coherence
    this.#pool = pool
    this.#nameSignal = nameSignal
  }

  /** Whether the mesh has a signal site, even a silent one, or this node is about to become one. */
  get hasSensors(): boolean {
    const { state, last } = this.#node.chain
    if (this.#coherence.feed !== undefined || state.operators.some((one) => one.weight > 0 && hasSite(one))) return true
    // A header from before version 9 does not know of light sites that are silent.
    return (last !== undefined && hasSensors(last.block.header)) || this.#pool.summaries.reports > 0
  }

  /** The provisional value of the sensors. */
  sensors(): GlobalCoherence | null {
    return this.hasSensors ? this.#pool.global() : null
  }

  /** Whether the sensors' headline dates from before this node's start, and the chain could not go on without the node. */
  get isFromEarlierRun(): boolean {
    const { chain, membership } = this.#node
    const { height, validators } = chain.state
    if (height >= chain.startHeight + EPOCHS_TO_PRESENT || chain.last === undefined) return false
    const others = validators.filter(({ key }) => peerIdOf(key) !== membership.self.peerId)
    return sourceOf(chain.last.block.header) === 'sensors' && !isQuorum(totalPower(others), totalPower(validators))
  }

  values(): SyncValues {
    const { chain } = this.#node
    const isSigned = chain.isCurrent && !this.isFromEarlierRun && this.findAbsent() === undefined
    const header = isSigned ? chain.last?.block.header : undefined
    return { tSync: this.#readOwn(), tGlobal: describeTGlobal(header, this.#nameSignal()) }
  }

  /**
   * The last epoch of a halted chain says nothing about the present. A sole validator needs nobody.
   *
   * @returns the peer ids of the validators that the chain waits for; undefined unless it has halted
   */
  findAbsent(): string[] | undefined {
    const { chain, network, membership } = this.#node
    const validators = chain.state.validators.map((one) => ({ ...one, peerId: peerIdOf(one.key) }))
    const others = validators.filter(({ peerId }) => peerId !== membership.self.peerId)
    if (others.length === 0) return undefined
    // The validators refuse a cell that has left, so it cannot tell whether any of them is absent.
    if (isOutOfMesh(this.#node)) return []
    const unconnected = others.filter(({ peerId }) => network.status(peerId) === undefined)
    const total = totalPower(validators)
    const isEnough = (without: typeof others): boolean =>
      isQuorum(total - totalPower(without), total) && !chain.contact.isCutOff
    if (isEnough(unconnected)) return undefined
    const rows = this.#node.use(clocks).rows(others.map(({ peerId }) => peerId))
    const gone = others.filter(({ peerId }) => rows.some((row) => row.peerId === peerId && row.state === 'silent'))
    if (isEnough(gone)) return undefined
    // Only a validator connects to all the others, so another node cannot tell which of several are absent.
    const knowsAll = others.length < validators.length || others.length === 1
    return (knowsAll ? unconnected : gone).map(({ peerId }) => peerId)
  }

  #readOwn(): TSync | null {
    const { feed, isLive, engine } = this.#coherence
    if (feed === undefined) {
      const { tSync: value, state } = this.#node.use(clocks).own()
      return value === null ? null : { source: 'clocks', signal: null, value, isInStep: state === 'in-step' }
    }
    if (!isLive) return null
    const { t, collapsed } = engine.own
    return { source: 'sensors', signal: feed.name, value: Math.min(1, magnitude(t)), isInStep: collapsed }
  }
}
