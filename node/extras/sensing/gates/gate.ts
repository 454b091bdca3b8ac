import { isOverdue } from '../../../../consensus/chain/age.ts'
import { optionalService } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Signals } from '../../../sensing/signals/index.ts'

/** A gate must not load the signals. */
const signals = optionalService<Signals>('signals')
const CLOCKS = 'clocks'
/** A verdict is reused for this long within one epoch, because a busy function asks thousands of times a second. */
const FRESH_MS = 100
const MAX_KNOWN = 4096

/** Says whether what waits for a lock may run on this node, and publishes the event `gate` when that changes. */
export class Gate {
  readonly #node: NodeContext
  readonly #known = new Map<string, { reason: string | undefined; epoch: number; at: number }>()

  constructor(node: NodeContext) {
    this.#node = node
  }

  /**
   * @param what - names what is gated in the journal, such as `the function shop`
   * @returns why the gate is closed, or undefined if it is open or if there is no signal to wait for
   */
  check(signal: string | undefined, what: string): string | undefined {
    if (signal === undefined) return undefined
    const [key, epoch, at] = [`${signal} ${what}`, this.#node.chain.state.height, performance.now()]
    const before = this.#known.get(key)
    if (before?.epoch === epoch && at - before.at < FRESH_MS) return before.reason
    const reason = this.explain(signal)
    if (this.#known.size >= MAX_KNOWN) this.#known.clear()
    this.#known.set(key, { reason, epoch, at })
    if (before === undefined || (before.reason === undefined) !== (reason === undefined))
      this.#node.events.publish('gate', { state: reason ? 'closed' : 'open', what, signal, epoch, reason })
    return reason
  }

  /** Like `check`, but records nothing. Whatever this node cannot know counts as not locked. */
  explain(signal: string): string | undefined {
    const { chain, clock } = this.#node
    const { height, time, policy } = chain.state
    if (chain.contact.isCutOff) return `the chain has halted after epoch ${height}, or this node is cut off`
    if (!chain.isCurrent) return `this node is behind the chain, at epoch ${height}`
    // The epochs on the disk may be of any age, and the chain may have halted since.
    if (height <= chain.startHeight || isOverdue(clock.now() - time, policy)) {
      chain.pace.wake()
      return `this node waits for a newer epoch than ${height}`
    }
    const { clocks, collapsed, dissent, split, frequency } = chain.summary()
    if (signal === CLOCKS && clocks === undefined) return `epoch ${height} does not sign the clocks`
    if (signal === CLOCKS) return clocks!.isLocked ? undefined : `epoch ${height} signs no lock of the clocks`
    // The chain knows a rhythm and no name.
    const agreedHz = policy.rhythm ? policy.rhythm / (2 * Math.PI) : undefined
    if (this.#node.ifRunning(signals)?.feedsChain(signal, frequency?.nominalHz ?? agreedHz) !== true)
      return `this node hears no signal ${signal} that feeds the chain; the gate of the machines’ clocks is called ${CLOCKS}`
    if (split !== undefined || (dissent?.islands ?? 0) > 0) return `epoch ${height} signs an island of ${signal}`
    return collapsed === true ? undefined : `epoch ${height} signs no lock of ${signal}`
  }
}
